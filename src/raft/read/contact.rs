//! [`Contact`]: whether this node has a live leader, and for how long it has been out of touch with a quorum.
//!
//! [`LeaderTracker::live_leader`] takes several locks, which is too costly for each request. So a task samples it,
//! and requests read atomics as long as all is well.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use super::leader::LeaderTracker;

/// How often [`Contact::tick`] is called.
pub(crate) const CONTACT_INTERVAL: Duration = Duration::from_millis(100);

/// The contact of this node with its leader.
pub(crate) struct Contact {
    tracker: Arc<LeaderTracker>,
    /// The leader at the last sample. No member has the id 0, which stands for none.
    leader: AtomicU64,
    /// The last sample that found a leader.
    seen: Mutex<Option<Instant>>,
    /// The last sign of a quorum that a tick has found, under any leader.
    heard: Mutex<Option<Instant>>,
    /// The time since the last sign of a quorum. It grows by ticks, so a pause of this process does not count.
    silence_ms: AtomicU64,
    /// This node has lost its majority as the leader, and has found no quorum since.
    has_lost_majority: AtomicBool,
}

impl Contact {
    pub(crate) fn new(tracker: Arc<LeaderTracker>) -> Contact {
        let (leader, seen, heard, silence_ms, has_lost_majority) = Default::default();
        Contact { tracker, leader, seen, heard, silence_ms, has_lost_majority }
    }

    /// Lets one [`CONTACT_INTERVAL`] pass.
    pub(crate) fn tick(&self) {
        self.sample();
        self.measure_silence(CONTACT_INTERVAL);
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

    /// Whether this node leads with a quorum, or has heard a leader within this time. An election does not end that.
    pub(crate) fn has_heard(&self, within: Duration) -> bool {
        let has_heard_earlier = || self.heard.lock().is_some_and(|at| at.elapsed() < within);
        self.tracker.has_heard(within).unwrap_or_else(has_heard_earlier)
    }

    /// Whether this node has lost its majority as the leader, or has had no leader for at least this long and for longer
    /// than an election takes. The return of a quorum shows at once.
    pub(crate) fn is_lost_for(&self, duration: Duration) -> bool {
        let is_lost = || {
            let silence = Duration::from_millis(self.silence_ms.load(Relaxed));
            self.has_lost_majority.load(Relaxed) || silence >= duration.max(self.tracker.silent_after())
        };
        if !is_lost() {
            return false;
        }
        self.measure_silence(Duration::ZERO);
        is_lost()
    }

    fn measure_silence(&self, passed: Duration) {
        let heard = self.tracker.quorum_heard();
        if heard.is_some() {
            *self.heard.lock() = heard;
        }
        let at_most_ms = heard.map_or(u64::MAX, |at| at.elapsed().as_millis() as u64);
        self.silence_ms.fetch_add(passed.as_millis() as u64, Relaxed);
        let silence_ms = self.silence_ms.fetch_min(at_most_ms, Relaxed).min(at_most_ms);
        if Duration::from_millis(silence_ms) < self.tracker.majority_timeout() {
            self.has_lost_majority.store(false, Relaxed);
        } else if self.tracker.leading_term().is_some() {
            self.has_lost_majority.store(true, Relaxed);
        }
    }
}
