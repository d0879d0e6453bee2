//! The Redis client that the running task serves, as far as a write needs to know it in a failover.
//!
//! HTTP and gRPC drop the request of a client that has gone. A Redis connection does not watch its socket while a command
//! runs, so a write asks before each late attempt.

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;

use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, timeout_at};

use crate::model::Tag;
use crate::model::limits::MAX_UNCHECKED_DELAY;
use crate::raft::WriteError;

/// How often a delayed write checks its client.
pub(crate) const CLIENT_CHECK_INTERVAL: Duration = Duration::from_millis(50);

tokio::task_local! {
    static CLIENT: Client;
static RELAYED: Tag;
}

struct Client {
    failover_deadline: Option<Instant>,
    /// Set until the connection has looked at its socket.
    is_asked: Cell<bool>,
    has_gone: Cell<bool>,
}

/// Runs `work` for a client that waits for a failover until `failover_deadline`. `has_gone` is called only if a write
/// has had to wait.
pub(crate) fn for_client<F: Future>(
    failover_deadline: Option<Instant>,
    mut has_gone: impl FnMut() -> bool,
    mut work: Pin<&mut F>,
) -> impl Future<Output = F::Output> {
    let client = Client { failover_deadline, is_asked: Cell::new(false), has_gone: Cell::new(false) };
    let watched = poll_fn(move |context| {
        let poll = work.as_mut().poll(context);
        if poll.is_pending() && CLIENT.with(|client| client.is_asked.take()) && has_gone() {
            CLIENT.with(|client| client.has_gone.set(true));
        }
        poll
    });
    CLIENT.scope(client, watched)
}

/// The time until which the client waits for a failover, if it has one.
pub(crate) fn failover_deadline() -> Option<Instant> {
    CLIENT.try_with(|client| client.failover_deadline).ok().flatten()
}

/// Whether the client has closed its connection.
pub(crate) async fn has_client_gone() -> bool {
    if CLIENT.try_with(|client| client.is_asked.set(true)).is_err() {
        return false;
    }
    tokio::task::yield_now().await;
    CLIENT.with(|client| client.has_gone.get())
}

/// Waits for the result of a queued write. Calls `withdraw` at the deadline, and if the client leaves while the write is
/// delayed. That returns whether the write was still in the queue: only then is it certainly not applied.
pub(crate) async fn wait_or_withdraw<T>(
    mut receiver: oneshot::Receiver<Result<T, WriteError>>,
    deadline: Instant,
    withdraw: impl Fn() -> bool,
) -> Result<T, WriteError> {
    let mut check_at = Instant::now() + MAX_UNCHECKED_DELAY;
    loop {
        if let Ok(result) = timeout_at(check_at.min(deadline), &mut receiver).await {
            return result.unwrap_or(Err(WriteError::UnknownOutcome));
        }
        let is_late = Instant::now() >= deadline;
        if (is_late || has_client_gone().await) && withdraw() {
            return Err(WriteError::Overloaded);
        }
        if is_late {
            return Err(WriteError::UnknownOutcome);
        }
        check_at = Instant::now() + CLIENT_CHECK_INTERVAL;
    }
}

/// Runs `work` for a node of another shard. Its writes carry `tag`, and are not sent again: that node settles them.
pub(crate) fn relay<F: Future>(tag: Tag, work: F) -> impl Future<Output = F::Output> {
    RELAYED.scope(tag, work)
}

/// The tag of the request that the running task relays.
pub(crate) fn relayed_tag() -> Option<Tag> {
    RELAYED.try_with(|tag| *tag).ok()
}
