//! Counts telemetry that was lost, for metrics.

use std::sync::atomic::{AtomicU64, Ordering};

/// A kind of telemetry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    /// Spans.
    Traces,
    /// Reports of metrics.
    Metrics,
}

impl Signal {
    /// All kinds.
    pub(crate) const ALL: [Signal; 2] = [Signal::Traces, Signal::Metrics];

    /// The name in metrics.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Signal::Traces => "traces",
            Signal::Metrics => "metrics",
        }
    }
}

/// Losses since the process started, by [`Signal`].
static DROPPED: [AtomicU64; Signal::ALL.len()] = [AtomicU64::new(0), AtomicU64::new(0)];

/// Adds to the losses of a signal.
pub(super) fn drop_some(signal: Signal, count: u64) {
    if let Some(dropped) = DROPPED.get(signal as usize) {
        dropped.fetch_add(count, Ordering::Relaxed);
    }
}

/// Number of spans, or of reports of metrics, that were lost since the process started: no receiver took
/// them, or too many were waiting.
pub(crate) fn dropped(signal: Signal) -> u64 {
    DROPPED.get(signal as usize).map_or(0, |dropped| dropped.load(Ordering::Relaxed))
}
