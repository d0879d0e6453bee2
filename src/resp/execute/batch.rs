//! Runs commands on keys together.
//!
//! ```text
//! requests --> plan --+-- only queries ------> one read of the store
//!                     +-- commands ----------> one transaction, with the queries in between
//!                     `-- anything else -----> the service evaluates all commands
//! ```
//!
//! If the store refuses a batch as a whole, it runs in smaller parts, until each command has its own reply.

use tokio::time::Instant;

use super::evaluate::{self, operation, traced};
use crate::commands::{Call, Failure, Output, Plan, Replies, Results, Shape, error_code};
use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS, MAX_VALUE_BYTES};
use crate::model::{Answer, Command, Level, Mode, Outcome, Query, Transaction, TransactionTooLarge};
use crate::resp::session::Session;
use crate::service::{Error, Kv, is_own_shard_only};

/// Commands, of the client or of the store, that fill a batch.
const MAX_COMMANDS: usize = 4_096;

/// Bytes of keys and values that fill a batch.
const MAX_BYTES: usize = 4 << 20;

/// Queries that fill the first batch of a pipeline, so that few large values are in memory at a time. Each further
/// batch takes twice as many, up to [`MAX_QUERIES`].
const FIRST_QUERIES: usize = 128;

/// Queries that fill any batch.
const MAX_QUERIES: usize = 4_096;

/// Commands that wait to run.
pub(super) struct Batch<'a> {
    plan: Plan,
    bytes: usize,
    calls: Vec<Call<'a>>,
    /// One for each call, as long as all of them have a plan.
    shapes: Vec<Shape>,
    /// Whether the commands must report changes of watched keys, name their origin or go to several shards, which no
    /// plan does.
    needs_service: bool,
    /// Queries that fill the batch.
    max_queries: usize,
}

/// The commands of a batch that have neither an effect nor a reply yet.
pub(super) enum Rest<'a> {
    None,
    /// They were rejected together, and have to run in smaller parts.
    Rejected(Vec<Call<'a>>),
    /// They follow this many that did run.
    Later(Vec<Call<'a>>, usize),
}

/// An empty plan for the store of the session's node.
pub(super) fn new_plan(session: &Session) -> Plan {
    match session.shared.gate.kv() {
        Ok(kv) => Plan::new(kv.max_value_bytes(), kv.level_in_force()),
        Err(_) => Plan::new(MAX_VALUE_BYTES, Level::FIRST),
    }
}

impl<'a> Batch<'a> {
    pub(super) fn new(session: &Session) -> Batch<'a> {
        let (calls, shapes) = Default::default();
        let is_scattered = session.shared.gate.kv().is_ok_and(|kv| kv.is_split()) && !is_own_shard_only();
        let needs_service = session.watched.has_absent || session.origin_of_writes() != 0 || is_scattered;
        Batch { plan: new_plan(session), bytes: 0, calls, shapes, needs_service, max_queries: FIRST_QUERIES }
    }

    /// Adds a command. A failure leaves the batch as it was.
    pub(super) fn add(&mut self, session: &Session, call: Call<'a>) -> Result<(), Failure> {
        if call.spec.joins_keys()
            && let Ok(kv) = session.shared.gate.kv()
        {
            kv.check_slots(call.key_names())?;
        }
        let commands = self.plan.commands.len();
        let planner = call.spec.planner.filter(|_| self.is_planned() && !self.needs_service);
        match planner.map_or(Ok(None), |planner| planner(&call.request, &mut self.plan))? {
            Some(shape) => {
                let new = self.plan.commands.get(commands..).unwrap_or_default();
                self.bytes += new.iter().map(Command::size).sum::<usize>();
                self.shapes.push(shape);
            }
            None => self.bytes += call.size(),
        }
        self.calls.push(call);
        Ok(())
    }

    /// Makes room for as many commands, or for a first batch of them.
    pub(super) fn reserve(&mut self, commands: usize) {
        let commands = commands.min(FIRST_QUERIES);
        self.calls.reserve(commands);
        self.shapes.reserve(commands);
        self.plan.queries.reserve(commands);
        self.plan.before.reserve(commands);
    }

    fn is_planned(&self) -> bool {
        self.shapes.len() == self.calls.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.plan.queries.len() >= self.max_queries
            || self.plan.commands.len().max(self.calls.len()) >= MAX_COMMANDS
            || self.bytes >= MAX_BYTES
    }

    /// Runs the commands and writes their replies.
    pub(super) async fn run(&mut self, session: &mut Session, output: &mut Output) -> Rest<'a> {
        let is_planned = self.is_planned() && !self.plan.exceeds_transaction();
        let (mut calls, shapes) = (std::mem::take(&mut self.calls), std::mem::take(&mut self.shapes));
        let plan = self.plan.take();
        self.bytes = 0;
        if plan.queries.len() >= self.max_queries {
            self.max_queries = (self.max_queries * 2).min(MAX_QUERIES);
        }
        let begun = Instant::now();
        if let Some(last) = calls.last() {
            session.client.calls(last.spec, begun);
        }
        let first = output.end();
        let operation = operation(&calls);
        let done = match is_planned.then_some(plan) {
            Some(plan) => {
                Some(traced(operation, carry_out(session, operation, (plan, &shapes), output)).await)
            }
            None => None,
        };
        let done = match done {
            // A plan runs on one shard. The service sends each command to its own.
            None | Some(Err(Error::CrossSlot | Error::Moved { .. })) => {
                match Box::pin(evaluate::pipeline(session, &calls, output.protocol)).await {
                    Ok(replies) => {
                        let done = replies.len();
                        count(session, &calls, &replies, begun);
                        replies.write(output);
                        return if done < calls.len() {
                            Rest::Later(calls.split_off(done), done)
                        } else {
                            Rest::None
                        };
                    }
                    Err(error) => Err(error),
                }
            }
            Some(done) => done,
        };
        let starts = match done {
            Ok(starts) => starts,
            // By itself, a command may find room, be small enough, use only keys that are open to the user, or need no
            // key that others keep changing.
            Err(Error::OutOfMemory | Error::InvalidArgument(_) | Error::Forbidden | Error::Conflict(_))
                if calls.len() > 1 =>
            {
                return Rest::Rejected(calls);
            }
            Err(error) => {
                let failure = Failure::from(error);
                calls.iter().for_each(|_| output.fail(&failure));
                // All commands end as the first one does.
                vec![first; calls.len()]
            }
        };
        let errors = starts.iter().map(|at| output.error_code(*at));
        let ended: Vec<_> = calls.iter().map(|call| call.spec).zip(errors).collect();
        session.called(&ended, begun);
        Rest::None
    }
}

/// Counts the commands that have replies.
pub(super) fn count(session: &mut Session, calls: &[Call<'_>], replies: &Replies, begun: Instant) {
    // A script can write, and then return any error.
    session.pipeline.has_written |= replies.has_written;
    let errors = replies.iter().map(error_code);
    let ended: Vec<_> = calls.iter().map(|call| call.spec).zip(errors).collect();
    session.called(&ended, begun);
}

/// The position of each command's reply.
type Starts = Vec<usize>;

/// Runs a plan. If a part of it needs room as a whole and finds none, nothing takes effect.
async fn carry_out(
    session: &Session,
    operation: &'static str,
    (mut plan, shapes): (Plan, &[Shape]),
    output: &mut Output,
) -> Result<Starts, Error> {
    let kv = session.shared.gate.kv()?;
    let mut results = if plan.commands.is_empty() {
        let query = match plan.queries.pop() {
            Some(only) if plan.queries.is_empty() => only,
            last => {
                plan.queries.extend(last);
                Query::Many(plan.queries)
            }
        };
        let (principal, is_use) = (session.principal(), session.uses_keys());
        let read = kv.ask(&principal, operation, &query, session.consistency, is_use).await?;
        let answers = match read.answer {
            Answer::Many(answers) => answers,
            answer => vec![answer],
        };
        Results::new(answers, Vec::new(), read.now)
    } else {
        // Boxed, so that a read does not move the far larger future of a write.
        Box::pin(write(kv, session, plan, operation)).await?
    };
    let render = |shape: &Shape| {
        let start = output.end();
        shape.render(&mut results, output);
        start
    };
    Ok(shapes.iter().map(render).collect())
}

/// Runs the commands of a plan, with the queries in between. Commands that need not run all at once run in as many
/// transactions as they fill.
async fn write(kv: &Kv, session: &Session, plan: Plan, operation: &'static str) -> Result<Results, Error> {
    let mode = if plan.is_unit { Mode::Multi } else { Mode::Each };
    if plan.commands.iter().any(|command| command.size() > MAX_TRANSACTION_BYTES) {
        // Before the first transaction, so that the other commands can still run by themselves.
        return Err(Error::InvalidArgument(TransactionTooLarge.to_string()));
    }
    // A leader that lacks memory rejects a transaction as a whole, though its deletes could run alone.
    let may_split = plan.is_unit || !plan.commands.iter().all(Command::stores_value);
    let (mut commands, mut start) = (plan.commands, 0);
    let mut reads = plan.before.into_iter().zip(plan.queries).peekable();
    let (mut answers, mut outcomes) = (Vec::new(), Vec::new());
    loop {
        let rest = commands.split_off(if plan.is_unit { commands.len() } else { fitting(&commands) });
        let end = start + commands.len();
        let mut reads_here = Vec::new();
        while let Some((before, query)) = reads.next_if(|(before, _)| *before < end || rest.is_empty()) {
            reads_here.push((before - start, query));
        }
        let transaction = Transaction { mode, principal: session.principal(), checks: Vec::new(), commands };
        let reply = kv.perform(operation, transaction, reads_here).await;
        // After an error of a later transaction, the first ones have run.
        let reply = reply.map_err(|error| if start > 0 { Error::UnknownOutcome } else { error })?;
        answers.extend(reply.answers);
        outcomes.extend(reply.outcomes);
        if rest.is_empty() {
            let is_refused = may_split && outcomes.iter().all(|outcome| *outcome == Outcome::OutOfMemory);
            let results = Results::new(answers, outcomes, reply.now);
            return if is_refused { Err(Error::OutOfMemory) } else { Ok(results) };
        }
        (commands, start) = (rest, end);
    }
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
