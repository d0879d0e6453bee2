//! MULTI, EXEC, DISCARD and WATCH.
//!
//! The commands of a transaction wait in the connection until EXEC. Then the commands on keys run in one entry of the
//! log, if the watched keys still have the versions that WATCH saw. Commands on the connection or the node change no
//! key. They run afterwards, and their replies keep their places.

use tokio::time::Instant;

use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use crate::model::{Answer, Check, Condition, Key, Mode, Outcome, Query, Transaction, Version};
use crate::resp::control;
use crate::resp::data::{Failure, Plan, Results, Shape};
use crate::resp::session::{Queue, Session, note};
use crate::resp::table::{Control, Run, Spec};
use crate::resp::wire::{Output, Request, WORD_BYTES};
use crate::service::{Consistency, Edit, Edited, Error, Kv};

use super::batch::{edit_all, traced};

/// Most commands that wait for EXEC.
const MAX_QUEUED: usize = 10_000;

/// Most bytes of their words: more than any transaction takes, so that the error comes at once.
const MAX_QUEUED_BYTES: usize = 2 * MAX_TRANSACTION_BYTES;

/// Bytes of replies to commands that are not on keys, after which a transaction runs no more of those.
const MAX_CONTROL_REPLY_BYTES: usize = 32 << 20;

const ABORTED: Failure = Failure::of("EXECABORT Transaction discarded because of previous errors.");

/// A command on keys with its request.
type Planned<'a> = (&'static Spec, Request<'a>);

/// Whether a command runs at once inside a transaction.
pub(super) fn is_immediate(spec: &Spec) -> bool {
    use Control::{Discard, Exec, Multi, Quit, Reset, Watch};
    matches!(spec.run, Run::Control(Exec | Discard | Multi | Watch | Quit | Reset))
}

/// The memory of the queued commands and the watched keys.
pub(crate) fn session_bytes(session: &Session) -> usize {
    let watched: usize = session.watched.versions.keys().map(|key| key.as_bytes().len() + WORD_BYTES).sum();
    watched + session.queue.as_ref().map_or(0, |queue| queue.bytes)
}

/// Adds a command to the transaction.
pub(super) fn enqueue(
    session: &mut Session,
    spec: &'static Spec,
    request: &Request<'_>,
    output: &mut Output,
) {
    let Some(queue) = &mut session.queue else { return };
    let bytes: usize = request.words(0).map(|word| word.len() + WORD_BYTES).sum();
    if queue.commands.len() >= MAX_QUEUED || queue.bytes + bytes > MAX_QUEUED_BYTES {
        queue.is_broken = true;
        return output.error("ERR the transaction is too large");
    }
    queue.bytes += bytes;
    queue.commands.push((spec, request.detached()));
    note(&session.client.queued, queue.commands.len());
    output.simple("QUEUED");
}

/// MULTI.
pub(super) fn begin(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    if session.queue.is_some() {
        return Err(Failure::of("ERR MULTI calls can not be nested"));
    }
    session.queue = Some(Queue::default());
    note(&session.client.queued, 0);
    output.simple("OK");
    Ok(())
}

/// Discards the transaction after an EXEC that failed by itself. Returns the error.
pub(super) fn abort(session: &mut Session, failure: &Failure) -> Failure {
    session.end_transaction();
    let reason = failure.text();
    let reason = reason.strip_prefix("ERR ").unwrap_or(reason);
    Failure::new(format!("EXECABORT Transaction discarded because of: {reason}"))
}

/// DISCARD.
pub(super) fn discard(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    if session.queue.is_none() {
        return Err(Failure::of("ERR DISCARD without MULTI"));
    }
    session.end_transaction();
    output.simple("OK");
    Ok(())
}

/// WATCH: notes the versions that the keys have now.
pub(super) async fn watch(
    session: &mut Session,
    request: &Request<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    if session.queue.is_some() {
        return Err(Failure::of("ERR WATCH inside MULTI is not allowed"));
    }
    note_versions(session, request).await.inspect_err(|_| session.watched.is_broken = true)?;
    output.simple("OK");
    Ok(())
}

async fn note_versions(session: &mut Session, request: &Request<'_>) -> Result<(), Failure> {
    if session.watched.versions.len() + request.len() - 1 > MAX_TRANSACTION_COMMANDS {
        return Err(Failure::of("ERR too many watched keys"));
    }
    // Copies, because a shared key would keep the whole buffer of the request.
    let keys = request.words(1).map(|word| Key::new(word.to_vec())).collect::<Result<Vec<_>, _>>()?;
    let query = Query::Many(keys.iter().cloned().map(Query::Describe).collect());
    let kv = session.shared.gate.kv()?;
    let read = kv.ask(&session.principal(), "watch", &query, Consistency::Linearizable, false).await?;
    let Answer::Many(answers) = read.answer else { return Err(Error::Internal.into()) };
    for (key, answer) in keys.into_iter().zip(answers) {
        let Answer::Item(item) = answer else { return Err(Error::Internal.into()) };
        session.watched.versions.entry(key).or_insert(item.map_or(Version::ABSENT, |item| item.version));
    }
    Ok(())
}

/// EXEC.
pub(super) async fn commit(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    if session.queue.is_none() {
        return Err(Failure::of("ERR EXEC without MULTI"));
    }
    let watched = std::mem::take(&mut session.watched);
    let Some(queue) = session.end_transaction() else { return Ok(()) };
    if queue.is_broken || watched.is_broken {
        return Err(ABORTED);
    }
    let check = |(key, version)| Check { key, condition: Condition::Version(version) };
    let watched: Vec<Check> = watched.versions.into_iter().map(check).collect();
    let requests: Vec<Planned<'_>> =
        queue.commands.iter().filter_map(|(spec, requests)| Some((*spec, requests.iter().next()?))).collect();
    let (on_keys, others): (Vec<_>, Vec<_>) =
        requests.iter().copied().partition(|(spec, _)| !matches!(spec.run, Run::Control(_)));
    let begun = Instant::now();
    let done = {
        let kv = session.shared.gate.kv()?;
        traced("exec", carry_out(kv, session, (&watched, &on_keys), output)).await
    };
    let replies = match done {
        Ok(Some(replies)) => replies,
        Ok(None) => {
            output.null_array();
            return Ok(());
        }
        // Nothing took effect, and clients know this reply.
        Err(Error::OutOfMemory) => return Err(abort(session, &Error::OutOfMemory.into())),
        Err(error) => return Err(error.into()),
    };
    count(session, &on_keys, &replies, begun);
    output.array(requests.len());
    if others.is_empty() {
        replies.into_iter().for_each(|reply| output.append(reply));
        return Ok(());
    }
    let key_bytes: usize = replies.iter().map(Output::len).sum();
    let mut control_bytes = 0;
    let mut replies = replies.into_iter();
    for (spec, request) in requests {
        match spec.run {
            Run::Control(control) => {
                let begun = Instant::now();
                let before = output.len();
                let held = (key_bytes, control_bytes);
                let done = Box::pin(run_queued(control, session, (spec, request), held, output)).await;
                control_bytes += output.len().saturating_sub(before);
                let error = done.as_ref().err().map(Failure::word);
                session.shared.figures.called(&[(spec, error)], begun);
                if let Err(failure) = done {
                    output.error(failure.text());
                }
            }
            _ => replies.next().into_iter().for_each(|reply| output.append(reply)),
        }
    }
    Ok(())
}

/// Runs a queued command that is not on keys. The other replies hold `key_bytes` and `control_bytes`.
async fn run_queued(
    control: Control,
    session: &mut Session,
    (spec, request): Planned<'_>,
    (key_bytes, control_bytes): (usize, usize),
    output: &mut Output,
) -> Result<(), Failure> {
    // The user may have lost a role since the command was queued.
    control::admit(session, spec)?;
    if control_bytes > MAX_CONTROL_REPLY_BYTES {
        return Err(Failure::of("ERR the replies of the transaction are too large"));
    }
    session.shared.gate.kv()?.reserve_reply(key_bytes + control_bytes).await?;
    control::run(control, session, request, output).await
}

/// Counts the commands of a transaction, as if the client had sent them alone.
fn count(session: &Session, steps: &[Planned<'_>], replies: &[Output], begun: Instant) {
    let errors = replies.iter().map(|reply| reply.error_code(0));
    let ended: Vec<_> = steps.iter().map(|(spec, _)| *spec).zip(errors).collect();
    session.shared.figures.called(&ended, begun);
}

/// Runs commands on keys, all at once. Returns their replies; `None` if a watched key has changed.
async fn carry_out(
    kv: &Kv,
    session: &Session,
    (watched, steps): (&[Check], &[Planned<'_>]),
    output: &Output,
) -> Result<Option<Vec<Output>>, Error> {
    let mut plan = Plan::of(kv);
    let mut shapes: Vec<Result<Shape, Failure>> = Vec::with_capacity(steps.len());
    for (spec, request) in steps {
        let planned = match spec.run {
            Run::Direct(direct) | Run::Either(direct, _) => direct(request, &mut plan),
            Run::Edit(_) | Run::Control(_) => Ok(None),
        };
        match planned.transpose() {
            Some(shape) => shapes.push(shape),
            None => {
                let edit = Edit { operation: "exec", watched, attempts: None };
                let edited = edit_all(kv, session, edit, steps, output.protocol).await?;
                return Ok(match edited {
                    Edited::Done(replies) => Some(replies),
                    Edited::Changed => None,
                });
            }
        }
    }
    let Some(mut results) = commit_plan(kv, session, watched, plan).await? else { return Ok(None) };
    let replies = shapes.into_iter().map(|shape| {
        let mut reply = Output::new(output.protocol);
        match shape {
            Ok(shape) => shape.render(&mut results, &mut reply),
            Err(failure) => reply.error(failure.text()),
        }
        reply
    });
    Ok(Some(replies.collect()))
}

/// Runs a plan if the watched keys have not changed.
async fn commit_plan(
    kv: &Kv,
    session: &Session,
    watched: &[Check],
    mut plan: Plan,
) -> Result<Option<Results>, Error> {
    if plan.commands.is_empty() {
        let asked = plan.queries.len();
        plan.queries.extend(watched.iter().map(|check| Query::Describe(check.key.clone())));
        if plan.queries.is_empty() {
            return Ok(Some(Results::new(Vec::new(), Vec::new(), Default::default())));
        }
        let query = Query::Many(plan.queries);
        let (principal, is_use) = (session.principal(), session.uses_keys());
        let read = kv.ask(&principal, "exec", &query, session.consistency, is_use).await?;
        let Answer::Many(mut answers) = read.answer else { return Err(Error::Internal) };
        let versions = answers.split_off(asked);
        let is_unchanged = watched.iter().zip(versions).all(|(check, answer)| {
            let Answer::Item(item) = answer else { return false };
            check.condition == Condition::Version(item.map_or(Version::ABSENT, |item| item.version))
        });
        return Ok(is_unchanged.then(|| Results::new(answers, Vec::new(), read.now)));
    }
    let transaction = Transaction {
        mode: Mode::Multi,
        principal: session.principal(),
        checks: watched.to_vec(),
        commands: plan.commands,
    };
    let reads = plan.before.into_iter().zip(plan.queries).collect();
    let reply = kv.perform("exec", transaction, reads).await?;
    if reply.failed_check.is_some() {
        return Ok(None);
    }
    if reply.outcomes.iter().all(|outcome| *outcome == Outcome::OutOfMemory) {
        return Err(Error::OutOfMemory);
    }
    Ok(Some(Results::new(reply.answers, reply.outcomes, reply.now)))
}
