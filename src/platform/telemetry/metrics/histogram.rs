//! Histograms that many threads update without a lock.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Bucket bounds for the duration of a request, in microseconds: 1-2-5 from 50 us to 5 s.
pub(crate) const DURATION_BOUNDS_US: &[u64] = &[
    50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000, 1_000_000,
    2_000_000, 5_000_000,
];

/// Counts values by their size.
#[derive(Debug)]
pub(crate) struct Histogram {
    /// Upper bounds of the buckets, ascending.
    bounds: &'static [u64],
    /// Number of values in each bucket. The last one holds the values above all bounds.
    counts: Box<[AtomicU64]>,
    sum: AtomicU64,
}

impl Histogram {
    /// An empty histogram.
    pub(crate) fn new(bounds: &'static [u64]) -> Histogram {
        let counts = (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect();
        Histogram { bounds, counts, sum: AtomicU64::new(0) }
    }

    /// Adds a value.
    pub(crate) fn record(&self, value: u64) {
        self.record_many(value, 1);
    }

    /// Adds a value so many times.
    pub(crate) fn record_many(&self, value: u64, times: u64) {
        let bucket = self.bounds.partition_point(|bound| *bound < value);
        if let Some(count) = self.counts.get(bucket) {
            count.fetch_add(times, Ordering::Relaxed);
        }
        self.sum.fetch_add(value.saturating_mul(times), Ordering::Relaxed);
    }

    /// Adds a duration to a histogram of microseconds.
    pub(crate) fn record_micros(&self, duration: Duration) {
        self.record(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX));
    }

    /// Adds a duration to a histogram of milliseconds.
    pub(crate) fn record_millis(&self, duration: Duration) {
        self.record(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
    }

    /// The present content.
    pub(crate) fn distribution(&self) -> Distribution {
        Distribution {
            bounds: self.bounds,
            counts: self.counts.iter().map(|count| count.load(Ordering::Relaxed)).collect(),
            sum: self.sum.load(Ordering::Relaxed),
        }
    }
}

/// The content of a histogram at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Distribution {
    /// Upper bounds of the buckets, ascending.
    pub(crate) bounds: &'static [u64],
    /// Number of values in each bucket. There is one more bucket than bounds: the last one holds the values
    /// above all bounds.
    pub(crate) counts: Vec<u64>,
    /// Sum of all values.
    pub(crate) sum: u64,
}

impl Distribution {
    /// Number of values.
    pub(crate) fn count(&self) -> u64 {
        self.counts.iter().sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a value on a bound belongs to the bucket below it, as in Prometheus, and none is lost above the
    /// last bound.
    #[test]
    fn values_fall_at_or_below_their_bound() {
        let histogram = Histogram::new(DURATION_BOUNDS_US);
        [0, 50, 51, 5_000_000, 5_000_001].iter().for_each(|value| histogram.record(*value));
        histogram.record_micros(Duration::from_millis(1));
        let held = histogram.distribution();
        assert_eq!((held.counts[0], held.counts[1], held.counts[4]), (2, 1, 1));
        assert_eq!((held.counts[15], held.counts[16]), (1, 1));
        assert_eq!((held.count(), held.sum), (6, 10_001_102));
    }
}
