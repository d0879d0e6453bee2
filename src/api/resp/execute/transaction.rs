//! MULTI, EXEC, DISCARD and WATCH.
//!
//! The commands of a transaction wait in the connection until EXEC. Then the commands on keys run in one entry of the
//! log, if the watched keys still have the versions that WATCH saw, and no missing one has come and gone. Commands
//! on the connection or the node change no key: `queued` runs each of them before or after that entry.
//!
//! A transaction of commands on keys that arrives [whole] needs no queue. It joins the batch of its pipeline.

use std::sync::atomic::Ordering::Relaxed;

use tokio::time::Instant;

use super::evaluate;
use super::exec_reply::{discarded, rejection};
use super::queued::Queued;
use crate::api::resp::control;
use crate::api::resp::session::{Queue, Session, Watched, note};
use crate::api::resp::wire::WORD_BYTES;
use crate::engine::commands::{Call, Control, Failure, Output, Request, Spec, Status, Terms};
use crate::model::Key;
use crate::model::limits::{MAX_RESULT_BYTES, MAX_TRANSACTION_COMMANDS, MAX_VALUE_BYTES};
use crate::platform::boxed::boxed;
use crate::service::{Executed, Fault};

/// Most memory of the commands that wait for EXEC, beside the bytes of their words. It bounds their number.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// The memory of a queued word beside its bytes.
const QUEUED_WORD_BYTES: usize = 32;

/// The memory of a watched key beside its bytes, with its entry in the table of removals.
const WATCHED_BYTES: usize = 160;

/// The most words and bytes of a transaction that joins a batch. A larger one may need more time than a batch has.
const MAX_JOINED_WORDS: usize = 4_096;
const MAX_JOINED_BYTES: usize = 512 << 10;

const ABORTED: Failure = Failure::of("EXECABORT Transaction discarded because of previous errors.");

/// Whether a command runs at once inside a transaction.
pub(super) fn is_immediate(spec: &Spec) -> bool {
    use Control::{Discard, Exec, Multi, Quit, Reset, Watch};
    matches!(spec.control, Some(Exec | Discard | Multi | Watch | Quit | Reset))
}

/// The memory of the queued commands, the watched keys and the subscriptions.
pub(crate) fn session_bytes(session: &Session) -> usize {
    let watched = session.watched.name_bytes + session.watched.versions.len() * WATCHED_BYTES;
    let listening = session.listening.as_ref().map_or(0, |own| own.listener.bytes());
    watched + listening + session.queue.as_ref().map_or(0, |queue| queue.bytes)
}

/// Takes the commands up to EXEC out of `requests`, if they can join a batch. `find` returns the command of a request,
/// if that is EXEC or could join a batch by itself.
pub(super) fn whole<'a>(
    session: &mut Session,
    multi: &Call<'_>,
    requests: &mut (impl Iterator<Item = Request<'a>> + Clone),
    find: impl Fn(&mut Session, Request<'a>) -> Option<Call<'a>>,
) -> Option<Vec<Call<'a>>> {
    let Watched { versions, is_broken, has_changed, .. } = &session.watched;
    let is_watching = !versions.is_empty() || *is_broken || *has_changed;
    // With this threshold, the slow log has to show MULTI too.
    let logs_all = session.shared.gate.kv().is_ok_and(|kv| kv.settings.slow_micros() == 0);
    if is_watching || logs_all || session.tracking().is_some() || !control::is_authorized(session, multi) {
        return None;
    }
    let (mut ahead, mut calls, mut words, mut bytes) = (requests.clone(), Vec::new(), 0, 0);
    loop {
        let call = find(session, ahead.next()?).filter(|call| control::is_authorized(session, call))?;
        if call.spec.control == Some(Control::Exec) {
            break;
        }
        words += call.request.len();
        bytes += call.size();
        if words > MAX_JOINED_WORDS || bytes > MAX_JOINED_BYTES {
            return None;
        }
        calls.push(call);
    }
    calls.first()?;
    *requests = ahead;
    Some(calls)
}

/// Adds a command to the transaction.
pub(super) fn enqueue(
    session: &mut Session,
    spec: &'static Spec,
    request: &Request<'_>,
    output: &mut Output,
) {
    let Some(queue) = &mut session.queue else { return };
    let word_bytes = request.words(0).map(<[u8]>::len).sum::<usize>();
    let bytes = queue.bytes + word_bytes + WORD_BYTES + request.len() * QUEUED_WORD_BYTES;
    if bytes as u64 > MAX_VALUE_BYTES {
        let spare_bytes = session.shared.gate.kv().map_or(u64::MAX, |kv| kv.spare_bytes());
        if let Err(failure) = check_size(bytes, queue.word_bytes() + word_bytes, spare_bytes) {
            queue.is_broken = true;
            return output.fail(&failure);
        }
    }
    queue.bytes = bytes;
    queue.push(spec, request);
    note(&session.client.queued, queue.specs.len());
    output.simple("QUEUED");
}

/// Checks a queue of `bytes`, of which its words take `word_bytes`. It is copied when it grows.
fn check_size(bytes: usize, word_bytes: usize, spare_bytes: u64) -> Result<(), Failure> {
    let limit = if word_bytes > MAX_RESULT_BYTES {
        format!("its arguments may have at most {MAX_RESULT_BYTES} bytes")
    } else if bytes - word_bytes > MAX_QUEUED_BYTES {
        format!(
            "its queue has {MAX_QUEUED_BYTES} bytes, of which a command takes {WORD_BYTES} and each word {QUEUED_WORD_BYTES}"
        )
    } else if bytes as u64 > spare_bytes {
        return Err(Fault::NoSpareMemory.into());
    } else {
        return Ok(());
    };
    Err(Failure::new(format!("ERR the transaction is too large: {limit}")))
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
    discarded(failure)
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
    note_versions(session, request).await?;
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
    let kv = session.shared.gate.kv()?;
    let sightings = boxed(kv.keys.watch(&session.caller(), &keys)).await?;
    session.watched.swaps.entry(request.database).or_insert(kv.last_swap(request.database));
    for (key, seen) in keys.into_iter().zip(sightings) {
        let version = seen.version;
        session.watched.can_return |= kv.shards.can_swap_elsewhere(key.database());
        let first = session.watched.versions.entry(key).or_insert_with_key(|key| {
            session.watched.name_bytes += key.as_bytes().len();
            seen
        });
        session.watched.has_changed |= first.version != version;
    }
    session.client.watched_keys.store(session.watched.versions.len(), Relaxed);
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
    if watched.has_changed || watched.is_swapped(session.shared.gate.kv()?) {
        output.null_array();
        return Ok(());
    }
    let (specs, requests) = queue.into_parts();
    let calls = specs.into_iter().zip(requests.iter()).map(|(spec, request)| Call { spec, request });
    let mut calls: Vec<_> = calls.collect();
    session.pipeline.is_in_exec = true;
    let result = boxed(run(session, &mut calls, &watched, output)).await;
    session.pipeline.is_in_exec = false;
    result
}

async fn run(
    session: &mut Session,
    calls: &mut [Call<'_>],
    watched: &Watched,
    output: &mut Output,
) -> Result<(), Failure> {
    let queued = Queued::begin(session, calls, output.protocol, !watched.versions.is_empty()).await;
    if session.is_closing {
        // The commands on keys would run without their database or their login.
        return Err(ABORTED);
    }
    let begun = Instant::now();
    let mut terms = Terms {
        is_atomic: true,
        watched: watched.expected(),
        absences: watched.absences(),
        ..queued.terms.clone()
    };
    let executed = evaluate::execute(session, &queued.on_keys, &mut terms, begun).await;
    let result = match executed.map(Executed::into_replies) {
        Ok(replies) if replies.saw_change => {
            queued.undo(session).await;
            output.null_array();
            return Ok(());
        }
        Ok(replies) if replies.status != Status::Aborted => Ok(replies),
        Ok(replies) => Err(replies.failure().unwrap_or(Failure::INTERNAL)),
        Err(error) => Err(error.into()),
    };
    match result {
        Err(failure) if queued.can_undo => {
            queued.undo(session).await;
            calls.iter().for_each(|call| session.note_failure(call.spec, &failure));
            Err(rejection(session, failure))
        }
        result => {
            control::show(session, calls);
            queued.finish(session, result, begun, output).await;
            Ok(())
        }
    }
}
