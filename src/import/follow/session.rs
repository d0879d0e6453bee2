//! Follows the source through failures of both sides, until the caller ends it.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::park_timeout;
use std::time::Duration;

use super::apply::{Batch, SCRIPT};
use super::replica::{Position, Replica};
use crate::client::{Address, cmd};
use crate::clock::Stopwatch;
use crate::import::copy::Copy;
use crate::import::error::{Error, KeyError};
use crate::import::load::Loader;
use crate::import::options::{Notice, Options};
use crate::import::report::Report;
use crate::import::server::connect;
use crate::import::server::layout::{Layout, MARK};
use crate::import::server::link::text;
use crate::import::server::store::Store;
use crate::import::server::value::{Words, hash, is};
use crate::model::{Database, HashSlot};

/// The key of the position, in the database that applications use least.
const POSITION_KEY: &str = "kvorum-import:position";
const POSITION_DATABASE: u32 = Database::COUNT as u32 - 1;

/// The value of that key while the target needs a snapshot.
const NO_POSITION: &str = "none";

const BATCH_BYTES: usize = 512 << 10;
const RETRY_DELAY: Duration = Duration::from_millis(250);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
const MAX_WARNINGS: usize = 10;

const NOT_EMPTY: &str = "--follow needs an empty target: run FLUSHALL there, or import without --follow";

const TOO_LATE: &str = "the earlier import cannot be continued, because the source has dropped its \
     backlog (repl-backlog-size) or the shards have changed: --overwrite deletes all keys of the target and starts \
     again";

const DIVIDED: &str = "a transaction of the source uses several hash slots, so it was applied slot by slot; the \
     application needs a placement rule for it";

struct Session<'a> {
    options: Options,
    address: Address,
    /// The connection for INFO.
    source: Store,
    target: Store,
    layout: Layout,
    /// A position is void in another layout, whose offsets are in other keys.
    layout_hash: u64,
    is_ending: &'a AtomicBool,
    /// Whether this run has written to the target.
    has_begun: bool,
    copied: u64,
    warnings: BTreeSet<String>,
    last_notice: Option<Notice>,
}

pub(in crate::import) fn run(
    options: Options,
    address: Address,
    is_ending: &AtomicBool,
) -> Result<Report, Error> {
    let source = connect::source(&options, &address)?;
    let mut target = open_target(&options, &address)?;
    let layout = Layout::read(&mut target)?;
    let session = Session {
        options,
        address,
        source,
        target,
        layout_hash: hash(format!("{layout:?}")),
        layout,
        is_ending,
        has_begun: false,
        copied: 0,
        warnings: BTreeSet::new(),
        last_notice: None,
    };
    session.follow()
}

impl Session<'_> {
    fn follow(mut self) -> Result<Report, Error> {
        while let Err(failure) = self.replicate() {
            self.pause(failure)?;
        }
        self.notice(Notice::Comparing);
        self.on_target(|target, _| {
            target.select(POSITION_DATABASE).map_err(KeyError::into_fatal)?;
            target.link.require(cmd("DEL").arg(POSITION_KEY))?;
            Database::all().try_for_each(|database| {
                target.select(database.number().into()).map_err(KeyError::into_fatal)?;
                target.remove_matching(&format!("*{MARK}*"))
            })
        })?;
        let mut copy = Copy::new(&self.options, vec![self.source], self.target, self.address.database)?;
        let mut report = copy.compare()?;
        // The target may have expired a key before the command that extends its TTL arrived.
        if !report.omissions.is_empty() {
            copy.copy()?;
            report = copy.compare()?;
            self.warnings
                .insert(format!("{} keys differed after the stream, and were copied again", report.copied));
        }
        Ok(Report {
            copied: self.copied + report.copied,
            skipped: 0,
            warnings: Vec::from_iter(self.warnings),
            ..report
        })
    }

    /// Returns once the import is ending and the target has all writes of the source.
    fn replicate(&mut self) -> Result<(), Error> {
        let stored = self.on_target(|target, _| {
            target.select(POSITION_DATABASE).map_err(KeyError::into_fatal)?;
            Ok(text(target.link.require(cmd("GET").arg(POSITION_KEY))?))
        })?;
        if stored.is_empty() && !self.has_begun && self.target.count_keys()? > 0 {
            return Err(Error::Rejected(NOT_EMPTY.to_owned()));
        }
        self.source = connect::source(&self.options, &self.address)?;
        let link = connect::source(&self.options, &self.address)?.link;
        let (mut replica, has_snapshot) = Replica::attach(link, self.decode(&stored))?;
        if has_snapshot
            && !(["", NO_POSITION].contains(&stored.as_str()) || self.has_begun || self.options.overwrite)
        {
            return Err(Error::Rejected(TOO_LATE.to_owned()));
        }
        self.has_begun = true;
        if has_snapshot {
            self.load(&mut replica)?;
        }
        let evicted =
            self.on_target(|target, _| Ok((identity(target), target.info("stats")?.number("evicted_keys"))))?;
        let (mut reported, mut end) = (None::<Stopwatch>, None);
        while end.is_none_or(|end| replica.position.offset < end) {
            if replica.poll()? {
                self.apply_batch(&mut replica)?;
            }
            replica.acknowledge()?;
            let is_ending = end.is_none() && self.is_ending.load(Ordering::Relaxed);
            if is_ending || reported.as_ref().is_none_or(|since| since.elapsed() >= REPORT_INTERVAL) {
                let offset = self.source.info("replication")?.number("master_repl_offset");
                self.notice(Notice::LagBytes(offset.saturating_sub(replica.position.offset)));
                (reported, end) = (Some(Stopwatch::start()), end.or(is_ending.then_some(offset)));
                self.on_target(|target, _| match identity(target) == evicted.0 {
                    true => target.check_evictions(evicted.1),
                    false => Ok(()),
                })?;
            }
        }
        Ok(())
    }

    fn load(&mut self, replica: &mut Replica) -> Result<(), Error> {
        self.notice(Notice::Loading);
        self.store(None)?;
        self.on_target(|target, _| target.link.require(&cmd("FLUSHALL")))?;
        self.store(None)?;
        let database = self.address.database.map(|only| u8::try_from(only).unwrap_or(u8::MAX));
        let options = Options { overwrite: true, database, ..self.options.clone() };
        let report = Loader::new(&mut self.target, &self.layout, &options)?
            .run(|visit| replica.read_snapshot(options.progress, visit))?;
        self.copied = report.copied;
        report.omissions.into_iter().for_each(|omission| self.warn(omission.reason));
        self.store(Some(&replica.position))
    }

    /// Applies the commands that have arrived, up to the end of a transaction.
    fn apply_batch(&mut self, replica: &mut Replica) -> Result<(), Error> {
        let (mut batch, mut transaction) = (Batch::default(), None::<BTreeSet<HashSlot>>);
        let (mut whole, mut is_whole) = (replica.position.clone(), false);
        while !is_whole || replica.has_buffered() && batch.bytes < BATCH_BYTES {
            let words = replica.command()?;
            let has = |names: &[&str]| names.iter().any(|name| is(&words, name));
            if has(&["multi"]) {
                transaction = Some(BTreeSet::new());
            } else if has(&["exec"]) {
                if transaction.take().is_some_and(|slots| slots.len() > 1) {
                    self.warn(DIVIDED.to_owned());
                }
            } else if has(&["flushall", "flushdb", "swapdb", "function"]) {
                self.run_batch(&std::mem::take(&mut batch))?;
                self.run_alone(&words, &whole, &replica.position)?;
                whole = replica.position.clone();
            } else if !words.is_empty()
                && self.address.database.is_none_or(|only| u64::from(only) == replica.position.database)
                && !has(&["ping", "select", "replconf", "publish", "spublish", "script"])
            {
                let Position { offset, database, .. } = replica.position;
                match batch.push(&self.layout, offset, database, words) {
                    Ok(slots) => transaction.iter_mut().for_each(|all| all.extend(&slots)),
                    Err(error) => self.warn(error.into_reason()?),
                }
            }
            is_whole = transaction.is_none();
        }
        self.run_batch(&batch)?;
        self.store(Some(&replica.position))
    }

    fn run_batch(&mut self, batch: &Batch) -> Result<(), Error> {
        let errors = self.on_target(|target, layout| batch.run(layout, target))?;
        errors.into_iter().for_each(|error| self.warn(format!("the target rejected {error}")));
        Ok(())
    }

    /// Runs a command that no script can. One that removes or moves the keys with the offsets voids the position
    /// meanwhile.
    fn run_alone(&mut self, words: &Words, before: &Position, after: &Position) -> Result<(), Error> {
        if is(words, "swapdb") {
            self.store(None)?;
            return Err(Error::Unreachable(
                "the source has run SWAPDB, which needs a new snapshot".to_owned(),
            ));
        }
        self.store(is(words, "function").then_some(before))?;
        let reason = self.on_target(|target, _| {
            let database = if is(words, "flushdb") { after.database as u32 } else { target.database };
            let ran = target.select(database).and_then(|()| target.link.call(&cmd(words)));
            ran.err().map(KeyError::into_reason).transpose()
        })?;
        reason.into_iter().for_each(|reason| self.warn(reason));
        self.store(Some(after))
    }

    fn store(&mut self, position: Option<&Position>) -> Result<(), Error> {
        let value = position.map_or(NO_POSITION.to_owned(), |Position { history, offset, database }| {
            format!("{history} {offset} {database} {}", self.layout_hash)
        });
        self.on_target(|target, _| {
            target.select(POSITION_DATABASE).map_err(KeyError::into_fatal)?;
            target.link.require(cmd("SET").arg(POSITION_KEY).arg(&value)).map(drop)
        })
    }

    fn decode(&self, stored: &str) -> Option<Position> {
        let [history, offset, database, layout] = stored.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        let (offset, database) = (offset.parse().ok()?, database.parse().ok()?);
        (layout.parse() == Ok(self.layout_hash)).then(|| Position {
            history: history.to_owned(),
            offset,
            database,
        })
    }

    /// Repeats a step on a new connection until it succeeds. The source keeps its commands meanwhile.
    fn on_target<T>(&mut self, step: impl Fn(&mut Store, &Layout) -> Result<T, Error>) -> Result<T, Error> {
        let mut result = step(&mut self.target, &self.layout);
        while let Err(failure) = result {
            self.pause(failure)?;
            result = open_target(&self.options, &self.address).and_then(|target| {
                self.target = target;
                step(&mut self.target, &self.layout)
            });
        }
        result
    }

    /// Waits after a failure that may pass, and returns any other.
    fn pause(&mut self, failure: Error) -> Result<(), Error> {
        if !self.has_begun {
            return Err(failure);
        }
        self.notice(Notice::Retrying(failure.into_transient()?));
        park_timeout(RETRY_DELAY);
        Ok(())
    }

    fn warn(&mut self, warning: String) {
        if self.warnings.len() < MAX_WARNINGS && self.warnings.insert(warning.clone()) {
            self.notice(Notice::Warning(warning));
        }
    }

    fn notice(&mut self, notice: Notice) {
        if self.last_notice.as_ref() != Some(&notice) {
            (self.options.notify)(&notice);
            self.last_notice = Some(notice);
        }
    }
}

fn open_target(options: &Options, source: &Address) -> Result<Store, Error> {
    let mut target = connect::target(options, Some(source))?;
    target.link.require(cmd("SCRIPT").arg("LOAD").arg(SCRIPT))?;
    Ok(target)
}

/// Nodes of different shards count different evictions.
fn identity(target: &Store) -> String {
    target.link.address.clone()
}
