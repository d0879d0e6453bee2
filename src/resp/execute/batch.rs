//! Runs commands on keys together.
//!
//! ```text
//! requests --> plan --+-- only queries ------> one read of the store
//!                     +-- commands ----------> one transaction, with the queries in between
//!                     `-- values needed -----> one edit of all keys
//! ```
//!
//! If the store refuses a batch as a whole, it runs in smaller parts, until each command has its own reply.

use std::future::Future;

use futures_util::future::Either;
use tokio::time::Instant;

use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS, MAX_VALUE_BYTES};
use crate::model::{Answer, Command, Level, Mode, Outcome, Query, Transaction, TransactionTooLarge};
use crate::resp::data::{Failure, Plan, Results, Shape};
use crate::resp::session::Session;
use crate::resp::table::{Run, Spec};
use crate::resp::wire::{Output, Request};
use crate::service::{Draft, Edit, Edited, Error, Kv, failure};
use crate::telemetry::trace::{self, Parent};

/// Commands, of the client or of the store, that fill a batch.
const MAX_COMMANDS: usize = 4_096;

/// Bytes of keys and values that fill a batch.
const MAX_BYTES: usize = 4 << 20;

/// Queries that fill the first batch of a pipeline, so that few large values are in memory at a time. Each further
/// batch takes twice as many, up to [`MAX_QUERIES`].
const FIRST_QUERIES: usize = 128;

/// Queries that fill any batch.
const MAX_QUERIES: usize = 4_096;

/// Attempts of a pipeline as one edit. Then its commands run in parts, and a hot key delays only its own edits.
const PIPELINE_ATTEMPTS: usize = 2;

/// A command, and the shape of its reply. `None`: the command has to look at values first.
pub(super) struct Step<'a> {
    pub(super) spec: &'static Spec,
    pub(super) request: Request<'a>,
    shape: Option<Shape>,
}

/// Commands that wait to run.
pub(super) struct Batch<'a> {
    plan: Plan,
    bytes: usize,
    steps: Vec<Step<'a>>,
    needs_edit: bool,
    /// Queries that fill the batch.
    max_queries: usize,
}

impl<'a> Batch<'a> {
    pub(super) fn new(session: &Session) -> Batch<'a> {
        Batch {
            plan: session
                .shared
                .gate
                .kv()
                .map_or_else(|_| Plan::new(MAX_VALUE_BYTES, Level::FIRST), Plan::of),
            bytes: 0,
            steps: Vec::new(),
            needs_edit: false,
            max_queries: FIRST_QUERIES,
        }
    }

    /// Adds a command. A failure leaves the batch as it was.
    pub(super) fn add(&mut self, spec: &'static Spec, request: Request<'a>) -> Result<(), Failure> {
        let commands = self.plan.commands.len();
        let shape = match spec.run {
            Run::Direct(direct) | Run::Either(direct, _) => direct(&request, &mut self.plan)?,
            Run::Edit(_) | Run::Control(_) => None,
        };
        self.needs_edit |= shape.is_none();
        let new = self.plan.commands.get(commands..).unwrap_or_default();
        self.bytes += new.iter().map(Command::size).sum::<usize>();
        self.steps.push(Step { spec, request, shape });
        Ok(())
    }

    /// Makes room for as many commands, or for a first batch of them.
    pub(super) fn reserve(&mut self, commands: usize) {
        let commands = commands.min(FIRST_QUERIES);
        self.steps.reserve(commands);
        self.plan.queries.reserve(commands);
        self.plan.before.reserve(commands);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    pub(super) fn is_full(&self) -> bool {
        self.plan.queries.len() >= self.max_queries
            || self.plan.commands.len().max(self.steps.len()) >= MAX_COMMANDS
            || self.bytes >= MAX_BYTES
    }

    /// Runs the commands and writes their replies. Returns the commands, without effect or reply, if they have to run
    /// in smaller parts.
    pub(super) async fn run(&mut self, session: &Session, output: &mut Output) -> Vec<Step<'a>> {
        let steps = std::mem::take(&mut self.steps);
        let plan = self.plan.take();
        let needs_edit = std::mem::take(&mut self.needs_edit);
        self.bytes = 0;
        if plan.queries.len() >= self.max_queries {
            self.max_queries = (self.max_queries * 2).min(MAX_QUERIES);
        }
        let begun = Instant::now();
        if let Some(last) = steps.last() {
            session.client.calls(last.spec, begun);
        }
        let first = output.end();
        let done = match session.shared.gate.kv() {
            Err(error) => Err(error),
            Ok(kv) if needs_edit => {
                traced(operation(&steps), Box::pin(edit(kv, session, &steps, output))).await
            }
            Ok(kv) => traced(operation(&steps), carry_out(kv, session, (plan, &steps), output)).await,
        };
        let starts =
            match done {
                Ok(starts) => starts,
                // By itself, a command may find room, be small enough, use only keys that are open to the user, or need no
                // key that others keep changing.
                Err(
                    Error::OutOfMemory | Error::InvalidArgument(_) | Error::Forbidden | Error::Conflict(_),
                ) if steps.len() > 1 => return steps,
                Err(error) => {
                    let failure = Failure::from(error);
                    steps.iter().for_each(|_| output.error(failure.text()));
                    // All commands end as the first one does.
                    vec![first; steps.len()]
                }
            };
        let errors = starts.iter().map(|at| output.error_code(*at));
        let ended: Vec<_> = steps.iter().map(|step| step.spec).zip(errors).collect();
        session.shared.figures.called(&ended, begun);
        Vec::new()
    }
}

/// The position of each command's reply.
type Starts = Vec<usize>;

/// The name of the commands in the slow log.
fn operation(steps: &[Step<'_>]) -> &'static str {
    match steps {
        [step] => step.spec.name,
        _ => "pipeline",
    }
}

/// Runs a plan. If a part of it needs room as a whole and finds none, nothing takes effect.
async fn carry_out(
    kv: &Kv,
    session: &Session,
    (mut plan, steps): (Plan, &[Step<'_>]),
    output: &mut Output,
) -> Result<Starts, Error> {
    let mut results = if plan.commands.is_empty() {
        let query = match plan.queries.pop() {
            Some(only) if plan.queries.is_empty() => only,
            last => {
                plan.queries.extend(last);
                Query::Many(plan.queries)
            }
        };
        let (principal, is_use) = (session.principal(), session.uses_keys());
        let read = kv.ask(&principal, operation(steps), &query, session.consistency, is_use).await?;
        let answers = match read.answer {
            Answer::Many(answers) => answers,
            answer => vec![answer],
        };
        Results::new(answers, Vec::new(), read.now)
    } else {
        // Boxed, so that a read does not move the far larger future of a write.
        Box::pin(write(kv, session, plan, operation(steps))).await?
    };
    let render = |shape: Shape| {
        let start = output.end();
        shape.render(&mut results, output);
        start
    };
    let mut starts = Vec::with_capacity(steps.len());
    starts.extend(steps.iter().filter_map(|step| step.shape).map(render));
    Ok(starts)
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

async fn edit(kv: &Kv, session: &Session, steps: &[Step<'_>], output: &mut Output) -> Result<Starts, Error> {
    let attempts = (steps.len() > 1).then_some(PIPELINE_ATTEMPTS);
    let edit = Edit { operation: operation(steps), watched: &[], attempts };
    let steps: Vec<_> = steps.iter().map(|step| (step.spec, step.request)).collect();
    let edited = edit_all(kv, session, edit, &steps, output.protocol).await?;
    let Edited::Done(replies) = edited else { return Ok(Vec::new()) };
    let append = |reply| {
        let start = output.end();
        output.append(reply);
        start
    };
    Ok(replies.into_iter().map(append).collect())
}

/// Runs commands that look at values, all in one edit. Returns the reply of each.
pub(super) async fn edit_all(
    kv: &Kv,
    session: &Session,
    edit: Edit<'_>,
    steps: &[(&'static Spec, Request<'_>)],
    protocol: crate::resp::wire::Protocol,
) -> Result<Edited<Vec<Output>>, Error> {
    let task = |draft: &mut Draft| -> Vec<Output> {
        steps
            .iter()
            .map_while(|(spec, request)| {
                let mut output = Output::new(protocol);
                if let Err(failure) = on_draft(spec, request, draft, &mut output) {
                    output.clear(0);
                    output.error(failure.text());
                }
                (!draft.is_overspent()).then_some(output)
            })
            .collect()
    };
    kv.edit(&session.principal(), edit, task).await
}

/// Runs a command on a draft.
fn on_draft(
    spec: &Spec,
    request: &Request<'_>,
    draft: &mut Draft,
    output: &mut Output,
) -> Result<(), Failure> {
    let (direct, edit) = match spec.run {
        Run::Direct(direct) => (Some(direct), None),
        Run::Edit(edit) => (None, Some(edit)),
        Run::Either(direct, edit) => (Some(direct), Some(edit)),
        Run::Control(_) => (None, None),
    };
    let mut plan = Plan::new(draft.max_value_bytes(), Level::LATEST);
    let shape = direct.map_or(Ok(None), |direct| direct(request, &mut plan))?;
    let Some(shape) = shape else {
        return edit.map_or(Ok(()), |edit| edit(request, draft, output));
    };
    let (mut answers, mut outcomes) = (Vec::new(), Vec::new());
    let mut queries = plan.before.into_iter().zip(plan.queries).peekable();
    for (n, command) in plan.commands.iter().enumerate() {
        while let Some((_, query)) = queries.next_if(|(before, _)| *before <= n) {
            answers.push(draft.answer(&query));
        }
        outcomes.push(draft.carry_out(command));
    }
    answers.extend(queries.map(|(_, query)| draft.answer(&query)));
    shape.render(&mut Results::new(answers, outcomes, draft.now()), output);
    Ok(())
}

/// Traces the work for a client, if the sampler picks it. Redis clients cannot ask for a trace.
pub(super) fn traced<T>(
    name: &'static str,
    work: impl Future<Output = Result<T, Error>>,
) -> impl Future<Output = Result<T, Error>> {
    let Some(mut span) = trace::request(name, Parent::default) else { return Either::Left(work) };
    Either::Right(Box::pin(async move {
        let done = span.cover(work).await;
        if let Some(code) = done.as_ref().err().and_then(failure) {
            span.fail(code.name());
        }
        done
    }))
}
