//! Time: the only place that reads the clocks of the machine.
//!
//! There are two clocks, and they are never mixed. Administrators and NTP can set the *wall* clock to any
//! time. The *boot* clock (CLOCK_BOOTTIME) only moves forward, one second a second, also while the machine
//! sleeps. Only a cold start uses the wall clock. Everything after that relies on the boot clock.

#![expect(clippy::disallowed_methods, reason = "the one reader of clocks")]

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};
use tokio::time::{Interval, MissedTickBehavior, interval_at};

use crate::model::Timestamp;
use crate::platform::system::{self, Instant};

/// The clock that counts sleep. On macOS the monotonic clock does.
#[cfg(target_os = "linux")]
const BOOT_CLOCK: ClockId = ClockId::Boottime;
#[cfg(not(target_os = "linux"))]
const BOOT_CLOCK: ClockId = ClockId::Monotonic;

/// The source of time.
pub trait Clock: Send + Sync + 'static {
    /// Wall time in milliseconds since the Unix epoch. It may jump in either direction.
    fn wall(&self) -> Timestamp;

    /// Time since the machine started, sleep included. Never goes back.
    fn boot(&self) -> Duration;
}

/// The clocks of the machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn wall(&self) -> Timestamp {
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Timestamp(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
    }

    fn boot(&self) -> Duration {
        let time = clock_gettime(BOOT_CLOCK);
        let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
        Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or(0))
    }
}

/// Clocks for tests, which move only when a test moves them.
#[derive(Debug, Default)]
pub struct ManualClock {
    wall_ms: AtomicU64,
    boot_ns: AtomicU64,
}

impl ManualClock {
    /// Clocks with wall time `wall` and no time since boot.
    pub fn new(wall: Timestamp) -> ManualClock {
        ManualClock { wall_ms: AtomicU64::new(wall.0), boot_ns: AtomicU64::new(0) }
    }

    /// Lets time pass on both clocks.
    pub fn advance(&self, by: Duration) {
        let nanos = u64::try_from(by.as_nanos()).unwrap_or(u64::MAX);
        self.boot_ns.fetch_add(nanos, Ordering::SeqCst);
        self.wall_ms.fetch_add(nanos / 1_000_000, Ordering::SeqCst);
    }

    /// Steps the wall clock, as an administrator would. No time passes.
    pub fn set_wall(&self, wall: Timestamp) {
        self.wall_ms.store(wall.0, Ordering::SeqCst);
    }
}

impl Clock for ManualClock {
    fn wall(&self) -> Timestamp {
        Timestamp(self.wall_ms.load(Ordering::SeqCst))
    }

    fn boot(&self) -> Duration {
        Duration::from_nanos(self.boot_ns.load(Ordering::SeqCst))
    }
}

/// Ticks of an interval, the first at once. All intervals count from one moment, so that an idle thread wakes once for
/// several of them. Missed ticks are skipped.
pub(crate) fn ticks(every: Duration) -> Interval {
    let now = tokio::time::Instant::now();
    let phase = Duration::from_nanos(((now - system::origin()).as_nanos() % every.as_nanos()) as u64);
    let mut ticks = interval_at(now - phase, every);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

/// Measures how long something takes.
#[derive(Clone, Copy, Debug)]
pub struct Stopwatch(Instant);

impl Stopwatch {
    /// Starts measuring.
    pub fn start() -> Stopwatch {
        Stopwatch(Instant::now())
    }

    /// Time since the start.
    pub fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}
