//! Counts the atomic requests that use more than one hash slot. A second shard makes them fail, so `shard add` warns.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::engine::commands::Crossing;
use crate::model::limits::MAX_RULE_PREFIX_BYTES;

/// A request is recent for one to two periods.
const PERIOD: Duration = Duration::from_secs(3_600);

/// With this many kinds of requests in a period, further ones count for their whole database.
const MAX_KINDS: usize = 32;

pub(crate) struct CrossSlotCount(Mutex<Counts>);

struct Counts {
    total: u64,
    since: Instant,
    /// The counts of the current period and of the one before.
    periods: [BTreeMap<Crossing, u64>; 2],
}

impl Default for CrossSlotCount {
    fn default() -> CrossSlotCount {
        CrossSlotCount(Mutex::new(Counts { total: 0, since: Instant::now(), periods: Default::default() }))
    }
}

impl CrossSlotCount {
    pub(crate) fn add(&self, mut crossing: Crossing) {
        let mut counts = self.0.lock();
        counts.rotate();
        counts.total += 1;
        let current = &mut counts.periods[0];
        let is_full = current.len() >= MAX_KINDS && !current.contains_key(&crossing);
        if is_full || crossing.scope.prefix.len() > MAX_RULE_PREFIX_BYTES {
            crossing.scope.prefix = Bytes::new();
        }
        *current.entry(crossing).or_default() += 1;
    }

    pub(crate) fn total(&self) -> u64 {
        self.0.lock().total
    }

    /// The kinds of recent requests, with their numbers. A kind may occur twice.
    pub(crate) fn recent(&self) -> Vec<(Crossing, u64)> {
        let mut counts = self.0.lock();
        counts.rotate();
        counts.periods.iter().flatten().map(|(crossing, count)| (crossing.clone(), *count)).collect()
    }
}

impl Counts {
    fn rotate(&mut self) {
        while self.since.elapsed() >= PERIOD {
            self.since += PERIOD;
            self.periods = [BTreeMap::new(), std::mem::take(&mut self.periods[0])];
        }
    }
}
