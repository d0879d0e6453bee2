//! [`Wakeup`]: wakes the task that sends parcels, once for all transactions that arrive together.
//!
//! A front-end reads the requests of many clients in one turn of its thread. If the first transaction woke the
//! sender at once, the sender would run on another core and find only this one. Each small parcel costs as much
//! as a full one. So the first transaction waits until the other tasks of its thread have nothing more
//! to add. A lone transaction waits for nothing.
//!
//! Transactions of other members arrive on the raft runtime. They never rely on a caller at the front-end, whose
//! thread may start a long read before that caller runs again.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::runtime::{self, Handle};
use tokio::sync::Notify;
use tokio::task::yield_now;
use tokio::time::{Duration, timeout};

/// Steady arrivals delay the first one by at most this many turns.
const MAX_TURNS: usize = 8;

/// After this many lone transactions in a row, only one in so many looks for others. A transaction that commits at once
/// would never meet another one.
const LONE_STREAK: usize = 16;

/// The longest time for which the sender waits for a front-end.
const MAX_FRONT_TIME: Duration = Duration::from_millis(2);

/// Wakes the task that sends parcels.
pub(crate) struct Wakeup {
    changed: Arc<Notify>,
    /// The callers that are about to notify the sender.
    gatherers: Gatherers,
    /// The number of transactions so far.
    arrivals: Arc<AtomicUsize>,
    /// The transactions since the last one that met another.
    lone_arrivals: AtomicUsize,
    /// The runtime of a recent transaction.
    front: Mutex<Option<Handle>>,
}

impl Wakeup {
    /// `changed` wakes the sender. Call this on the raft runtime.
    pub(crate) fn new(changed: Arc<Notify>) -> Wakeup {
        Wakeup {
            changed,
            gatherers: Gatherers::new(),
            arrivals: Arc::default(),
            lone_arrivals: AtomicUsize::new(0),
            front: Mutex::default(),
        }
    }

    /// Wakes the sender at once if there seems to be a single writer. Otherwise it returns `false`, and the caller goes on
    /// with [`Wakeup::arrived`]. `is_lone`: no other transaction is queued or in flight.
    pub(crate) fn wake_for_lone_writer(&self, is_lone: bool) -> bool {
        if !is_lone {
            self.lone_arrivals.store(0, Ordering::Relaxed);
            return false;
        }
        let streak = self.lone_arrivals.fetch_add(1, Ordering::Relaxed);
        let is_streak = streak > LONE_STREAK && !streak.is_multiple_of(LONE_STREAK);
        if is_streak {
            self.changed.notify_one();
        }
        is_streak
    }

    /// Notes a queued transaction. If it `may_go`, wakes the sender soon, which then finds everything that was queued
    /// before this call.
    pub(crate) async fn arrived(&self, may_go: bool) {
        self.arrivals.fetch_add(1, Ordering::Relaxed);
        if may_go && let Some(side) = self.gatherers.claim() {
            // The caller may go away meanwhile. Others rely on it, so dropping the guard wakes the sender too.
            let _due = Due(self, side);
            *self.front.lock() = Some(Handle::current());
            gather(|| self.arrivals.load(Ordering::Relaxed)).await;
        }
    }

    /// Lets the front-end send the replies that it has just got, and read the next requests of those clients.
    pub(crate) async fn let_front_finish(&self) {
        let (front, arrivals) = (self.front.lock().clone(), Arc::clone(&self.arrivals));
        if let Some(front) = front {
            let finished = front.spawn(async move { gather(|| arrivals.load(Ordering::Relaxed)).await });
            // A front-end that is busy for long must not delay the writes of other members.
            let _ = timeout(MAX_FRONT_TIME, finished).await;
        }
    }
}

/// Picks the caller that [gathers](gather) for the others: one on the raft runtime, and one at the front-end.
struct Gatherers {
    raft: runtime::Id,
    /// Whether a caller gathers, for each [`Side`].
    is_claimed: [AtomicBool; 2],
}

/// The runtime of a caller.
#[derive(Clone, Copy)]
enum Side {
    Raft,
    Front,
}

impl Gatherers {
    /// Call this on the raft runtime.
    fn new() -> Gatherers {
        Gatherers { raft: Handle::current().id(), is_claimed: Default::default() }
    }

    /// Returns the caller's side, which the caller must release. `None` if another caller gathers there.
    fn claim(&self) -> Option<Side> {
        let side = if Handle::current().id() == self.raft { Side::Raft } else { Side::Front };
        (!self.is_claimed[side as usize].swap(true, Ordering::AcqRel)).then_some(side)
    }

    /// Lets the next caller of this side gather.
    fn release(&self, side: Side) {
        self.is_claimed[side as usize].store(false, Ordering::Release);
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
struct Due<'a>(&'a Wakeup, Side);

impl Drop for Due<'_> {
    fn drop(&mut self) {
        // In this order: a transaction that still finds the flag set is queued before the sender is notified.
        self.0.gatherers.release(self.1);
        self.0.changed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::task::JoinSet;

    use super::*;

    /// Goal: the sender waits while the front-end finds further transactions, but not for a front-end that hangs.
    #[tokio::test(start_paused = true)]
    async fn the_sender_waits_only_for_a_front_end_that_runs() {
        let wakeup = Arc::new(Wakeup::new(Arc::default()));
        wakeup.arrived(true).await;
        let client = Arc::clone(&wakeup);
        tokio::spawn(async move {
            for _ in 0..4 {
                client.arrived(false).await;
                client.arrived(false).await;
                yield_now().await;
            }
        });
        wakeup.let_front_finish().await;
        assert!(wakeup.arrivals.load(Ordering::Relaxed) > 1);

        let hanging = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        *wakeup.front.lock() = Some(hanging.handle().clone());
        let waited = timeout(2 * MAX_FRONT_TIME, wakeup.let_front_finish()).await;
        hanging.shutdown_background();
        assert!(waited.is_ok());
    }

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
                wakeup.arrived(true).await;
            });
        }
        changed.notified().await;
        assert_eq!(queue.lock().len(), 10);
        callers.join_all().await;
        assert!(changed.notified().now_or_never().is_none());
        assert!(wakeup.arrived(true).now_or_never().is_none());
        assert!(changed.notified().now_or_never().is_some(), "the caller has gone away");
    }
}
