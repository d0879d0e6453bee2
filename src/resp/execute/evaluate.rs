//! Has the service evaluate the commands of a connection.

use futures_util::future::Either;

use crate::commands::{Call, Protocol, Replies, Terms};
use crate::resp::session::{self, Session};
use crate::service::{Error, failure};
use crate::telemetry::trace::{self, Parent};

/// Replies that are shorter need no memory set aside for the next ones.
const SMALL_REPLY_BYTES: usize = 8 << 10;

/// The most memory that a connection sets aside on a guess.
const MAX_GUESS_BYTES: usize = 4 << 20;

/// The name of the commands in the slow log.
pub(super) fn operation(calls: &[Call<'_>]) -> &'static str {
    match calls {
        [call] => call.spec.name,
        _ => "pipeline",
    }
}

/// Runs commands outside a transaction. Replies to at least the first one.
pub(super) async fn pipeline(
    session: &mut Session,
    calls: &[Call<'_>],
    protocol: Protocol,
) -> Result<Replies, Error> {
    let takes_tail = session.replies == session::Replies::On;
    pipeline_with(session, calls, Terms { takes_tail, ..terms(session, protocol) }).await
}

/// As [`pipeline`], with the given options.
pub(super) async fn pipeline_with(
    session: &mut Session,
    calls: &[Call<'_>],
    mut terms: Terms,
) -> Result<Replies, Error> {
    if session.watched.has_absent {
        terms.watched =
            session.watched.versions.iter().map(|(key, version)| (key.clone(), *version)).collect();
    }
    let replies = execute(session, operation(calls), calls, terms).await?;
    session.watched.has_changed |= replies.saw_change;
    Ok(replies)
}

pub(super) fn terms(session: &Session, protocol: Protocol) -> Terms {
    let (principal, is_touching, reply_bytes) =
        (session.principal(), session.uses_keys(), session.reply_bytes);
    Terms {
        principal,
        protocol,
        is_touching,
        reply_bytes,
        origin: session.origin_of_writes(),
        ..Terms::default()
    }
}

pub(super) async fn execute(
    session: &mut Session,
    operation: &'static str,
    calls: &[Call<'_>],
    terms: Terms,
) -> Result<Replies, Error> {
    let kv = session.shared.gate.kv()?;
    let replies = traced(operation, kv.execute(operation, calls, terms, session.consistency)).await?;
    // A client's replies tend to have one size. A wrong guess costs a second evaluation.
    let bytes = replies.bytes.len() + replies.wanted_bytes;
    let guess = if bytes < SMALL_REPLY_BYTES { 0 } else { MAX_GUESS_BYTES.min(2 * bytes) };
    session.reply_bytes = guess.max(replies.wanted_bytes);
    Ok(replies)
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
