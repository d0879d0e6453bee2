//! Decides, just before replies are sent, which errors may make a client send its commands again.
//!
//! TRYAGAIN, CLUSTERDOWN and LOADING say that one command has not run, but clients repeat the whole pipeline: go-redis
//! after any of them as the first reply, and redis-py after LOADING in any place. So such a reply gets the word SKIPPED,
//! which no client repeats,
//!
//! * if another command of the pipeline may have written, or
//! * if a client would repeat the pipeline, and has sent more commands that are yet to run.
//!
//! RESP does not mark the end of a pipeline. Here it ends once all input has run and no more arrives for a moment.

use tokio::time::Duration;

use super::sink::Sink;
use crate::api::resp::session::{Session, is_retried};
use crate::engine::commands::Output;
use crate::service::Code;

/// How long an error waits for the rest of its pipeline. A client writes it without a pause, but in many packets.
pub(super) const LINGER: Duration = Duration::from_millis(25);

/// The word for a command that has not run, while others of its pipeline may have.
const SKIPPED: &[u8] = b"SKIPPED";

/// The position of the reply that the client gets a closed connection for, if there is one.
pub(super) fn unknown_outcome(session: &Session, sink: &Sink<'_>, output: &Output) -> Option<usize> {
    let closes = session.shared.closes_on_unknown_outcome && sink.allows_close();
    let failures = if closes { output.failures() } else { &[] };
    failures.iter().find(|(_, code)| *code == Code::UnknownOutcome).map(|(at, _)| *at)
}

/// Changes the errors that could double a write. `has_more_input` is awaited only if it matters.
pub(super) async fn guard(
    session: &Session,
    output: &mut Output,
    has_more_input: impl Future<Output = bool>,
) {
    let starts = output.failures().iter().map(|(at, _)| *at);
    let mut retried: Vec<_> = starts.filter(|at| output.error_code(*at).is_some_and(is_retried)).collect();
    if !session.pipeline.has_written {
        retried.retain(|at| *at == 0 || output.error_code(*at) == Some(b"LOADING"));
        if retried.is_empty() || session.is_closing || !(session.pipeline.is_running || has_more_input.await)
        {
            return;
        }
    }
    if !retried.is_empty() {
        output.reword(&retried, SKIPPED);
    }
}
