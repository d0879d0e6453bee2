//! The commands that cannot run in the session of one HTTP request.

use crate::commands::{Call, Control, Failure};
use crate::resp::session::Session;

/// Rejects a command that blocks or changes a connection.
pub(super) fn check<'a>(session: &Session, call: Call<'a>) -> Result<Call<'a>, Failure> {
    use Control::{ClientSetinfo, Discard, Exec, Multi, Select, Subscribe, Unwatch, Watch};
    let reason = match call.spec.control {
        None if session.queue.is_none() && call.spec.may_block(&call.request) => {
            "it blocks; use its non-blocking form, or a Redis client"
        }
        // Upstash's clients offer it, and no later command depends on it.
        Some(ClientSetinfo) => return Ok(call),
        Some(Multi | Exec | Discard) => "send a transaction to /multi-exec",
        Some(Watch | Unwatch) => "it needs a Redis connection; EVAL can check a key and write it atomically",
        Some(Subscribe(_)) => "use /subscribe/CHANNEL or /psubscribe/PATTERN",
        Some(Select) => "this protocol has only database 0",
        Some(control) if control.needs_connection() => "it needs a Redis connection",
        _ => return Ok(call),
    };
    Err(Failure::new(format!("ERR cannot run '{}' over HTTP: {reason}", call.spec.name)))
}
