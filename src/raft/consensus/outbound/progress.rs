//! [`Progress`]: how far a stream of entries has come, and whether it holds up a purge.
//!
//! openraft purges no entry that an open stream may still need. A stopped member has no stream. That of a member with a hung
//! or very slow disk stays open, so it has to be ended: the member then gets a snapshot.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;

use futures_util::{Stream, stream};
use tokio::sync::watch;
use tokio::time::{Duration, sleep};

/// A purge waits this long for a member. One that is only a moment behind needs no snapshot.
const PURGE_TIMEOUT: Duration = Duration::from_secs(2);

/// The progress of a stream of entries.
#[derive(Default)]
pub(super) struct Progress {
    /// openraft has no more requests for it.
    has_ended: AtomicBool,
    /// Number of requests without an answer.
    unanswered: AtomicU64,
    has_begun: AtomicBool,
    /// The first entry that the member may lack; 0 before the first request.
    next_index: AtomicU64,
}

impl Progress {
    /// An empty stream that notes the end of the requests.
    pub(super) fn end<T>(self: Arc<Self>) -> impl Stream<Item = T> {
        stream::poll_fn(move |_| {
            self.has_ended.store(true, Ordering::Relaxed);
            Poll::Ready(None)
        })
    }

    /// Notes a request whose entries follow the one at `previous_index`.
    pub(super) fn sent(&self, previous_index: u64) {
        if self.unanswered.fetch_add(1, Ordering::Relaxed) == 0 {
            self.next_index.fetch_max(previous_index + 1, Ordering::Relaxed);
        }
    }

    /// Notes an answer, with the last entry that it confirms. Returns whether the member has stored further entries.
    pub(super) fn answered(&self, stored_index: Option<u64>) -> bool {
        self.unanswered.fetch_sub(1, Ordering::Relaxed);
        stored_index.is_some_and(|index| self.next_index.fetch_max(index + 1, Ordering::Relaxed) <= index)
    }

    /// Whether this is the first answer.
    pub(super) fn is_first(&self) -> bool {
        !self.has_begun.load(Ordering::Relaxed) && !self.has_begun.swap(true, Ordering::Relaxed)
    }

    /// Whether all requests were sent and answered.
    pub(super) fn is_complete(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed) && self.unanswered.load(Ordering::Relaxed) == 0
    }

    /// Returns once a purge has waited too long for this stream.
    pub(super) async fn holds_up_purge(self: Arc<Self>, mut purges: watch::Receiver<u64>) {
        loop {
            let purge_index = *purges.borrow_and_update();
            sleep(PURGE_TIMEOUT).await;
            match self.next_index.load(Ordering::Relaxed) {
                0 => {}
                next_index if next_index <= purge_index => return,
                // The roster outlives its streams.
                _ => _ = purges.changed().await,
            }
        }
    }
}
