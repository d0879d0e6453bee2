//! The processor of a slow machine: apply pauses after each transaction, in simulated time.
//!
//! During a pause other tasks run, and see the states that a reader on another thread of a real node may see:
//! a part of an entry, and followers that are ahead of their leader.

use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::FutureExt;
use kvorum::raft::{Pause, YieldPolicy};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Duration;

use crate::random::Random;

/// The processor of one machine.
pub(crate) struct Processor {
    /// Longest pause, in microseconds; 0 for none.
    most_us: AtomicU64,
    /// Number of transactions that are still applied without a pause.
    spared: AtomicU64,
    random: Mutex<Random>,
    /// Notified when a pause begins.
    resting: Notify,
    /// The exact length of the next pause.
    next: Mutex<Option<Duration>>,
}

impl Processor {
    pub(crate) fn new(random: Random) -> Processor {
        let (most_us, spared, resting) = Default::default();
        Processor { most_us, spared, random: Mutex::new(random), resting, next: Mutex::default() }
    }

    /// Sets the longest pause, in microseconds.
    pub(crate) fn set_rest(&self, most_us: u64) {
        self.set_rest_after(0, most_us);
    }

    /// As [`Processor::set_rest`], but only after `spared` more transactions.
    pub(crate) fn set_rest_after(&self, spared: u64, most_us: u64) {
        self.spared.store(spared, Ordering::SeqCst);
        self.most_us.store(most_us, Ordering::SeqCst);
    }

    /// Pauses once, after the next transaction.
    pub(crate) fn hold(&self, length: Duration) {
        *self.next.lock() = Some(length);
    }

    /// Waits for the next pause. A reader may then see a part of an entry.
    pub(crate) async fn rests(&self) {
        self.resting.notified().await;
    }
}

impl YieldPolicy for Processor {
    fn pause(&self, _commands: usize) -> Option<Pause> {
        if let Some(length) = self.next.lock().take() {
            return Some(tokio::time::sleep(length).boxed());
        }
        let most_us = self.most_us.load(Ordering::SeqCst);
        let rest = || {
            self.resting.notify_one();
            tokio::time::sleep(self.random.lock().micros(0, most_us)).boxed()
        };
        let spared =
            || self.spared.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1));
        (most_us > 0 && spared().is_err()).then(rest)
    }
}
