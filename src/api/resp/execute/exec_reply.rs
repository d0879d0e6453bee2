//! The replies to transactions that have joined a batch, and the errors of EXEC.

use std::sync::LazyLock;

use tokio::time::Instant;

use crate::api::resp::session::Session;
use crate::engine::commands::{Call, Failure, Output, Replies, Spec, Transactions, error_code, named};
use crate::service::Code;

static MULTI: LazyLock<&Spec> = LazyLock::new(|| named(b"multi").expect("the table has MULTI"));
pub(super) static EXEC: LazyLock<&Spec> = LazyLock::new(|| named(b"exec").expect("the table has EXEC"));

/// Writes and counts the replies to a batch with transactions, as if each command had been queued. The batch has `begun`
/// then. Returns the number of commands that are done.
pub(super) fn write(
    session: &mut Session,
    (calls, transactions): (&[Call<'_>], &Transactions),
    result: Result<Replies, Failure>,
    begun: Instant,
    output: &mut Output,
) -> usize {
    let (mut ended, mut failed, mut done) = (Vec::with_capacity(3 * calls.len()), Vec::new(), 0);
    for unit in transactions.units(calls.len()) {
        let replies = match &result {
            Ok(replies) if unit.range.start >= replies.len() => break,
            Ok(replies) => replies.abortion(&unit).map_or(Ok(replies), Err),
            Err(failure) => Err(failure.clone()),
        };
        let specs = calls.iter().map(|call| call.spec).take(unit.range.end).skip(unit.range.start);
        if unit.is_atomic {
            ended.push((*MULTI, None));
            output.simple("OK");
            unit.range.clone().for_each(|_| output.simple("QUEUED"));
        }
        match replies {
            Ok(replies) => {
                let error = |n| error_code(replies.bytes.get(replies.range(n))?);
                ended.extend(specs.zip(unit.range.clone().map(error)));
                if unit.is_atomic {
                    ended.push((*EXEC, None));
                    output.array(unit.range.len());
                }
                replies.write_unit(&unit, output);
            }
            Err(failure) => {
                let (spec, failure) = match calls.get(unit.range.start).filter(|_| !unit.is_atomic) {
                    Some(call) => (call.spec, out_of_memory(session, failure)),
                    None => (*EXEC, rejection(session, failure)),
                };
                output.fail(&failure);
                failed.push((spec, failure));
            }
        }
        done = unit.range.end;
    }
    ended.extend(failed.iter().map(|(spec, failure)| (*spec, Some(failure.word()))));
    session.called(&ended, begun);
    output.tail = result.ok().and_then(|replies| replies.tail).map(|tail| *tail);
    done
}

/// The reply to an EXEC that has failed. For a full store, clients know the reply of an aborted transaction.
pub(super) fn rejection(session: &Session, failure: Failure) -> Failure {
    match failure.code {
        _ if failure == Failure::CONTAINER_FULL => discarded(&failure),
        Code::OutOfMemory => discarded(&out_of_memory(session, failure)),
        _ => failure,
    }
}

/// The reply to an EXEC that is discarded for this reason.
pub(super) fn discarded(failure: &Failure) -> Failure {
    let reason = failure.text();
    let reason = reason.strip_prefix("ERR ").unwrap_or(reason);
    Failure::new(format!("EXECABORT Transaction discarded because of: {reason}"))
}

/// The reply to a write that has failed. If that has found no memory in this node's container, it names the container.
pub(super) fn out_of_memory(session: &Session, failure: Failure) -> Failure {
    let is_container_full = || session.shared.gate.kv().is_ok_and(|kv| kv.is_container_full());
    if failure.code == Code::OutOfMemory && is_container_full() { Failure::CONTAINER_FULL } else { failure }
}
