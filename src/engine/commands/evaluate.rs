//! Runs the commands of one client on a view.
//!
//! The unit is a command of a pipeline, or a whole transaction. A unit that passes a limit, lacks a right or panics is
//! rolled back. If it may succeed later, the evaluation ends before it. Otherwise its reply is the error.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tokio::time::Duration;

use super::batch::{Call, Counts, Crossing, Replies, Status, Terms};
use super::dispatch::dispatch;
use super::leader::Leader;
use super::protocol::{Failure, Output};
use super::script;
use super::spec::Spread;
use super::target::Target;
use super::transactions::Unit;
use crate::engine::store::{Fault, Lookups, Reach, View};
use crate::model::limits::MAX_READ_BYTES;
use crate::model::{HashSlot, Mutation, Receipts, Rules, Signal};

/// A script stops this long before its client's deadline, so that the error still reaches the client.
const REPLY_TIME: Duration = Duration::from_millis(200);

/// The reply of a script may exceed the client's memory for replies by this much, because a second run would hold up all
/// writes again.
const SCRIPT_OVERRUN_BYTES: usize = 16 << 20;

/// The work of a script, if the node has the memory for the keys that it opens. It covers the search and the deletion of
/// several million keys.
const MAX_SCRIPT_WORK_BYTES: u64 = 2 << 30;

/// The buffer for replies starts with this much for each command, because growing it costs more than a short reply does.
const SHORT_REPLY_BYTES: usize = 16;

/// Whether more commands may run on a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pace {
    Go,
    /// The view has done enough: begin no further unit.
    Yield,
    /// The client's deadline has passed: give up a running transaction too.
    Stop,
}

/// Why a unit was rolled back.
enum Setback {
    Deferred,
    /// Its replies need this many bytes.
    Memory(usize),
    Misrouted(Option<HashSlot>),
    Failed(Failure),
}

impl From<Fault> for Setback {
    fn from(fault: Fault) -> Setback {
        match fault {
            Fault::Deferred => Setback::Deferred,
            Fault::Misrouted(slot) => Setback::Misrouted(slot),
            _ => Setback::Failed(fault.into()),
        }
    }
}

struct Evaluation<'a, 'v> {
    view: &'a mut View<'v>,
    terms: &'a Terms,
    leader: Option<&'a Leader<'a>>,
    pace: &'a dyn Fn(&View<'_>) -> Pace,
    output: Output,
    ends: Vec<u32>,
    counts: Counts,
    crossings: Vec<Crossing>,
    /// The number of mutations that the view had before.
    first_mutation: usize,
}

/// Runs `calls` with the rights that the view has. `pace` is asked between two commands. Only a round has a `leader`.
pub(crate) fn evaluate(
    view: &mut View<'_>,
    leader: Option<&Leader<'_>>,
    calls: &[Call<'_>],
    terms: &Terms,
    pace: &dyn Fn(&View<'_>) -> Pace,
) -> Replies {
    view.is_touching = terms.is_touching;
    let mutations = view.mutations().len();
    view.pop_id = terms.pop_id;
    if let Some(receipts) = &terms.receipts {
        view.settle_pops(Receipts::clone(receipts));
    }
    let mut output = Output::bounded(terms.protocol, terms.reply_bytes);
    output.reserve(calls.len() * SHORT_REPLY_BYTES);
    output.is_brief = view.brief_bytes.is_some();
    let ends = Vec::with_capacity(calls.len());
    let mut evaluation = Evaluation {
        view,
        terms,
        leader,
        pace,
        output,
        ends,
        counts: Counts::default(),
        crossings: Vec::new(),
        first_mutation: mutations,
    };
    let mut replies = Replies::default();
    let ended = if terms.is_atomic {
        evaluation.transaction(calls, &mut replies)
    } else {
        evaluation.pipeline(calls, &mut replies)
    };
    match ended {
        Ok(()) => {}
        Err(Setback::Deferred) => replies.status = Status::Partial,
        Err(Setback::Memory(bytes)) => (replies.status, replies.wanted_bytes) = (Status::Partial, bytes),
        Err(Setback::Misrouted(slot)) => (replies.status, replies.misrouted) = (Status::Partial, Some(slot)),
        Err(Setback::Failed(failure)) => {
            evaluation.reject(&failure);
            replies.status = Status::Aborted;
        }
    }
    let Evaluation { view, mut output, ends, counts, crossings, .. } = evaluation;
    replies.reads = std::mem::take(&mut view.reads).into_names();
    // Every fault is in the replies now.
    view.begin();
    let has_written = view.mutations()[mutations..].iter().any(|mutation| {
        !matches!(
            mutation,
            Mutation::Registry(_)
                | Mutation::Signal(Signal::Origin(_) | Signal::Author(_) | Signal::Notify { .. })
        )
    });
    replies.script_calls = leader.map(|leader| leader.called.take()).unwrap_or_default();
    let (failures, tail) = (output.failures().to_vec(), output.tail.take().map(Box::new));
    Replies { bytes: output.into_bytes(), tail, ends, failures, has_written, crossings, counts, ..replies }
}

impl Evaluation<'_, '_> {
    fn transaction(&mut self, calls: &[Call<'_>], replies: &mut Replies) -> Result<(), Setback> {
        replies.saw_change = self.has_watched_change()?;
        if replies.saw_change { Ok(()) } else { self.unit(calls, true) }
    }

    fn pipeline(&mut self, calls: &[Call<'_>], replies: &mut Replies) -> Result<(), Setback> {
        let terms = self.terms;
        let ended = terms.transactions.units(calls.len()).try_for_each(|Unit { range, is_atomic }| {
            let is_full = self.output.tail.is_some() || self.output.is_overfull();
            if range.start > 0 && (is_full || (self.pace)(self.view) != Pace::Go) {
                return Err(Setback::Deferred);
            }
            match self.unit(&calls[range.clone()], is_atomic) {
                Err(Setback::Failed(failure)) => {
                    self.reject(&failure);
                    self.ends.resize(range.end, self.output.end() as u32);
                    replies.aborted.extend(is_atomic.then_some(range.start));
                }
                other => other?,
            }
            Ok(())
        });
        // Afterwards, so that the client's own writes count too.
        replies.saw_change = self.has_watched_change().unwrap_or(true);
        ended
    }

    fn has_watched_change(&mut self) -> Result<bool, Fault> {
        self.view.confine(Reach::Any);
        let mut has_change = false;
        for (n, (key, version)) in self.terms.watched.iter().enumerate() {
            has_change |= !self.view.is_at(key, *version)?;
            if let Some(Some(absence)) = self.terms.absences.get(n) {
                has_change |= self.view.is_leaving(key, absence.at)?;
            }
        }
        Ok(has_change)
    }

    fn reject(&mut self, failure: &Failure) {
        self.output.fail(failure);
        self.ends.push(self.output.end() as u32);
    }

    /// Runs commands that take effect together or not at all.
    fn unit(&mut self, calls: &[Call<'_>], is_atomic: bool) -> Result<(), Setback> {
        if self.overtakes_waiters(calls) {
            return Err(Setback::Deferred);
        }
        self.output.repeats_commands = !is_atomic;
        self.output.may_stream = self.terms.takes_tail && !is_atomic && self.leader.is_none();
        let (start, replies, counts) = (self.output.end(), self.ends.len(), self.counts);
        let mutations = self.view.mutations().len();
        self.view.begin();
        self.view.confine(match calls {
            _ if self.terms.digest != 0 => Reach::All(self.terms.digest),
            [call] if matches!(call.spec.spread, Spread::Keys | Spread::Keyspace) && !is_atomic => Reach::Any,
            _ => Reach::ONE,
        });
        let uses_declared_keys = |call: &Call<'_>| call.is_quick() || call.spec.is_on_collections();
        if is_atomic || !calls.iter().all(uses_declared_keys) {
            self.view.trace();
        }
        let scripted = self.leader.filter(|_| calls.iter().any(|call| call.spec.scripting.is_some()));
        let armed = scripted.map(|leader| {
            leader.watchdog.arm(leader.scripts.max_time, leader.deadline - REPLY_TIME, leader.shares_round)
        });
        if scripted.is_some() {
            self.output.set_max_bytes(self.terms.reply_bytes.saturating_add(SCRIPT_OVERRUN_BYTES));
            self.view.max_work_bytes =
                (self.view.spare_bytes / 2).clamp(MAX_READ_BYTES, MAX_SCRIPT_WORK_BYTES);
        }
        let ended = catch_unwind(AssertUnwindSafe(|| self.run_all(calls, is_atomic, start)));
        self.output.set_max_bytes(self.terms.reply_bytes);
        self.view.max_work_bytes = MAX_READ_BYTES;
        let ended = match armed {
            Some(armed) if armed.has_yielded() => Err(Setback::Deferred),
            _ => ended.unwrap_or(Err(Setback::Failed(Failure::INTERNAL))),
        };
        if let Some(scope) = self.view.take_crossing()
            && matches!(ended, Ok(()) | Err(Setback::Failed(_)))
            && self.target(calls, is_atomic) != Target::CrossSlot
        {
            self.crossings.push(Crossing { scope, is_divisible: false });
        }
        if ended.is_ok() {
            self.view.mutations()[mutations..].iter().for_each(|mutation| self.counts.add(mutation));
        } else {
            self.view.roll_back();
            self.output.truncate(start, start);
            self.ends.truncate(replies);
            self.counts = counts;
        }
        ended
    }

    /// Redis serves a blocked client right after the push. Here that happens between two batches, so a pop has to wait.
    fn overtakes_waiters(&self, calls: &[Call<'_>]) -> bool {
        let Some(Leader { precedence, .. }) = self.leader else { return false };
        let mut popped = calls.iter().filter(|call| call.spec.pops()).flat_map(Call::keys);
        popped.any(|key| precedence(&key, &self.view.mutations()[self.first_mutation..]))
    }

    fn target(&self, calls: &[Call<'_>], is_atomic: bool) -> Target {
        Target::of(self.view.rules().unwrap_or(&Rules::default()), calls, &self.terms.placing(is_atomic))
    }

    fn run_all(&mut self, calls: &[Call<'_>], is_atomic: bool, start: usize) -> Result<(), Setback> {
        let has_origin = self.terms.origin != 0 && self.leader.is_some();
        if has_origin {
            self.view.begin_origin(self.terms.origin);
        }
        let mut drains = true;
        let has_rules = self.view.rules().is_some_and(|rules| !rules.list().is_empty());
        let is_divided = has_rules && self.target(calls, is_atomic) == Target::Divided;
        for (n, call) in calls.iter().enumerate() {
            if n > 0 && (self.pace)(self.view) == Pace::Stop {
                return Err(Setback::Failed(Failure::of(
                    "ERR the transaction timed out and changed nothing",
                )));
            }
            if is_divided {
                self.view.confine(if call.spec.is_divisible() { Reach::Any } else { Reach::ONE });
            }
            drains &= self.run(call)?;
            if (self.output.wanted_bytes() - start) as u64 > MAX_READ_BYTES {
                return Err(Fault::TooMuchWork(MAX_READ_BYTES).into());
            }
        }
        if has_origin {
            self.view.end_origin();
        }
        self.view.sign(self.terms.principal);
        self.view.check_log_room()?;
        self.view.check_space(self.terms.free_bytes, drains)?;
        self.view.check_victims(self.terms.victims)?;
        if self.output.is_overfull() {
            return Err(Setback::Memory(self.output.wanted_bytes() - start));
        }
        Ok(())
    }

    /// Returns whether the command may use the reserve of a full store.
    fn run(&mut self, call: &Call<'_>) -> Result<bool, Setback> {
        let (start, wanted_bytes) = (self.output.end(), self.output.wanted_bytes());
        let mutations = self.view.mutations().len();
        self.view.lookups = Lookups::default();
        self.view.is_scripted = call.spec.scripting.is_some();
        self.view.reads.is_recording = self.terms.reports_reads && call.spec.reads_other_keys();
        let result = match call.spec.scripting {
            Some(scripting) => script::run((call, scripting), self.view, self.leader, &mut self.output),
            None => dispatch(call, self.view, self.leader, &mut self.output).map(|()| call.spec.drains()),
        };
        self.view.reads.is_recording = false;
        self.view.check()?;
        let drains = !matches!(result, Ok(false));
        if let Err(failure) = result {
            if self.view.mutations().len() > mutations {
                // A command that fails has no effect.
                return Err(Setback::Failed(failure));
            }
            self.output.truncate(start, wanted_bytes);
            self.output.fail(&failure);
        }
        if !call.spec.writes() || call.spec.planner.is_some() {
            self.counts.hits += self.view.lookups.hits;
            self.counts.misses += self.view.lookups.misses;
        }
        self.ends.push(self.output.end() as u32);
        Ok(drains)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::engine::commands::leader::{Census, ScriptConfig, Watchdog};
    use crate::engine::commands::protocol::Requests;
    use crate::engine::commands::table::find;
    use crate::engine::store::{Effects, Rights, Store};
    use crate::model::{Command, Key, Level, Timestamp, Transaction};

    /// Goal: a reply above the client's memory does not make its script run again, and ends the pipeline.
    #[test]
    fn a_script_with_a_long_reply_runs_once() {
        let mut store = Store::new();
        store.transact(&Transaction::single(Command::Raise(Level::LATEST)), &[], &mut Effects::new());
        let source = |key: &Key| store.fetch(key);
        let mut view = store.round_view(Timestamp(1), &source);
        view.act_as(Rights::All.permit());
        let leader = Leader {
            list: &|_| Default::default(),
            copies: &|| 0,
            census: &Census::default(),
            tap: &Default::default(),
            precedence: &|_, _| false,
            watchdog: &Watchdog::default(),
            scripts: ScriptConfig { max_time: Duration::from_secs(60), ..ScriptConfig::default() }
                .with_millis(None),
            info: None,
            called: &Default::default(),
            deadline: Instant::now() + Duration::from_secs(60),
            shares_round: false,
        };
        let requests = Requests::of(&[&b"EVAL"[..], b"return string.rep('x', 100000)", b"0"]);
        let request = requests.iter().next().unwrap();
        let call = Call { spec: find(&request).unwrap(), request };
        let terms = Terms { reply_bytes: 1_000, ..Terms::default() };
        let replies = evaluate(&mut view, Some(&leader), &[call, call], &terms, &|_| Pace::Go);
        assert_eq!((replies.status, replies.len(), replies.wanted_bytes), (Status::Partial, 1, 0));
        assert!(replies.bytes.len() > 100_000);
    }
}
