//! [`Socket`]: sends Redis commands to the admin socket, and repeats them through a failover or a restart.

use std::path::PathBuf;
use std::thread::park_timeout;
use std::time::Duration;

use crate::model::{Database, Key, Victims};
use crate::platform::clock::Stopwatch;
use crate::tools::client::{Cmd, Value, cmd};
use crate::tools::import::error::Error;
use crate::tools::import::server::link::{Link, text, tuple, words};

/// The longest outage.
const TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The commands in a pipeline.
pub(super) const BATCH_KEYS: usize = 1_000;

/// The state of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Mode {
    pub(super) database: Database,
    pub(super) victims: Victims,
}

pub(super) struct Socket {
    data_dir: PathBuf,
    open: Option<(Link, Mode)>,
}

/// The position of a scan of all databases of the node's shard.
pub(super) struct Scan {
    pattern: String,
    database: usize,
    cursor: String,
}

impl Mode {
    pub(super) fn of(database: Database) -> Mode {
        Mode { database, victims: Victims::None }
    }
}

impl Socket {
    pub(super) fn new(data_dir: PathBuf) -> Socket {
        Socket { data_dir, open: None }
    }

    /// As [`Socket::call`], for commands that must succeed.
    pub(super) fn require(&mut self, mode: Mode, commands: &[Cmd]) -> Result<Vec<Value>, Error> {
        let check = |reply| match reply {
            Value::Error(text) => Err(Error::Rejected(text)),
            reply => Ok(reply),
        };
        self.call(mode, commands)?.into_iter().map(check).collect()
    }

    /// A reply for each command. An error among them concerns only its command.
    pub(super) fn call(&mut self, mode: Mode, commands: &[Cmd]) -> Result<Vec<Value>, Error> {
        let (mut link, present) = match self.open.take() {
            Some((link, present)) => (link, Some(present)),
            None => (Link::local(&self.data_dir).map_err(interrupted)?, None),
        };
        if present != Some(mode) {
            // A round trip of their own: no write may follow a rejected limit.
            let setup = [
                cmd("CLIENT").arg("EVICTION").arg(mode.victims.name()).take(),
                cmd("SELECT").arg(mode.database.index()).take(),
            ];
            for reply in exchange(&mut link, &setup)? {
                if let Value::Error(text) = reply {
                    return Err(Error::Rejected(format!(
                        "undo is not possible: {text}. `kvorum backup --at` and `kvorum import` also bring keys back"
                    )));
                }
            }
        }
        let replies = exchange(&mut link, commands)?;
        self.open = Some((link, mode));
        Ok(replies)
    }
}

impl Scan {
    pub(super) fn new(pattern: String) -> Scan {
        Scan { pattern, database: 0, cursor: "0".to_owned() }
    }

    pub(super) fn all() -> Scan {
        Scan::new("*".to_owned())
    }

    /// The next keys, all of one database. `None` at the end.
    pub(super) fn next_page(&mut self, socket: &mut Socket) -> Result<Option<Vec<Key>>, Error> {
        let Some(database) = Database::EACH.get(self.database).copied() else { return Ok(None) };
        let request = [cmd("SCAN")
            .arg(&self.cursor)
            .arg("MATCH")
            .arg(&self.pattern)
            .arg("COUNT")
            .arg(BATCH_KEYS)
            .take()];
        let [cursor, names] = tuple(retry(|| socket.require(Mode::of(database), &request))?.remove(0));
        self.cursor = text(cursor);
        self.database += usize::from(self.cursor == "0");
        Ok(Some(words(names).into_iter().flat_map(Key::new).map(|key| key.in_database(database)).collect()))
    }
}

/// Runs `step` again after each failure that may pass.
pub(super) fn retry<T>(mut step: impl FnMut() -> Result<T, Error>) -> Result<T, Error> {
    let mut outage = None;
    loop {
        match step() {
            Err(Error::Unreachable(_)) if outage.get_or_insert_with(Stopwatch::start).elapsed() < TIMEOUT => {
                park_timeout(RETRY_DELAY);
            }
            result => return result,
        }
    }
}

fn exchange(link: &mut Link, commands: &[Cmd]) -> Result<Vec<Value>, Error> {
    link.exchange(commands).or_else(|error| Err(interrupted(error.into_transient()?)))
}

fn interrupted(cause: impl std::fmt::Display) -> Error {
    Error::Unreachable(format!("the cluster is unavailable ({cause}); run the command again to continue"))
}
