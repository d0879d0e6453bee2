//! Runs plain reads and writes of this shard without a view or a round: as one read, or as one transaction.
//!
//! If the store rejects a pipeline as a whole, an evaluation gives each command its own reply.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::vec;

use super::executor::Executor;
use super::job::Job;
use super::read_limit::value_bytes;
use crate::engine::commands::{
    Call, Counts, Failure, Output, Plan, Protocol, Replies, Results, Shape, Terms, positioned,
};
use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS, MAX_VALUE_BYTES};
use crate::model::{
    Answer, Check, Command, Condition, FailedCheck, Key, Mode, Outcome, Query, Rules, StoreLimits, Timestamp,
    Transaction, TransactionTooLarge, Version,
};
use crate::raft::Reply;
use crate::service::error::Error;

/// Reads can be repeated, so their replies may take this much before they are counted.
pub(super) const READ_REPLY_BYTES: usize = 256 << 10;

/// Larger batches whose replies are copied use a view, which counts the memory of replies.
const MAX_COPIED_QUERIES: usize = 1_024;

/// For each command, the shape of its reply or the error in its arguments.
type Shapes = Vec<Result<Shape, Failure>>;

/// The result of commands. Both kinds are boxed, because a result passes many functions on its way out.
pub(crate) enum Executed {
    Planned(Box<Planned>),
    Evaluated(Box<Replies>),
}

/// Results that are not encoded yet, so that a connection sends large values from the memory of the store.
pub(crate) struct Planned {
    shapes: Shapes,
    reply: Reply,
    protocol: Protocol,
    /// The writes.
    counts: Counts,
    exceeded: Option<StoreLimits>,
}

impl Executed {
    pub(crate) fn into_replies(self) -> Replies {
        let planned = match self {
            Executed::Planned(planned) => planned,
            Executed::Evaluated(replies) => return *replies,
        };
        let (mut counts, Reply { answers, outcomes, .. }) = (planned.counts, &planned.reply);
        counts.hits = answers.iter().filter(|answer| matches!(answer, Answer::Value(Some(_)))).count() as u64;
        counts.misses = answers.iter().filter(|answer| matches!(answer, Answer::Value(None))).count() as u64;
        let has_written = outcomes.iter().any(Outcome::is_success);
        let mut output = Output::bounded(planned.protocol, usize::MAX);
        let mut ends = Vec::with_capacity(planned.shapes.len());
        planned.write(&mut output, |output, _| ends.push(output.end() as u32));
        Replies { counts, has_written, ..Replies::new(output, ends) }
    }

    /// The number of commands that have replies.
    pub(crate) fn len(&self) -> usize {
        match self {
            Executed::Planned(planned) => planned.shapes.len(),
            Executed::Evaluated(replies) => replies.len(),
        }
    }
}

impl Planned {
    /// Writes the replies. Calls `written` after each, with its start in the output.
    pub(crate) fn write(self, output: &mut Output, mut written: impl FnMut(&Output, usize)) {
        let mut results = Results::new(self.reply.answers, self.reply.outcomes, self.reply.now);
        results.exceeded = self.exceeded;
        for shape in &self.shapes {
            let start = output.end();
            match shape {
                Ok(shape) => shape.render(&mut results, output),
                Err(failure) => output.fail(failure),
            }
            written(output, start);
        }
    }
}

impl Executor {
    /// `None` if the commands need an evaluation, and have had no effect. With `is_counted`, this node counts their
    /// operations; otherwise the node of the client does.
    pub(crate) async fn execute_plan(
        &self,
        calls: &[Call<'_>],
        job: Job<'_>,
        is_counted: bool,
    ) -> Result<Option<Executed>, Error> {
        // The store cannot check that a missing key has stayed away.
        if !job.terms.absences.is_empty() {
            return Ok(None);
        }
        let Some((plan, shapes)) = self.plan(calls, job.terms) else { return Ok(None) };
        // The store does not learn the commands of a plan, so an evaluation has to judge them.
        if !self.access.allows_plan(&job.terms.principal, calls) {
            return Ok(None);
        }
        let counts = if is_counted { Counts::default() } else { writes_of(&plan) };
        let result = if plan.commands.is_empty() {
            self.read_plan(plan.queries, job, is_counted).await
        } else {
            self.write_plan(plan, job, is_counted).await.map(Some)
        };
        match result {
            Err(Error::Misrouted) => Ok(None),
            // Nothing has changed. An evaluation rejects only the commands with a long value.
            Ok(Some(Reply { ref outcomes, .. }))
                if outcomes.len() > 1 && outcomes.iter().all(|one| *one == Outcome::ValueTooLarge) =>
            {
                Ok(None)
            }
            // By itself, a command may find free space, be small enough, or use only keys that are open to the user.
            Err(Error::OutOfMemory(_) | Error::OutOfDisk | Error::InvalidArgument(_) | Error::Forbidden)
                if calls.len() > 1 && !job.terms.is_atomic =>
            {
                Ok(None)
            }
            result => Ok(result?.map(|reply| self.executed(shapes, reply, job.terms.protocol, counts))),
        }
    }

    /// The replies to commands whose transaction had this `reply`. `None` if it does not have all their results.
    pub(crate) fn render(&self, calls: &[Call<'_>], terms: &Terms, reply: Reply) -> Option<Replies> {
        let (plan, shapes) = self.plan(calls, terms)?;
        let is_whole =
            (plan.commands.len(), plan.queries.len()) == (reply.outcomes.len(), reply.answers.len());
        (is_whole || reply.failed_check.is_some())
            .then(|| self.executed(shapes, reply, terms.protocol, writes_of(&plan)).into_replies())
    }

    fn executed(&self, shapes: Shapes, reply: Reply, protocol: Protocol, counts: Counts) -> Executed {
        if reply.failed_check.is_some() {
            return Executed::Evaluated(Box::new(Replies { saw_change: true, ..Replies::default() }));
        }
        let is_full = reply.outcomes.iter().any(|outcome| matches!(outcome, Outcome::OutOfMemory));
        let exceeded = is_full.then(|| self.node.readings().store_limits());
        Executed::Planned(Box::new(Planned { shapes, reply, protocol, counts, exceeded }))
    }

    fn plan(&self, calls: &[Call<'_>], terms: &Terms) -> Option<(Plan, Shapes)> {
        if !terms.allows_plan() || calls.iter().any(|call| call.spec.planner.is_none()) {
            return None;
        }
        let (mut plan, mut shapes) =
            (Plan::new(self.node.max_value_bytes()), Vec::with_capacity(calls.len()));
        if calls.first().is_some_and(|call| call.spec.writes()) {
            plan.commands = Vec::with_capacity(calls.len());
        } else {
            plan.queries = Vec::with_capacity(calls.len());
        }
        for call in calls {
            let shape = call.spec.planner?(&call.request, &mut plan).transpose()?;
            if shape.is_err() && call.with_invalid_keys().is_some() {
                return None;
            }
            shapes.push(shape);
        }
        // Only a round takes more commands at once than a transaction of the log.
        let is_short = plan.commands.len() + terms.watched.len() <= MAX_TRANSACTION_COMMANDS;
        let fits = if terms.is_atomic || plan.is_unit {
            is_short
        } else {
            // The tag of another shard covers one transaction.
            terms.takes_tail || fitting(&plan.commands) == plan.commands.len()
        };
        // A shard takes a clear only in a round.
        let clears_shard = self.node.is_sharded() && plan.commands.contains(&Command::Clear);
        let is_too_large = plan.commands.iter().any(|command| command.exceeds(plan.max_value_bytes));
        // Only a round can be staged. The buffer bounds the size of the commands, and takes no time to measure.
        let is_long = calls.first().is_some_and(|call| call.request.buffer_bytes() as u64 > MAX_VALUE_BYTES)
            && !plan.commands.is_empty()
            && (plan.is_unit
                || terms.is_atomic
                || plan.commands.iter().any(|command| command.exceeds(MAX_VALUE_BYTES)));
        (fits && !clears_shard && !is_too_large && !is_long).then_some((plan, shapes))
    }

    /// `None` if the values would have to be copied and are large. The store shares those, so they have taken no memory yet.
    async fn read_plan(
        &self,
        mut queries: Vec<Query>,
        job: Job<'_>,
        is_counted: bool,
    ) -> Result<Option<Reply>, Error> {
        let Job { terms, consistency, context } = job;
        let asked = queries.len();
        for (key, _) in &terms.watched {
            queries.push(Query::Describe(key.clone()));
        }
        let query = match queries.len() {
            0 => return Ok(Some(empty_reply())),
            1 => queries.swap_remove(0),
            count if count > MAX_COPIED_QUERIES && !terms.takes_tail => return Ok(None),
            _ => Query::Many(queries),
        };
        if is_counted {
            self.counters.asked(&query);
        }
        self.reserve_read(context, &query).await?;
        let peek = || self.read_here(context, &query, consistency);
        let read = pin!(self.read_within_budget(context, peek, terms.is_touching));
        let read = self.failover.read_with_quorum(context.started, consistency, read).await?;
        if !terms.takes_tail && value_bytes(&read.answer) > READ_REPLY_BYTES {
            return Ok(None);
        }
        if is_counted {
            self.counters.answered(&read.answer);
        }
        let mut answers = match read.answer {
            Answer::Many(answers) => answers,
            answer => vec![answer],
        };
        let failed_check = first_change(&terms.watched, &answers[asked..]);
        answers.truncate(asked);
        Ok(Some(Reply { outcomes: Vec::new(), answers, failed_check, now: read.now }))
    }

    /// Commands that need not run all at once run in as many transactions as they fill.
    async fn write_plan(
        &self,
        plan: Plan,
        Job { terms, context, .. }: Job<'_>,
        is_counted: bool,
    ) -> Result<Reply, Error> {
        let is_unit = plan.is_unit || terms.is_atomic;
        if plan.commands.iter().any(|command| command.size() > MAX_TRANSACTION_BYTES) {
            // Before the first transaction, so that the other commands can still run by themselves.
            return Err(Error::InvalidArgument(TransactionTooLarge.to_string()));
        }
        if is_counted {
            plan.queries.iter().for_each(|query| self.counters.asked(query));
            self.counters.wanted(&plan.commands);
        }
        // A leader that lacks memory rejects a transaction as a whole, though its deletes could run alone.
        let may_split = is_unit || !plan.commands.iter().all(Command::stores_value);
        let (mode, principal) = (if is_unit { Mode::Multi } else { Mode::Each }, terms.principal);
        let (mut left, mut total) = (plan.commands.into_iter(), empty_reply());
        let mut reads = positioned(plan.queries, plan.before).peekable();
        self.failover.wait_for_leader(context).await?;
        while !left.as_slice().is_empty() {
            let commands = next_transaction(&mut left, is_unit);
            let (start, mut own_reads) = (total.outcomes.len(), Vec::new());
            while let Some((before, query)) =
                reads.next_if(|(before, _)| *before < start + commands.len() || left.as_slice().is_empty())
            {
                own_reads.push((before - start, query));
            }
            let check =
                |(key, version): &(Key, Version)| Check::new(key.clone(), Condition::Version(*version));
            let mut transaction =
                Transaction { mode, principal, checks: terms.watched.iter().map(check).collect(), commands };
            if self.node.is_sharded() && !own_reads.is_empty() {
                cover_reads(&mut transaction, &own_reads, &self.shards.rules());
            }
            let reply = self.write_here(context, Arc::new(transaction), own_reads).await;
            // After an error of a later transaction, the first ones have run.
            let mut reply = reply.map_err(|error| if start > 0 { Error::UnknownOutcome } else { error })?;
            if start > 0 {
                total.answers.append(&mut reply.answers);
                total.outcomes.append(&mut reply.outcomes);
                (reply.answers, reply.outcomes) = (total.answers, total.outcomes);
            }
            total = reply;
        }
        if is_counted {
            total.answers.iter().for_each(|answer| self.counters.answered(answer));
        }
        let is_rejected = may_split
            && total.failed_check.is_none()
            && total.outcomes.iter().all(|outcome| *outcome == Outcome::OutOfMemory);
        if is_rejected {
            Err(Error::OutOfMemory(self.node.readings().store_limits().advice()))
        } else {
            Ok(total)
        }
    }
}

/// The first watched key that its description shows with another version.
fn first_change(watched: &[(Key, Version)], descriptions: &[Answer]) -> Option<FailedCheck> {
    descriptions.iter().zip(watched).enumerate().find_map(|(at, (answer, (_, seen)))| {
        let version = if let Answer::Item(Some(item)) = answer { item.version } else { Version::ABSENT };
        (version != *seen).then_some(FailedCheck { at, version })
    })
}

/// The keys that queries name.
pub(crate) fn keys_of<'a>(queries: impl IntoIterator<Item = &'a Query>) -> Vec<&'a Key> {
    let mut keys = Vec::new();
    for query in queries {
        query.all_keys(&mut |key| {
            keys.push(key);
            true
        });
    }
    keys
}

/// The log has no reads. So a transaction gets a check that always holds for each slot that it only reads, and a shard
/// that does not serve that one rejects the commands too.
pub(crate) fn cover_reads(transaction: &mut Transaction, reads: &[(usize, Query)], rules: &Rules) {
    let slot = |key: &Key| rules.slot(key.database(), key.as_bytes());
    let keys = keys_of(reads.iter().map(|(_, query)| query));
    let mut slots: BTreeMap<_, _> = keys.into_iter().map(|key| (slot(key), key)).collect();
    if !slots.is_empty() {
        transaction.keys().for_each(|key| _ = slots.remove(&slot(key)));
        let check = |key: &Key| Check::new(key.clone(), Condition::Always);
        transaction.checks.extend(slots.into_values().map(check));
    }
}

/// Takes the commands of the next transaction. The others stay in place, so that no command moves more than once.
fn next_transaction(left: &mut vec::IntoIter<Command>, is_unit: bool) -> Vec<Command> {
    let count = if is_unit { left.len() } else { fitting(left.as_slice()) };
    // The last transaction, which is usually the only one, keeps the memory of the plan.
    if count == left.len() { std::mem::take(left).collect() } else { left.take(count).collect() }
}

/// The number of first commands that one transaction takes.
fn fitting(commands: &[Command]) -> usize {
    let mut bytes = 0;
    let fits = |command: &&Command| {
        bytes += command.size();
        bytes <= MAX_TRANSACTION_BYTES
    };
    commands.iter().take(MAX_TRANSACTION_COMMANDS).take_while(fits).count()
}

fn writes_of(plan: &Plan) -> Counts {
    let mut counts = Counts::default();
    plan.commands.iter().for_each(|command| counts.add_command(command));
    counts
}

fn empty_reply() -> Reply {
    Reply { outcomes: Vec::new(), answers: Vec::new(), failed_check: None, now: Timestamp(0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the work of a long DEL is linear, because no transaction copies the commands after it.
    #[test]
    fn a_transaction_leaves_the_later_commands_in_place() {
        let delete = Command::Delete { key: Key::new(b"k".to_vec()).unwrap(), condition: Condition::Always };
        let mut left = vec![delete; 2 * MAX_TRANSACTION_COMMANDS + 1].into_iter();
        let second = left.as_slice()[MAX_TRANSACTION_COMMANDS..].as_ptr();
        assert_eq!(next_transaction(&mut left, false).len(), MAX_TRANSACTION_COMMANDS);
        assert_eq!(left.as_slice().as_ptr(), second);
        assert_eq!(
            [(); 3].map(|()| next_transaction(&mut left, false).len()),
            [MAX_TRANSACTION_COMMANDS, 1, 0]
        );
    }
}
