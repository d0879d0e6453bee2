//! [`Health`]: whether the node serves, stops or has failed.

use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::watch;

use crate::raft::Failure;

/// Whether the node can go on, and the reason if it cannot.
#[derive(Default)]
pub(crate) struct Health {
    /// `None` while the node is healthy.
    failure: watch::Sender<Option<Failure>>,
    /// Whether there is a failure. Every write checks it, so it needs no lock.
    has_failed: AtomicBool,
    /// Every read checks it.
    is_closing: AtomicBool,
}

impl Health {
    /// Marks the first step of a stop.
    pub(crate) fn begin_closing(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    /// Whether the node is stopping or has failed. It then takes no more requests.
    pub(crate) fn is_ending(&self) -> bool {
        self.is_closing() || self.has_failed.load(Ordering::Acquire)
    }

    /// Waits until the node has failed, and returns the reason.
    pub(crate) async fn failed(&self) -> Failure {
        let mut failure = self.failure.subscribe();
        loop {
            if let Some(failure) = failure.borrow_and_update().clone() {
                return failure;
            }
            // This cannot fail: the sender lives as long as `self`.
            let _ = failure.changed().await;
        }
    }

    /// Records a failure. Only the first one counts.
    pub(crate) fn fail(&self, failure: Failure) {
        self.has_failed.store(true, Ordering::Release);
        self.failure.send_modify(|current| {
            current.get_or_insert(failure);
        });
    }
}
