//! The pause of commands (CLIENT PAUSE).

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use tokio::time::Instant;

/// Holds commands of all connections back for a time. Every command looks at it, so it needs no lock.
#[derive(Debug)]
pub(crate) struct Pause {
    since: Instant,
    /// The end of the pause of writes, and of all commands, in milliseconds since the start. Zero: there is no pause.
    writes_end_ms: AtomicU64,
    all_end_ms: AtomicU64,
}

impl Pause {
    /// No pause yet.
    pub(crate) fn new() -> Pause {
        Pause { since: Instant::now(), writes_end_ms: AtomicU64::new(0), all_end_ms: AtomicU64::new(0) }
    }

    /// Begins a pause. It shortens no other one.
    pub(crate) fn begin(&self, length: Duration, only_writes: bool) {
        let end_ms = (self.since.elapsed() + length).as_millis() as u64;
        self.writes_end_ms.fetch_max(end_ms, Relaxed);
        if !only_writes {
            self.all_end_ms.fetch_max(end_ms, Relaxed);
        }
    }

    /// Ends all pauses.
    pub(crate) fn end(&self) {
        self.all_end_ms.store(0, Relaxed);
        self.writes_end_ms.store(0, Relaxed);
    }

    /// How long a command still has to wait; `None` if it may run.
    pub(crate) fn left(&self, is_write: impl FnOnce() -> bool) -> Option<Duration> {
        let end_ms = match self.writes_end_ms.load(Relaxed) {
            0 => return None,
            end_ms if is_write() => end_ms,
            _ => self.all_end_ms.load(Relaxed),
        };
        let left = Duration::from_millis(end_ms).saturating_sub(self.since.elapsed());
        (!left.is_zero()).then_some(left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_of_writes_lets_reads_run() {
        let pause = Pause::new();
        let (writes, reads) = (|| pause.left(|| true).is_some(), || pause.left(|| false).is_some());
        assert!(!writes() && !reads());
        pause.begin(Duration::from_secs(60), true);
        assert!(writes() && !reads());
        pause.begin(Duration::from_secs(60), false);
        assert!(writes() && reads());
        pause.end();
        assert!(!writes());
        pause.begin(Duration::ZERO, false);
        assert!(!writes(), "it is over at once");
    }
}
