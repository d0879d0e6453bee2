//! MULTI, EXEC, DISCARD and WATCH.
//!
//! The commands of a transaction wait in the connection until EXEC. Then the commands on keys run in one entry of the
//! log, if the watched keys still have the versions that WATCH saw. Commands on the connection or the node change no
//! key. They run afterwards, and their replies keep their places.

use tokio::time::Instant;

use super::batch::{count, new_plan};
use super::evaluate::{self, traced};
use crate::commands::{
    Call, Control, Failure, Output, Plan, Protocol, Replies, Request, Results, Shape, Spec, Status, Terms,
};
use crate::model::limits::{MAX_MULTI_COMMANDS, MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use crate::model::{
    Answer, Check, Command, Condition, Key, Level, Mode, Outcome, Query, Transaction, Version,
};
use crate::resp::control;
use crate::resp::session::{Queue, Session, note};
use crate::resp::wire::WORD_BYTES;
use crate::service::{Code, Consistency, Error};

/// Most memory of the commands that wait for EXEC: the largest transaction with the most commands, of a few words each.
const MAX_QUEUED_BYTES: usize = 4 * MAX_TRANSACTION_BYTES;

/// The memory of a queued word beside its bytes.
const QUEUED_WORD_BYTES: usize = 32;

/// Bytes of replies to commands that are not on keys, after which a transaction runs no more of those.
const MAX_CONTROL_REPLY_BYTES: usize = 32 << 20;

const ABORTED: Failure = Failure::of("EXECABORT Transaction discarded because of previous errors.");

/// The keys of WATCH with their versions.
type Versions = Vec<(Key, Version)>;

/// Whether a command runs at once inside a transaction.
pub(super) fn is_immediate(spec: &Spec) -> bool {
    use Control::{Discard, Exec, Multi, Quit, Reset, Watch};
    matches!(spec.control, Some(Exec | Discard | Multi | Watch | Quit | Reset))
}

/// The memory of the queued commands, the watched keys and the subscriptions.
pub(crate) fn session_bytes(session: &Session) -> usize {
    let watched: usize = session.watched.versions.keys().map(|key| key.as_bytes().len() + WORD_BYTES).sum();
    let listening = session.listening.as_ref().map_or(0, |own| own.listener.bytes());
    watched + listening + session.queue.as_ref().map_or(0, |queue| queue.bytes)
}

/// Adds a command to the transaction.
pub(super) fn enqueue(
    session: &mut Session,
    spec: &'static Spec,
    request: &Request<'_>,
    output: &mut Output,
) {
    let Some(queue) = &mut session.queue else { return };
    let bytes = WORD_BYTES + request.words(0).map(|word| word.len() + QUEUED_WORD_BYTES).sum::<usize>();
    if queue.specs.len() >= MAX_MULTI_COMMANDS || queue.bytes + bytes > MAX_QUEUED_BYTES {
        queue.is_broken = true;
        return output.error(&format!(
            "ERR the transaction is too large: it may have {MAX_MULTI_COMMANDS} commands and write {MAX_TRANSACTION_BYTES} bytes"
        ));
    }
    queue.bytes += bytes;
    queue.push(spec, request);
    note(&session.client.queued, queue.specs.len());
    output.simple("QUEUED");
}

/// MULTI.
pub(super) fn begin(session: &mut Session, output: &mut Output) -> Result<(), Failure> {
    if session.queue.is_some() {
        return Err(Failure::of("ERR MULTI calls can not be nested"));
    }
    session.queue = Some(Queue::default());
    if let Some(tracking) = session.tracking_mut() {
        // If the transaction were discarded, an opt-out would leave a later read untracked.
        tracking.caching.take_if(|is_cached| !*is_cached);
    }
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
    let copy = |word: &[u8]| Key::new(word.to_vec()).map(|key| key.in_database(request.database));
    let keys = request.words(1).map(copy).collect::<Result<Vec<_>, _>>()?;
    let query = Query::Many(keys.iter().cloned().map(Query::Describe).collect());
    let kv = session.shared.gate.kv()?;
    let read = kv.ask(&session.principal(), "watch", &query, Consistency::Linearizable, false).await?;
    let Answer::Many(answers) = read.answer else { return Err(Error::Internal.into()) };
    for (key, answer) in keys.into_iter().zip(answers) {
        let Answer::Item(item) = answer else { return Err(Error::Internal.into()) };
        let version = item.map_or(Version::ABSENT, |item| item.version);
        session.watched.has_absent |= version == Version::ABSENT;
        session.watched.has_changed |= *session.watched.versions.entry(key).or_insert(version) != version;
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
    if watched.has_changed {
        output.null_array();
        return Ok(());
    }
    let (specs, requests) = queue.into_parts();
    let (mut calls, mut database) = (Vec::with_capacity(specs.len()), session.database);
    for (spec, request) in specs.into_iter().zip(requests.iter()) {
        if spec.control == Some(Control::Select) {
            database = Box::pin(control::selected(session, &request)).await.unwrap_or(database);
        }
        calls.push(Call { spec, request: request.in_database(database) });
    }
    let on_keys: Vec<_> = calls.iter().copied().filter(|call| call.spec.control.is_none()).collect();

    if let Ok(kv) = session.shared.gate.kv() {
        kv.check_slots(
            on_keys.iter().flat_map(Call::key_names).chain(watched.versions.keys().map(Key::as_bytes)),
        )?;
    }
    session.track(&on_keys);
    let begun = Instant::now();
    let replies =
        match carry_out(session, watched.versions.into_iter().collect(), &on_keys, output.protocol).await {
            Ok(replies) if replies.saw_change => {
                output.null_array();
                return Ok(());
            }
            Ok(replies) if replies.status != Status::Aborted => replies,
            Ok(replies) => return Err(rejection(session, replies.failure().unwrap_or(Failure::INTERNAL))),
            Err(error) => return Err(rejection(session, error.into())),
        };
    count(session, &on_keys, &replies, begun);
    output.array(calls.len());
    if on_keys.len() == calls.len() {
        replies.write(output);
    } else {
        Box::pin(interleave(session, &calls, &replies, output)).await;
    }
    Ok(())
}

/// The reply to an EXEC that has failed. For a full store, clients know the reply of an aborted transaction.
fn rejection(session: &mut Session, failure: Failure) -> Failure {
    if failure.code == Code::OutOfMemory { abort(session, &Failure::OUT_OF_MEMORY) } else { failure }
}

/// Runs the commands that are not on keys, and writes their replies among those of the others.
async fn interleave(session: &mut Session, calls: &[Call<'_>], replies: &Replies, output: &mut Output) {
    let (mut on_keys, mut control_bytes) = (replies.iter(), 0);
    for call in calls {
        let Some(control) = call.spec.control else {
            on_keys.next().into_iter().for_each(|reply| output.encoded(replies.bytes.slice_ref(reply)));
            continue;
        };
        let (begun, before) = (Instant::now(), output.len());
        let done = run_queued(control, session, *call, (replies.bytes.len(), control_bytes), output).await;
        control_bytes += output.len().saturating_sub(before);
        session.shared.figures.called(&[(call.spec, done.as_ref().err().map(Failure::word))], begun);
        if let Err(failure) = done {
            output.fail(&failure);
        }
    }
}

/// Runs a queued command that is not on keys. The other replies hold `key_bytes` and `control_bytes`.
async fn run_queued(
    control: Control,
    session: &mut Session,
    Call { spec, request }: Call<'_>,
    (key_bytes, control_bytes): (usize, usize),
    output: &mut Output,
) -> Result<(), Failure> {
    // The user may have lost a role since the command was queued.
    control::admit(session, &Call { spec, request })?;
    if control_bytes > MAX_CONTROL_REPLY_BYTES {
        return Err(Failure::of("ERR the replies of the transaction are too large"));
    }
    session.shared.gate.kv()?.reserve_reply(key_bytes + control_bytes).await?;
    control::run(control, session, request, output).await
}

/// Runs commands on keys, all at once.
async fn carry_out(
    session: &mut Session,
    watched: Versions,
    calls: &[Call<'_>],
    protocol: Protocol,
) -> Result<Replies, Error> {
    let mut plan = new_plan(session);
    let planned = |call: &Call<'_>| call.spec.planner?(&call.request, &mut plan).transpose();
    let shapes: Option<Vec<Result<Shape, Failure>>> = calls.iter().map(planned).collect();
    // Only a round takes more commands than a transaction of the log.
    let fits = plan.commands.len() + watched.len() <= MAX_TRANSACTION_COMMANDS || plan.level < Level::TYPES;
    // A shard takes a clear only in a round.
    let clears_shard = plan.commands.contains(&Command::Clear) && session.shared.gate.kv()?.is_sharded();
    let Some(shapes) = shapes.filter(|_| fits && !clears_shard && session.origin_of_writes() == 0) else {
        drop(plan);
        let terms = Terms { is_atomic: true, watched, ..evaluate::terms(session, protocol) };
        return evaluate::execute(session, "exec", calls, terms).await;
    };
    let check = |(key, version)| Check { key, condition: Condition::Version(version) };
    let watched: Vec<Check> = watched.into_iter().map(check).collect();
    let Some(mut results) = traced("exec", commit_plan(session, &watched, plan)).await? else {
        return Ok(Replies { saw_change: true, ..Replies::default() });
    };
    let (mut output, mut ends) = (Output::bounded(protocol, usize::MAX), Vec::with_capacity(shapes.len()));
    for shape in shapes {
        match shape {
            Ok(shape) => shape.render(&mut results, &mut output),
            Err(failure) => output.fail(&failure),
        }
        ends.push(output.end() as u32);
    }
    Ok(Replies::new(output, ends))
}

/// Runs a plan if the watched keys have not changed.
async fn commit_plan(session: &Session, watched: &[Check], mut plan: Plan) -> Result<Option<Results>, Error> {
    let kv = session.shared.gate.kv()?;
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
