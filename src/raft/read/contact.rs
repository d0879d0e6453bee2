//! [`Contact`]: whether this node has a live leader, and since when it has had none.
//!
//! [`LeaderTracker::live_leader`] takes several locks, which is too costly for each request. So a task samples it,
//! and requests read one atomic as long as there is a leader.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use super::leader::LeaderTracker;

/// The contact of this node with its leader.
pub(crate) struct Contact {
    tracker: Arc<LeaderTracker>,
    /// The leader at the last sample. No member has the id 0, which stands for none.
    leader: AtomicU64,
    started: Instant,
    /// The last sample that found a leader.
    seen: Mutex<Option<Instant>>,
}

impl Contact {
    pub(crate) fn new(tracker: Arc<LeaderTracker>) -> Contact {
        Contact { tracker, leader: AtomicU64::new(0), started: Instant::now(), seen: Mutex::default() }
    }

    /// Looks for the live leader now.
    pub(crate) fn sample(&self) -> Option<u64> {
        let leader = self.tracker.live_leader();
        if leader.is_some() {
            *self.seen.lock() = Some(Instant::now());
        }
        self.leader.store(leader.unwrap_or(0), Relaxed);
        leader
    }

    /// The live leader. Its loss shows with the next sample, its return at once.
    pub(crate) fn leader(&self) -> Option<u64> {
        match self.leader.load(Relaxed) {
            0 => self.sample(),
            leader => Some(leader),
        }
    }

    /// When this node last had a leader; `None` if it has had none since its start.
    pub(crate) fn last_seen(&self) -> Option<Instant> {
        *self.seen.lock()
    }

    /// Whether this node has had no leader for at least this long, and for longer than an election takes.
    pub(crate) fn is_lost_for(&self, duration: Duration) -> bool {
        self.leader().is_none()
            && self.last_seen().unwrap_or(self.started).elapsed() >= duration.max(self.tracker.silent_after)
    }
}
