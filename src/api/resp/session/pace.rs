//! The present growth of a count a second, such as that of commands.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Measures from the first command of one second to the first command of a later one. So there is no timer, and most
/// commands only read a number.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// The second of the last measurement.
    second: AtomicU64,
    /// Commands until then.
    calls: AtomicU64,
    rate: AtomicU64,
}

impl Pace {
    /// The rate. Measures anew if a second has begun since the last time; `calls` then returns all commands so far.
    pub(super) fn mark(&self, uptime: Duration, calls: impl FnOnce() -> u64) -> u64 {
        let second = uptime.as_secs();
        let before = self.second.load(Relaxed);
        // One of several callers measures.
        if second > before && self.second.compare_exchange(before, second, Relaxed, Relaxed).is_ok() {
            let calls = calls();
            // The count may have been reset.
            let more = calls.saturating_sub(self.calls.swap(calls, Relaxed));
            self.rate.store(more / (second - before), Relaxed);
        }
        self.rate.load(Relaxed)
    }

    /// Follows a count that was set to zero.
    pub(super) fn reset(&self) {
        self.calls.store(0, Relaxed);
        self.rate.store(0, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the rate is that of the last second, and falls while no command comes.
    #[test]
    fn the_rate_follows_the_commands() {
        let pace = Pace::default();
        let at = |millis, calls| pace.mark(Duration::from_millis(millis), || calls);
        assert_eq!(at(900, 500), 0, "the first second is not over");
        assert_eq!(at(1_100, 700), 700);
        assert_eq!(at(1_900, 999), 700, "it is measured once a second");
        assert_eq!(at(2_000, 1_000), 300);
        assert_eq!(at(12_000, 1_010), 1);
        assert_eq!(at(13_000, 5), 0, "the count was reset");
    }
}
