//! [`Sizer`]: the sizing of a node, and the parts of its load that depend on the past.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use super::memory_limit::MemoryLimit;
use crate::model::sizing::{DiskSizes, Load, Sizing};
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::storage::wal::Wal;

/// How often the rate of writes and the size of the disk are measured.
const MEASURE_INTERVAL: Duration = Duration::from_secs(1);

/// A peak of the data counts for one to two of these.
const PEAK_WINDOW: Duration = Duration::from_secs(3_600);

/// Buffers stay small for this long after memory was short.
const SHORTAGE_TIME: Duration = Duration::from_secs(60);

pub(crate) struct Sizer {
    state: Mutex<State>,
    wal: Wal,
    replica: Arc<Replica>,
    snapshots: Snapshots,
    memory: Arc<MemoryLimit>,
}

struct State {
    sizing: Sizing,
    /// The peaks of the data in the last window and in this one.
    peaks: [u64; 2],
    window_end: Instant,
    /// The appended bytes at the last measurement of the rate.
    appended_bytes: u64,
    measured_at: Instant,
    log_bytes_per_s: u64,
    short_until: Instant,
}

impl Sizer {
    pub(crate) fn new(
        sizing: Sizing,
        wal: Wal,
        replica: Arc<Replica>,
        snapshots: Snapshots,
        memory: Arc<MemoryLimit>,
    ) -> Sizer {
        let now = Instant::now();
        let state = State {
            sizing,
            peaks: [0; 2],
            window_end: now + PEAK_WINDOW,
            appended_bytes: 0,
            measured_at: now,
            log_bytes_per_s: 0,
            short_until: now,
        };
        Sizer { state: Mutex::new(state), wal, replica, snapshots, memory }
    }

    pub(crate) fn sizing(&self) -> Sizing {
        self.state.lock().sizing
    }

    pub(crate) fn resize_container(&self, container_bytes: Option<u64>) {
        self.state.lock().sizing.container_bytes = container_bytes;
    }

    /// Counts the peak of the log that the start has replayed.
    pub(crate) fn note_replayed_peak(&self) {
        self.measure(self.replica.readings.peak_bytes.load(Relaxed), 0);
    }

    pub(crate) fn disk_sizes(&self) -> DiskSizes {
        let load = self.load();
        self.sizing().disk_sizes(&load)
    }

    /// The state from which the sizes of this node follow.
    pub(crate) fn load(&self) -> Load {
        let readings = &self.replica.readings;
        let flush_index = readings.flushes.last_index();
        Load {
            max_bytes: readings.max_bytes(),
            has_flush: self.snapshots.oldest().is_some_and(|oldest| oldest.index < flush_index),
            ..self.measure(readings.bytes(), self.memory.resident_bytes())
        }
    }

    /// Takes the present measurements. The result lacks the limit and the flushes of the store.
    fn measure(&self, data_bytes: u64, resident_bytes: u64) -> Load {
        let now = Instant::now();
        let mut state = self.state.lock();
        let log = self.wal.stats();
        if now >= state.measured_at + MEASURE_INTERVAL {
            state.log_bytes_per_s = (log.appended_bytes - state.appended_bytes) * 1_000
                / (now - state.measured_at).as_millis() as u64;
            state.appended_bytes = log.appended_bytes;
            state.measured_at = now;
            let space = self.wal.disk_space();
            state.sizing = state.sizing.on_disk(space.size_bytes);
            state.sizing.log_space_bytes = space.free_bytes.saturating_add(log.bytes);
        }
        if now >= state.window_end {
            state.peaks = [state.peaks[1], 0];
            state.window_end = now + PEAK_WINDOW;
        }
        state.peaks[1] = state.peaks[1].max(data_bytes);
        if resident_bytes >= state.sizing.pressure_bytes() {
            state.short_until = now + SHORTAGE_TIME;
        }
        Load {
            data_bytes: state.peaks[0].max(state.peaks[1]),
            log_bytes: log.bytes,
            // A burst counts from its start, because a small store would take many snapshots in its first second.
            log_bytes_per_s: state.log_bytes_per_s.max(log.appended_bytes - state.appended_bytes),
            is_short_of_memory: now < state.short_until,
            ..Load::default()
        }
    }
}
