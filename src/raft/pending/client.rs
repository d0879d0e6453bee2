//! What a write needs to know of its client: how long it waits, and whether it is still there.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, timeout_at};

use super::repeat::Repeat;
use crate::model::Tag;
use crate::model::limits::MAX_UNCHECKED_DELAY;
use crate::raft::WriteError;

/// How often a delayed write checks its client.
pub(crate) const CLIENT_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Lets a delayed request ask its connection whether the client has gone.
///
/// HTTP and gRPC need none, because they drop the request of such a client. A Redis connection does not watch its socket
/// while a command runs.
#[derive(Default)]
pub(crate) struct Liveness {
    /// Set until the connection has looked at its socket.
    is_asked: AtomicBool,
    has_gone: AtomicBool,
    /// Whether the command must not run unless its client takes the reply, as a blocking pop.
    needs_reply: AtomicBool,
}

impl Liveness {
    /// A client that counts as gone after any delay.
    pub(crate) fn gone() -> Liveness {
        Liveness {
            has_gone: AtomicBool::new(true),
            needs_reply: AtomicBool::new(true),
            ..Liveness::default()
        }
    }

    pub(crate) fn set_needs_reply(&self, needs_reply: bool) {
        self.needs_reply.store(needs_reply, Relaxed);
    }

    /// Runs `work`, and calls `has_gone` whenever that asks.
    pub(crate) fn attend<F: Future>(
        self: Arc<Self>,
        mut has_gone: impl FnMut() -> bool,
        mut work: Pin<&mut F>,
    ) -> impl Future<Output = F::Output> {
        poll_fn(move |context| {
            let poll = work.as_mut().poll(context);
            if poll.is_pending() && self.is_asked.load(Relaxed) {
                self.is_asked.store(false, Relaxed);
                self.has_gone.fetch_or(has_gone(), Relaxed);
            }
            poll
        })
    }

    async fn has_gone(&self) -> bool {
        self.is_asked.store(true, Relaxed);
        // This returns control to `attend`, which owns the socket.
        tokio::task::yield_now().await;
        self.has_gone.load(Relaxed)
    }
}

/// The part of a request's context that a write takes to the log.
#[derive(Clone, Copy)]
pub(crate) struct WriteOptions<'a> {
    pub(crate) deadline: Instant,
    /// An earlier deadline that applies only while the leader is missing or has changed.
    pub(crate) failover_deadline: Option<Instant>,
    pub(crate) liveness: Option<&'a Liveness>,
    /// The tag of one attempt. A write that reaches the node with a tag is never sent again: its sender settles it.
    pub(crate) tag: Option<Tag>,
}

impl WriteOptions<'_> {
    /// A write without a client on this node.
    pub(crate) fn until(deadline: Instant) -> WriteOptions<'static> {
        WriteOptions { deadline, failover_deadline: None, liveness: None, tag: None }
    }

    /// The conditions for another attempt of a write that began at `started`.
    pub(crate) fn repeat(&self, is_same_term: bool, is_first: bool, started: Instant) -> Repeat {
        let needs_reply = self.liveness.is_some_and(|liveness| liveness.needs_reply.load(Relaxed));
        Repeat::decide(is_same_term, is_first, started.elapsed(), needs_reply)
    }

    /// Whether the client has closed its connection.
    pub(crate) async fn has_client_gone(&self) -> bool {
        match self.liveness {
            Some(liveness) => liveness.has_gone().await,
            None => false,
        }
    }
}

/// Waits for the result of a queued write. Calls `withdraw` from `start_by` on, and if the client leaves while the write is
/// delayed. That returns whether the write was still in the queue: only then is it certainly not applied.
pub(crate) async fn wait_or_withdraw<T>(
    mut receiver: oneshot::Receiver<Result<T, WriteError>>,
    options: &WriteOptions<'_>,
    start_by: Instant,
    withdraw: impl Fn() -> bool,
) -> Result<T, WriteError> {
    let mut check_at = start_by.min(Instant::now() + MAX_UNCHECKED_DELAY);
    loop {
        if let Ok(result) = timeout_at(check_at.min(options.deadline), &mut receiver).await {
            return result.unwrap_or(Err(WriteError::UnknownOutcome));
        }
        let now = Instant::now();
        if (now >= start_by || options.has_client_gone().await) && withdraw() {
            return Err(WriteError::Overloaded);
        }
        if now >= options.deadline {
            return Err(WriteError::UnknownOutcome);
        }
        check_at = Instant::now() + CLIENT_CHECK_INTERVAL;
    }
}
