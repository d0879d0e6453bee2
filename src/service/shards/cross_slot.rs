//! Counts the atomic requests that use more than one hash slot. A second shard makes them fail, so `shard add` warns.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// A request is recent for one to two periods.
const PERIOD: Duration = Duration::from_secs(3_600);

pub(in crate::service) struct CrossSlotCount(Mutex<Counts>);

struct Counts {
    total: u64,
    since: Instant,
    /// The counts of the current period and of the one before.
    periods: [u64; 2],
}

impl Default for CrossSlotCount {
    fn default() -> CrossSlotCount {
        CrossSlotCount(Mutex::new(Counts { total: 0, since: Instant::now(), periods: [0; 2] }))
    }
}

impl CrossSlotCount {
    pub(in crate::service) fn add(&self) {
        let mut counts = self.0.lock();
        counts.rotate();
        counts.total += 1;
        counts.periods[0] += 1;
    }

    pub(in crate::service) fn total(&self) -> u64 {
        self.0.lock().total
    }

    pub(in crate::service) fn recent(&self) -> u64 {
        let mut counts = self.0.lock();
        counts.rotate();
        counts.periods.iter().sum()
    }
}

impl Counts {
    fn rotate(&mut self) {
        while self.since.elapsed() >= PERIOD {
            (self.since, self.periods) = (self.since + PERIOD, [0, self.periods[0]]);
        }
    }
}
