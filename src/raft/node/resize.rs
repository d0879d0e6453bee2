//! Applies the sizes that follow from the load of a node.

use std::sync::atomic::Ordering::Relaxed;

use tokio::time::{Duration, sleep, timeout};

use super::group::Group;
use super::maintenance::SECOND;
use super::memory::{FirstReports, Warnings};
use crate::model::sizing::{DiskSizes, Load};

/// How often the sizes follow the load while entries arrive. A small store takes its size in writes within a few of these.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);

impl Group {
    /// Keeps the sizes up to date. Never returns.
    pub(super) async fn follow_load(&self) {
        // The peak of the replayed log counts too.
        self.sizer.measure(&self.host.wal, self.replica.readings.peak_bytes.load(Relaxed), 0);
        let mut warnings = Warnings::default();
        let mut first_reports = FirstReports::default();
        loop {
            let index = self.replica.applied_index();
            let load = self.load();
            let sizing = self.sizer.sizing();
            let disk = sizing.disk_sizes(&load);
            let memory = sizing.memory_sizes(&load);
            self.host.wal.resize(disk.segment_bytes, memory.cache_bytes);
            self.replica.feed.resize(memory.feed_bytes, memory.unread_feed_bytes);
            self.indexes.drop_idle();
            self.snapshots.resize_side_buffer(memory.side_buffer_bytes);
            self.bound_log(&disk, load.log_bytes);
            self.follow_voters(&mut warnings);
            let awaits_reports = self.follow_spare_memory(&mut first_reports);
            sleep(BUSY_INTERVAL).await;
            if !awaits_reports {
                _ = timeout(SECOND, self.replica.reached(index + 1)).await;
            }
        }
    }

    pub(super) fn disk_sizes(&self) -> DiskSizes {
        let load = self.load();
        self.sizer.sizing().disk_sizes(&load)
    }

    pub(super) fn load(&self) -> Load {
        let readings = &self.replica.readings;
        let flush_index = readings.flushes.last_index();
        Load {
            max_bytes: readings.max_bytes(),
            has_flush: self.snapshots.oldest().is_some_and(|oldest| oldest.index < flush_index),
            ..self.sizer.measure(&self.host.wal, readings.bytes(), self.batcher.memory.resident_bytes())
        }
    }

    /// As a bounded log grows, this starts a snapshot, then hurries it, and then slows the writers.
    fn bound_log(&self, sizes: &DiskSizes, log_bytes: u64) {
        let new_bytes = self.bytes_since_snapshot(sizes);
        let is_due = sizes.max_log_bytes.is_some() && new_bytes >= sizes.every_bytes;
        if is_due {
            self.sizer.snapshot_due.notify_one();
            if new_bytes >= sizes.every_bytes + sizes.every_bytes / 8 {
                self.snapshots.hurry();
            }
        }
        // No snapshot shortens the log during the search for flushes.
        let is_too_long = is_due
            && self.replica.readings.flushes.is_complete()
            && Some(log_bytes) > sizes.max_log_bytes
            && !self.snapshots.saves().has_failed;
        self.batcher.is_log_too_long.store(is_too_long, Relaxed);
    }
}
