//! Follows the source through failures of both sides, until the caller ends it.

use std::collections::BTreeSet;
use std::time::Duration;

use super::apply::{Batch, SCRIPT, size};
use super::deadlines::in_cluster_time;
use super::ending::Ending;
use super::notices::Notices;
use super::replica::{Position, Replica};
use super::scope::{Scope, Stage, select};
use crate::model::HashSlot;
use crate::model::limits::{MAX_RESULT_BYTES, MAX_STAGED_BYTES};
use crate::platform::clock::Stopwatch;
use crate::tools::client::{Address, cmd};
use crate::tools::import::copy::Copy;
use crate::tools::import::error::{CANNOT_FOLLOW, Error, KeyError};
use crate::tools::import::load::Loader;
use crate::tools::import::options::{Notice, Options};
use crate::tools::import::replay::{Failures, translate};
use crate::tools::import::report::Report;
use crate::tools::import::run::Servers;
use crate::tools::import::server::connect;
use crate::tools::import::server::layout::Layout;
use crate::tools::import::server::store::Store;
use crate::tools::import::server::value::{Words, is, is_any};

const BATCH_BYTES: usize = 512 << 10;
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The source also sends these commands by itself, when a key or a field expires.
const EXPIRY: &str = "del unlink hdel";

const NOT_EMPTY: &str = "--follow needs an empty target: run FLUSHALL there, or FLUSHDB for one database, or import \
     without --follow";

const OVERLAP: &str = "an unfinished import follows some of these databases: run it again with its own --database, or \
     empty the target";

const OTHER_HISTORY: &str = "the history of the source has changed: it has restarted, or is another server, so the \
     target may have the only copy of the keys";

const TOO_LATE: &str = "the earlier import cannot be continued, because the source has dropped its \
     backlog (repl-backlog-size) or the shards have changed";

const START_AGAIN: &str =
    "--overwrite deletes all keys in the followed databases of the target, and loads a new snapshot";

const STILL_WRITTEN: &str = "the source was written during the comparison: run the import again to continue, and stop the \
     writers before you end it";

const DIVIDED: &str = "a transaction of the source uses several hash slots, so it was applied slot by slot; the \
     application needs a placement rule for it";

struct Session<'a> {
    options: Options,
    address: Address,
    /// The connection for INFO.
    source: Store,
    target: Store,
    scope: Scope,
    notices: Notices<'a>,
    failures: Failures,
    copied: u64,
    /// The number of commands that only a client of the source can have sent.
    writes: u64,
}

/// A transaction whose end has not arrived.
#[derive(Default)]
struct Transaction {
    slots: BTreeSet<HashSlot>,
    bytes: usize,
}

/// Replicates the source until the end is requested, and compares both sides.
pub(crate) fn follow(options: &Options, address: &Address, ending: &Ending) -> Result<Report, Error> {
    let mut notices = Notices::new(options.notify, ending);
    let connect = || -> Result<_, Error> {
        let mut servers = Servers::connect(options.clone(), address.clone())?;
        load_script(&mut servers.target)?;
        Ok((Layout::read(&mut servers.target)?, servers))
    };
    let (layout, Servers { options, address, source, target, is_cluster, warning }) = loop {
        match connect() {
            // At the start, an unreachable server is more likely a wrong address than an outage.
            Err(failure) if !failure.is_unreachable() => notices.pause(failure)?,
            connected => break connected?,
        }
    };
    if is_cluster {
        return Err(Error::Invalid(CANNOT_FOLLOW.to_owned()));
    }
    let scope = Scope::new(address.database, layout);
    let failures = Failures::default();
    let mut session =
        Session { options, address, source, target, scope, notices, failures, copied: 0, writes: 0 };
    let mut replica = loop {
        match session.attach().and_then(|mut replica| session.replicate(&mut replica).map(|()| replica)) {
            Ok(replica) => break replica,
            Err(failure) => session.notices.pause(failure)?,
        }
    };
    let report = session.finish(&mut replica)?;
    let warnings = session.notices.warnings.into_iter().chain(warning).collect();
    Ok(Report { copied: session.copied + report.copied, skipped: 0, warnings, ..report })
}

impl<'a> Session<'a> {
    /// Continues at the stored position, or loads a snapshot.
    fn attach(&mut self) -> Result<Replica, Error> {
        let stage = self.on_target(|scope, target, _| match scope.stage(target)? {
            Stage::Absent if scope.overlaps(target)? => Err(Error::Rejected(OVERLAP.to_owned())),
            Stage::Absent if scope.has_data(target)? => Err(Error::Rejected(NOT_EMPTY.to_owned())),
            stage => Ok(stage),
        })?;
        self.source = connect::source(&self.options, &self.address)?;
        let link = connect::source(&self.options, &self.address)?.link;
        let known = if let Stage::At(position) = &stage { Some(position.clone()) } else { None };
        let (mut replica, has_snapshot) = Replica::attach(link, known)?;
        if has_snapshot {
            self.clear(&stage, &replica.position.history)?;
            self.load(&mut replica)?;
        }
        self.store(&Stage::At(replica.position.clone()))?;
        Ok(replica)
    }

    /// Makes way for a snapshot. Without `--overwrite`, it deletes only an unfinished snapshot of the same history.
    fn clear(&mut self, stage: &Stage, history: &str) -> Result<(), Error> {
        let has_data =
            *stage != Stage::Absent && self.on_target(|scope, target, _| scope.has_data(target))?;
        let obstacle = match stage {
            Stage::Loading(own) | Stage::At(Position { history: own, .. }) if own != history => {
                Some(OTHER_HISTORY)
            }
            Stage::Loading(_) | Stage::Absent => None,
            Stage::At(_) | Stage::Void => Some(TOO_LATE),
        };
        if let Some(reason) = obstacle.filter(|_| has_data && !self.options.overwrite) {
            return Err(Error::Rejected(format!("{reason}; {START_AGAIN}")));
        }
        self.store(&Stage::Loading(history.to_owned()))?;
        self.failures = Failures::default();
        self.on_target(
            |scope, target, _| {
                if has_data { scope.flush(target, None) } else { scope.remove_offsets(target) }
            },
        )
    }

    fn load(&mut self, replica: &mut Replica) -> Result<(), Error> {
        self.notices.send(Notice::Loading);
        let database = self.address.database.map(|only| u8::try_from(only).unwrap_or(u8::MAX));
        let options = Options { database, ..self.options.clone() };
        let report = Loader::new(&mut self.target, &self.scope.layout, &options)?
            .run(|visit| replica.read_snapshot(options.progress, visit))?;
        self.copied = report.copied;
        report.omissions.into_iter().for_each(|omission| self.notices.warn(omission.reason));
        Ok(())
    }

    /// Returns once the import is ending and the target has all writes of the source.
    fn replicate(&mut self, replica: &mut Replica) -> Result<(), Error> {
        let evicted = self
            .on_target(|_, target, _| Ok((identity(target), target.info("stats")?.number("evicted_keys"))))?;
        let (mut reported, mut end) = (None::<Stopwatch>, None);
        while end.is_none_or(|end| replica.position.offset < end) {
            if replica.poll()? {
                self.apply_batch(replica)?;
            }
            replica.acknowledge()?;
            let is_ending = end.is_none() && self.notices.ending.is_requested();
            if is_ending || reported.as_ref().is_none_or(|since| since.elapsed() >= REPORT_INTERVAL) {
                let offset = self.source.info("replication")?.number("master_repl_offset");
                self.notices.send(Notice::LagBytes(offset.saturating_sub(replica.position.offset)));
                (reported, end) = (Some(Stopwatch::start()), end.or(is_ending.then_some(offset)));
                self.on_target(|_, target, _| match identity(target) == evicted.0 {
                    true => target.check_evictions(evicted.1),
                    false => Ok(()),
                })?;
            }
        }
        Ok(())
    }

    /// Compares both sides. The position stays unless they are equal.
    fn finish(&mut self, replica: &mut Replica) -> Result<Report, Error> {
        self.notices.send(Notice::Comparing);
        let source = connect::source(&self.options, &self.address)?;
        let target = connect::target(&self.options, Some(&self.address))?;
        let mut copy = Copy::new(&self.options, vec![source], target, self.address.database)?;
        self.notices.ending.begin_comparison();
        copy.expect_replica()?;
        let (mut report, writes) = (copy.compare()?, self.writes);
        // The source may drop a replica during a long comparison. The commands up to then still reveal a writer.
        self.replicate(replica).or_else(|failure| failure.into_transient().map(drop))?;
        if self.writes > writes {
            // A key that is copied now would get its recent commands again from the next run.
            report.omissions.clear();
            report.omit(STILL_WRITTEN.to_owned());
        } else if !report.omissions.is_empty() {
            // Beside failed commands, the target may have expired a key before the command that extends its TTL arrived.
            self.remove_wrong_keys(&report)?;
            copy.copy()?;
            report = copy.compare()?;
            let warning = format!("{} keys differed after the stream, and were copied again", report.copied);
            self.notices.warnings.extend((report.copied > 0).then_some(warning));
        }
        if report.omissions.is_empty() {
            self.store(&Stage::Absent)?;
            self.on_target(|scope, target, _| scope.remove_offsets(target))?;
        }
        Ok(report)
    }

    /// Deletes the listed keys that a failed command has left with an outdated value.
    fn remove_wrong_keys(&mut self, report: &Report) -> Result<(), Error> {
        for (database, key) in report.omissions.iter().filter_map(|one| one.database.zip(one.key.as_ref())) {
            if self.failures.0.contains_key(&(database.into(), key.clone())) {
                self.on_target(|_, target, _| {
                    select(target, database)?;
                    target.link.pipeline(&[cmd("UNLINK").arg(key).take()])
                })?;
            }
        }
        Ok(())
    }

    /// Applies the commands that have arrived, up to the end of a transaction.
    fn apply_batch(&mut self, replica: &mut Replica) -> Result<(), Error> {
        let (mut batch, mut transaction, mut is_whole) = (Batch::default(), None::<Transaction>, false);
        while !is_whole || replica.has_buffered() && batch.bytes < BATCH_BYTES {
            let (start, words) = (replica.position.offset, replica.command()?);
            let end = &replica.position;
            self.notices.ending.step();
            if transaction.is_none() {
                batch.begin_unit();
            }
            if is(&words, "multi") {
                transaction = Some(Transaction::default());
            } else if is(&words, "exec") && transaction.take().is_some_and(|whole| whole.slots.len() > 1) {
                self.notices.warn(DIVIDED.to_owned());
            }
            is_whole = transaction.is_none();
            let Some(words) = translate(words).and_then(|words| self.scope.narrow(end.database, words))
            else {
                continue;
            };
            self.writes += u64::from(!is_any(&words, EXPIRY));
            if is_any(&words, "flushall flushdb swapdb function") {
                self.run_batch(std::mem::take(&mut batch), Position { offset: start, ..end.clone() })?;
                self.run_alone(&words, end)?;
                continue;
            }
            let words = in_cluster_time(words, self.target.offset);
            let (bytes, slots) = (size(&words), batch.push(&self.scope.layout, end, words)?);
            if let Some(transaction) = &mut transaction {
                transaction.slots.extend(slots);
                transaction.bytes += bytes;
                if transaction.bytes > MAX_STAGED_BYTES {
                    let maximum = MAX_RESULT_BYTES >> 20;
                    return self.start_again(&format!(
                        "a transaction of the source exceeds the maximum of {maximum} MiB"
                    ));
                }
            }
        }
        self.run_batch(batch, replica.position.clone())
    }

    fn run_batch(&mut self, mut batch: Batch, end: Position) -> Result<(), Error> {
        if let Some(reason) =
            self.on_target(|scope, target, notices| rejection(batch.run(scope, target, notices)))?
        {
            return self.start_again(&format!("{reason}; remove the cause, and run the import again"));
        }
        batch.track(&mut self.failures, &mut self.notices);
        self.store(&Stage::At(end))
    }

    /// Runs a command that no script can. The stored position precedes it directly, so a restart repeats nothing else.
    fn run_alone(&mut self, words: &Words, end: &Position) -> Result<(), Error> {
        let after = Stage::At(end.clone());
        if is(words, "function") {
            let reason = self.on_target(|_, target, _| rejection(target.link.call(&cmd(words))))?;
            reason.into_iter().for_each(|reason| self.notices.warn(reason));
        } else if !is(words, "swapdb") {
            self.on_target(|scope, target, _| {
                scope.flush(target, is(words, "flushdb").then_some(end.database))
            })?;
        } else if !self.on_target(|scope, target, _| scope.swap(target, words, &after))? {
            self.store(&Stage::Void)?;
            return self.start_again("the source has run SWAPDB, which needs a new snapshot");
        }
        self.failures.track(end.database, words, None);
        self.store(&after)
    }

    /// Fails, because only a snapshot leads past a command. With `--overwrite`, the retry loads one.
    fn start_again(&mut self, reason: &str) -> Result<(), Error> {
        if !self.options.overwrite {
            return Err(Error::Rejected(format!("{reason}; {START_AGAIN}")));
        }
        self.store(&Stage::Void)?;
        Err(Error::Unreachable(reason.to_owned()))
    }

    fn store(&mut self, stage: &Stage) -> Result<(), Error> {
        self.on_target(|scope, target, _| scope.set_stage(target, stage))
    }

    /// Repeats a step on a new connection until it succeeds. The source keeps its commands meanwhile.
    fn on_target<T>(
        &mut self,
        mut step: impl FnMut(&Scope, &mut Store, &mut Notices<'a>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut result = step(&self.scope, &mut self.target, &mut self.notices);
        while let Err(failure) = result {
            self.notices.pause(failure)?;
            result = connect::target(&self.options, Some(&self.address)).and_then(|target| {
                self.target = target;
                load_script(&mut self.target)?;
                step(&self.scope, &mut self.target, &mut self.notices)
            });
        }
        result
    }
}

fn load_script(target: &mut Store) -> Result<(), Error> {
    target.link.require(cmd("SCRIPT").arg("LOAD").arg(SCRIPT)).map(drop)
}

/// The reason, if the target has rejected a request.
fn rejection<T>(result: Result<T, KeyError>) -> Result<Option<String>, Error> {
    result.err().map(KeyError::into_reason).transpose()
}

/// Nodes of different shards count different evictions.
fn identity(target: &Store) -> String {
    target.link.address.clone()
}
