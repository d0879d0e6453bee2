//! [`Stalls`]: notices that a listener has not run for a while, as when its process was paused.
//!
//! The requests that it then finds in its sockets may be old. Their clients may have timed out and written newer values at
//! another node.

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use tokio::time::{Duration, Instant};

use crate::model::limits::MAX_UNCHECKED_DELAY;

/// The time in which a listener reads the requests and accepts the connections that a stall has left.
const CATCH_UP_TIME: Duration = Duration::from_secs(1);

/// Times are milliseconds since `origin`.
pub(super) struct Stalls {
    origin: Instant,
    last_tick_ms: AtomicU64,
    caught_up_ms: AtomicU64,
}

impl Stalls {
    pub(super) fn new() -> Stalls {
        Stalls { origin: Instant::now(), last_tick_ms: AtomicU64::new(0), caught_up_ms: AtomicU64::new(0) }
    }

    /// Notes that the listener runs. Call this several times within [`MAX_UNCHECKED_DELAY`].
    pub(super) fn tick(&self, now: Instant) {
        let now_ms = self.millis(now);
        if self.is_tick_overdue(now_ms) {
            self.caught_up_ms.store(self.millis(now + CATCH_UP_TIME), SeqCst);
        }
        self.last_tick_ms.store(now_ms, SeqCst);
    }

    /// Whether a stall has just ended. A connection may run before the first tick after it.
    pub(super) fn is_recent(&self, now: Instant) -> bool {
        let now_ms = self.millis(now);
        self.is_tick_overdue(now_ms) || now_ms < self.caught_up_ms.load(SeqCst)
    }

    fn is_tick_overdue(&self, now_ms: u64) -> bool {
        now_ms >= self.last_tick_ms.load(SeqCst) + MAX_UNCHECKED_DELAY.as_millis() as u64
    }

    fn millis(&self, at: Instant) -> u64 {
        (at - self.origin).as_millis() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a stall shows before the next tick and for a second after it. Regular ticks show none.
    #[test]
    fn a_stall_shows_until_the_listener_has_caught_up() {
        let stalls = Stalls::new();
        let at = |ms| stalls.origin + Duration::from_millis(ms);
        stalls.tick(at(200));
        assert!(!stalls.is_recent(at(699)) && stalls.is_recent(at(700)));
        for ms in (3_000..5_000).step_by(200) {
            stalls.tick(at(ms));
            assert_eq!(stalls.is_recent(at(ms)), ms < 4_000, "at {ms} ms");
        }
    }
}
