//! [`Socket`]: sends Redis commands to the admin socket, and repeats them through a failover or a restart.

use std::io::{self, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::thread::park_timeout;
use std::time::Duration;

use crate::client::{Cmd, ErrorKind, ErrorReply, Value, cmd, read_value};
use crate::clock::Stopwatch;
use crate::directory::ADMIN_SOCKET;
use crate::disk::connect_at;
use crate::import::error::Error;
use crate::import::server::link::{text, tuple, words};
use crate::model::{Database, Key, Victims};

/// The longest outage, and the longest silence of the node.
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
    open: Option<(BufReader<UnixStream>, Mode)>,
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
        let (mut stream, present) = match self.open.take() {
            Some((stream, present)) => (stream, Some(present)),
            None => (self.connect().map_err(interrupted)?, None),
        };
        if present != Some(mode) {
            // A round trip of their own: no write may follow a rejected limit.
            let setup = [
                cmd("CLIENT").arg("EVICTION").arg(mode.victims.name()).take(),
                cmd("SELECT").arg(mode.database.index()).take(),
            ];
            for reply in exchange(&mut stream, &setup)? {
                if let Value::Error(text) = reply {
                    return Err(Error::Rejected(format!(
                        "undo is not possible: {text}. `kvorum backup --at` and `kvorum import` also bring keys back"
                    )));
                }
            }
        }
        let replies = exchange(&mut stream, commands)?;
        self.open = Some((stream, mode));
        Ok(replies)
    }

    fn connect(&self) -> io::Result<BufReader<UnixStream>> {
        let stream = connect_at(&self.data_dir, ADMIN_SOCKET)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        Ok(BufReader::new(stream))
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

fn exchange(stream: &mut BufReader<UnixStream>, commands: &[Cmd]) -> Result<Vec<Value>, Error> {
    stream.get_mut().write_all(&Cmd::encode(commands)).map_err(interrupted)?;
    let reply = |_| match read_value(stream).map_err(interrupted)? {
        Value::Error(text) if may_pass(&text) => Err(interrupted(text)),
        reply => Ok(reply),
    };
    commands.iter().map(reply).collect()
}

fn may_pass(error: &str) -> bool {
    matches!(
        ErrorReply::parse(error).kind,
        ErrorKind::Unavailable | ErrorKind::NotServing | ErrorKind::UnknownOutcome
    )
}

fn interrupted(cause: impl std::fmt::Display) -> Error {
    Error::Unreachable(format!("the cluster is unavailable ({cause}); run the command again to continue"))
}
