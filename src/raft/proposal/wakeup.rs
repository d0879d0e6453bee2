//! [`Wakeup`]: wakes the task that sends parcels, once for all transactions that arrive together.
//!
//! A front-end reads the requests of many clients in one turn of its thread. If the first transaction woke the
//! sender at once, the sender would run on another core and find only this one. Each small parcel costs as much
//! as a full one. So the first transaction waits until the other tasks of its thread had their turn. A lone
//! transaction waits for nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;
use tokio::task::yield_now;

/// Steady arrivals delay the first one by at most this many turns.
const MAX_TURNS: usize = 8;

/// Wakes the task that sends parcels.
pub(crate) struct Wakeup {
    changed: Arc<Notify>,
    /// A caller is about to notify the sender.
    is_due: AtomicBool,
}

impl Wakeup {
    /// `changed` wakes the sender.
    pub(crate) fn new(changed: Arc<Notify>) -> Wakeup {
        Wakeup { changed, is_due: AtomicBool::new(false) }
    }

    /// Wakes the sender soon. It then finds everything that was queued before this call.
    pub(crate) async fn soon(&self) {
        if !self.is_due.swap(true, Ordering::AcqRel) {
            // The caller may go away meanwhile. Others rely on it, so dropping the guard wakes the sender too.
            let _due = Due(self);
            yield_now().await;
        }
    }
}

/// Lets the other tasks of this thread run, until a turn adds nothing to `arrivals`. The runtime polls its sockets in
/// each turn.
pub(crate) async fn gather(arrivals: impl Fn() -> usize) {
    for _ in 0..MAX_TURNS {
        let before = arrivals();
        yield_now().await;
        if arrivals() == before {
            break;
        }
    }
}

/// Notifies the sender when dropped.
struct Due<'a>(&'a Wakeup);

impl Drop for Due<'_> {
    fn drop(&mut self) {
        // In this order: a transaction that still finds the flag set is queued before the sender is notified.
        self.0.is_due.store(false, Ordering::Release);
        self.0.changed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use parking_lot::Mutex;
    use tokio::task::JoinSet;

    use super::*;

    /// Goal: the sender wakes once for all transactions of a turn, also if the first caller goes away.
    #[tokio::test]
    async fn transactions_that_arrive_together_wake_the_sender_once() {
        let changed = Arc::new(Notify::new());
        let wakeup = Arc::new(Wakeup::new(Arc::clone(&changed)));
        let queue: Arc<Mutex<Vec<u32>>> = Arc::default();
        let mut callers = JoinSet::new();
        for n in 0..10 {
            let (wakeup, queue) = (Arc::clone(&wakeup), Arc::clone(&queue));
            callers.spawn(async move {
                queue.lock().push(n);
                wakeup.soon().await;
            });
        }
        changed.notified().await;
        assert_eq!(queue.lock().len(), 10);
        callers.join_all().await;
        assert!(changed.notified().now_or_never().is_none());
        assert!(wakeup.soon().now_or_never().is_none());
        assert!(changed.notified().now_or_never().is_some(), "the caller has gone away");
    }
}
