//! The clocks of a simulated machine. They run with simulated time, and the test sets the error of the wall
//! clock.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU32, AtomicU64, Ordering};

use kvorum::model::Timestamp;
use kvorum::platform::clock::Clock;
use tokio::time::{Duration, Instant};

/// Right wall time when a simulation begins.
pub(crate) const BEGIN_MS: u64 = 1_800_000_000_000;

/// The clocks of one machine. Clones are the same.
#[derive(Clone, Debug)]
pub(crate) struct SimClock(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    begin: Instant,
    /// How far the wall clock is ahead of the right time.
    wrong_ms: AtomicI64,
    /// How long the machine had been up when the simulation began.
    up: Duration,
    /// The latest simulated time, for threads outside the runtime.
    last_ns: AtomicU64,
    /// How long the machine has been suspended.
    suspended_ms: AtomicU64,
    /// The rate of the boot clock.
    rate_percent: AtomicU32,
}

impl SimClock {
    pub(crate) fn new(begin: Instant, up: Duration) -> SimClock {
        SimClock(Arc::new(Inner {
            begin,
            wrong_ms: AtomicI64::new(0),
            up,
            last_ns: AtomicU64::new(0),
            suspended_ms: AtomicU64::new(0),
            rate_percent: 100.into(),
        }))
    }

    /// Sets how far the wall clock is ahead of the right time, in milliseconds.
    pub(crate) fn set_wrong(&self, ms: i64) {
        self.0.wrong_ms.store(ms, Ordering::SeqCst);
    }

    /// Sets the rate of the boot clock. Call this before the host starts.
    pub(crate) fn set_rate(&self, percent: u32) {
        self.0.rate_percent.store(percent, Ordering::SeqCst);
    }

    /// Lets time pass on the boot clock alone, as in a suspended machine, whose timers stand still.
    pub(crate) fn suspend(&self, time_ms: u64) {
        self.0.suspended_ms.fetch_add(time_ms, Ordering::SeqCst);
    }

    fn elapsed(&self) -> Duration {
        if tokio::runtime::Handle::try_current().is_err() {
            return Duration::from_nanos(self.0.last_ns.load(Ordering::SeqCst));
        }
        let elapsed = Instant::now().saturating_duration_since(self.0.begin);
        self.0.last_ns.store(elapsed.as_nanos() as u64, Ordering::SeqCst);
        elapsed
    }
}

impl Clock for SimClock {
    fn wall(&self) -> Timestamp {
        let right = BEGIN_MS + self.elapsed().as_millis() as u64;
        Timestamp(right.saturating_add_signed(self.0.wrong_ms.load(Ordering::SeqCst)))
    }

    fn boot(&self) -> Duration {
        let suspended = Duration::from_millis(self.0.suspended_ms.load(Ordering::SeqCst));
        self.0.up + suspended + self.elapsed() * self.0.rate_percent.load(Ordering::SeqCst) / 100
    }
}
