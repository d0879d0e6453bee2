//! Percentiles of durations, from counts by bucket.

use crate::platform::telemetry::metrics::DURATION_BOUNDS_US;
use crate::storage::history::Durations;

/// Microseconds in a millisecond.
const MILLI_US: f64 = 1_000.0;

/// Durations that half, 95 and 99 of 100 stay within, in milliseconds. As in Prometheus, buckets fill evenly.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Percentiles {
    /// Half of them.
    pub(crate) p50_ms: f64,
    /// 95 of 100.
    pub(crate) p95_ms: f64,
    /// 99 of 100.
    pub(crate) p99_ms: f64,
}

impl Percentiles {
    /// `None` where nothing was counted.
    pub(crate) fn of(counts: &Durations) -> Option<Percentiles> {
        let all: u64 = counts.iter().sum();
        let at = |share: f64| quantile(counts, all as f64 * share) / MILLI_US;
        (all > 0).then(|| Percentiles { p50_ms: at(0.5), p95_ms: at(0.95), p99_ms: at(0.99) })
    }
}

/// The duration above `wanted` others, in microseconds. `counts` has the buckets of [`DURATION_BOUNDS_US`].
pub(crate) fn quantile(counts: &[u64], wanted: f64) -> f64 {
    let (mut below, mut lower) = (0.0, 0.0);
    for (count, upper) in counts.iter().zip(DURATION_BOUNDS_US) {
        let (count, upper) = (*count as f64, *upper as f64);
        if count > 0.0 && below + count >= wanted {
            return lower + (upper - lower) * (wanted - below) / count;
        }
        below += count;
        lower = upper;
    }
    // It lies above all bounds: nobody knows how far.
    lower
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_lie_in_their_bucket() {
        let mut counts = Durations::default();
        assert_eq!(Percentiles::of(&counts), None);
        // 90 up to 50 us, 8 up to 1 ms, 2 beyond 5 s.
        (counts[0], counts[4], counts[16]) = (90, 8, 2);
        let percentiles = Percentiles::of(&counts).expect("there are some");
        assert!((percentiles.p50_ms - 0.050 * 50.0 / 90.0).abs() < 1e-9);
        assert!((percentiles.p95_ms - (0.5 + 0.5 * 5.0 / 8.0)).abs() < 1e-9);
        assert_eq!(percentiles.p99_ms, 5_000.0);
    }
}
