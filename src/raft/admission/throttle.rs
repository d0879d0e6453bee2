//! [`Throttle`]: slows writers while other work catches up.
//!
//! It never stops them, so a snapshot that hangs makes no write time out. The delay follows the bytes, so small writes
//! hardly notice it.

use tokio::time::{Duration, Instant, sleep};

/// About 16 MB a second.
const NANOS_PER_BYTE: u64 = 60;

/// The maximum delay of one entry. Those of all entries in flight stay below the timeout of a request.
const MAX_DELAY: Duration = Duration::from_millis(100);

/// Shorter delays add up first.
const STEP: Duration = Duration::from_millis(1);

#[derive(Default)]
pub(crate) struct Throttle {
    delay: Duration,
}

impl Throttle {
    /// Waits for the time of `bytes`, as long as `is_behind`.
    pub(crate) async fn pass(&mut self, bytes: u64, is_behind: impl Fn() -> bool) {
        self.delay = MAX_DELAY.min(self.delay + Duration::from_nanos(bytes.saturating_mul(NANOS_PER_BYTE)));
        while self.delay >= STEP {
            if !is_behind() {
                self.delay = Duration::ZERO;
                return;
            }
            let start = Instant::now();
            sleep(STEP).await;
            self.delay = self.delay.saturating_sub(start.elapsed());
        }
    }
}
