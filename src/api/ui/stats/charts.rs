//! The charts of the statistics page.

use crate::api::ui::words::{number, size};
use crate::service::{ClusterPoint, Percentiles, Point};

/// The unit of a chart's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Count,
    PerSecond,
    Percent,
    Millis,
    Bytes,
}

impl Unit {
    /// Its name in `assets/charts.js`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Unit::Count => "count",
            Unit::PerSecond => "per-second",
            Unit::Percent => "percent",
            Unit::Millis => "millis",
            Unit::Bytes => "bytes",
        }
    }

    /// A value with its unit.
    pub(super) fn written(self, value: f64) -> String {
        let short = |value: f64| {
            if value > 0.0 && value < 10.0 { format!("{value:.1}") } else { number(value.round() as u64) }
        };
        match self {
            Unit::Count => number(value.round() as u64),
            Unit::PerSecond => format!("{} /s", short(value)),
            Unit::Percent => format!("{value:.1} %"),
            Unit::Millis => format!("{} ms", short(value)),
            Unit::Bytes => size(value as u64),
        }
    }
}

/// A line of a chart.
pub(super) struct Line {
    pub(super) name: &'static str,
    /// Its value; `None` where nothing was measured.
    pub(super) of: fn(&ClusterPoint) -> Option<f64>,
}

/// A chart.
pub(super) struct Chart {
    pub(super) title: &'static str,
    pub(super) unit: Unit,
    pub(super) lines: &'static [Line],
}

/// All charts in the order of the page.
pub(super) const CHARTS: [Chart; 9] = [
    Chart {
        title: "Operations per second",
        unit: Unit::PerSecond,
        lines: &[
            Line { name: "get", of: |point| Some(point.figure("gets")) },
            Line { name: "set", of: |point| Some(point.figure("sets")) },
            Line { name: "delete", of: |point| Some(point.figure("deletes")) },
            Line { name: "other", of: |point| Some(point.figure("others")) },
        ],
    },
    Chart {
        title: "Latency",
        unit: Unit::Millis,
        lines: &[
            Line { name: "p50", of: |point| point.requests.map(|Percentiles { p50_ms, .. }| p50_ms) },
            Line { name: "p95", of: |point| point.requests.map(|Percentiles { p95_ms, .. }| p95_ms) },
            Line { name: "p99", of: |point| point.requests.map(|Percentiles { p99_ms, .. }| p99_ms) },
        ],
    },
    Chart {
        title: "Errors per second",
        unit: Unit::PerSecond,
        lines: &[Line { name: "errors", of: |point| Some(point.errors_per_second) }],
    },
    Chart {
        title: "Hit ratio",
        unit: Unit::Percent,
        lines: &[Line { name: "hits", of: |point| hit_percent(point) }],
    },
    Chart {
        title: "Memory",
        unit: Unit::Bytes,
        lines: &[
            Line { name: "used", of: |point| Some(point.figure("bytes")) },
            Line { name: "limit", of: |point| Some(point.figure("max_bytes")).filter(|limit| *limit > 0.0) },
        ],
    },
    Chart {
        title: "Keys",
        unit: Unit::Count,
        lines: &[Line { name: "keys", of: |point| Some(point.figure("keys")) }],
    },
    Chart {
        title: "Expired and evicted keys",
        unit: Unit::PerSecond,
        lines: &[
            Line { name: "expired", of: |point| Some(point.figure("expirations")) },
            Line { name: "evicted", of: |point| Some(point.figure("evictions")) },
        ],
    },
    Chart {
        title: "WAL size",
        unit: Unit::Bytes,
        lines: &[Line { name: "size", of: |point| Some(point.figure("wal_bytes")) }],
    },
    Chart {
        title: "WAL fsync latency",
        unit: Unit::Millis,
        lines: &[
            Line { name: "p50", of: |point| point.syncs.map(|Percentiles { p50_ms, .. }| p50_ms) },
            Line { name: "p99", of: |point| point.syncs.map(|Percentiles { p99_ms, .. }| p99_ms) },
        ],
    },
];

/// Share of the reads that found a value.
pub(super) fn hit_percent(point: &Point) -> Option<f64> {
    let (hits, misses) = (point.figure("hits"), point.figure("misses"));
    (hits + misses > 0.0).then(|| hits / (hits + misses) * 100.0)
}

/// The values of all lines of all charts, in order.
pub(in crate::api::ui) fn values(point: &ClusterPoint) -> Vec<Option<f64>> {
    let lines = CHARTS.iter().flat_map(|chart| chart.lines);
    lines.map(|line| (line.of)(point).map(rounded)).collect()
}

/// Rounds to four digits. They are enough for a chart, and make a short document.
fn rounded(value: f64) -> f64 {
    if value == 0.0 || !value.is_finite() {
        return 0.0;
    }
    let unit = 10_f64.powi(3 - value.abs().log10().floor() as i32);
    (value * unit).round() / unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_keep_four_digits() {
        let values = [0.0, 12_345.6, 0.012_345, 99.999, 1_073_741_824.0].map(rounded);
        assert_eq!(values, [0.0, 12_350.0, 0.012_35, 100.0, 1_074_000_000.0]);
    }

    #[test]
    fn values_have_units() {
        let written = [
            Unit::Count.written(1_204.4),
            Unit::PerSecond.written(0.0),
            Unit::PerSecond.written(0.25),
            Unit::PerSecond.written(12_480.0),
            Unit::Percent.written(94.23),
            Unit::Millis.written(1.94),
            Unit::Bytes.written(536_870_912.0),
        ];
        assert_eq!(written, ["1,204", "0 /s", "0.2 /s", "12,480 /s", "94.2 %", "1.9 ms", "512.0 MiB"]);
    }
}
