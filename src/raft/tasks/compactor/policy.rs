//! Decides when the node takes a snapshot by itself.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use tokio::time::{Duration, Instant, timeout};

use super::compaction::Compactor;
use crate::model::sizing::DiskSizes;
use crate::platform::boxed::spawn_blocking;
use crate::platform::clock::ticks;
use crate::raft::AdminError;
use crate::raft::recovery::Losses;
use crate::raft::tasks::SECOND;

/// Delay after a failed snapshot before the next attempt.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// The node frees segments once they have taken too much space for this long.
const SHRINK_DELAY: Duration = Duration::from_secs(3);

/// A stuck member is worth a new snapshot once the store has shrunk by this fraction.
const SHRINK_DIVISOR: u64 = 16;

/// A lower limit is worth a snapshot only if the store has shrunk by this much.
const SHRUNK_BYTES: u64 = 4 << 20;

impl Compactor {
    /// Takes snapshots by policy, and purges the log behind them.
    pub(crate) async fn run(self: Arc<Self>) {
        self.snapshots.check_older();
        self.tasks.until_stopped(self.find_earlier_flushes()).await;
        let mut ticks = ticks(SECOND);
        let mut retry_at = Instant::now();
        let mut shrink_at = Instant::now() + SHRINK_DELAY;
        loop {
            let is_tick = tokio::select! {
                biased;
                is_running = self.tasks.next_tick(&mut ticks) => if is_running { true } else { return },
                () = self.snapshot_due.notified() => false,
            };
            let sizes = self.sizer.disk_sizes();
            if sizes.max_segment_files_bytes.is_none_or(|bytes| self.wal.file_bytes() <= bytes)
                || self.wal.lack().is_some()
            {
                shrink_at = Instant::now() + SHRINK_DELAY;
            }
            if Instant::now() >= retry_at
                && (self.snapshot_is_due(&sizes) || is_tick && Instant::now() >= shrink_at && self.leave_segment().await)
                // A dump may have the permit for a while.
                && self.snapshots.permit().await.is_ok()
                && let Err(error) = self.snapshot_and_purge().await
                && !matches!(error, AdminError::Busy | AdminError::Unavailable)
            {
                tracing::warn!(%error, "the snapshot failed; retrying in {RETRY_DELAY:?}");
                retry_at = Instant::now() + RETRY_DELAY;
            }
        }
    }

    /// As a bounded log grows, this starts a snapshot, then hurries it, and then slows the writers.
    pub(crate) fn bound_log(&self, sizes: &DiskSizes, log_bytes: u64) {
        let new_bytes = self.bytes_since_snapshot(sizes);
        let is_due = sizes.max_log_bytes.is_some() && new_bytes >= sizes.every_bytes;
        if is_due {
            self.snapshot_due.notify_one();
            if new_bytes >= sizes.every_bytes + sizes.every_bytes / 8 {
                self.snapshots.hurry();
            }
        }
        // No snapshot shortens the log during the search for flushes.
        let is_too_long = is_due
            && self.replica.readings.flushes.is_complete()
            && Some(log_bytes) > sizes.max_log_bytes
            && !self.snapshots.saves().has_failed;
        self.batcher.set_log_too_long(is_too_long);
    }

    fn snapshot_is_due(&self, sizes: &DiskSizes) -> bool {
        let entries = self.replica.applied_index().saturating_sub(self.last_snapshot.index.load(Relaxed));
        let age_s = self.last_snapshot.taken.lock().elapsed().as_secs();
        let is_long = entries >= sizes.every_entries || self.bytes_since_snapshot(sizes) >= sizes.every_bytes;
        let is_wanted = self.is_smaller_snapshot_wanted() || self.needs_smaller_snapshot();
        self.snapshots.is_damaged() || entries > 0 && (is_long || is_wanted || age_s >= self.snapshot_every_s)
    }

    /// Whether the store has shrunk while a member is stuck. A new snapshot may fit where the log and the last one do not.
    fn is_smaller_snapshot_wanted(&self) -> bool {
        let bytes = self.replica.readings.bytes();
        let peak_bytes = self.last_snapshot.peak_bytes.fetch_max(bytes, Relaxed);
        bytes < peak_bytes - peak_bytes / SHRINK_DIVISOR
            && self.batcher.term().is_some()
            && self.leader.membership().nodes().any(|(id, _)| self.roster.is_stuck(*id))
    }

    /// Whether a start would pass through a store far above the limit, although the store is within it now. That happens
    /// after a limit was lowered, and the start may be in a container for the new one.
    pub(crate) fn needs_smaller_snapshot(&self) -> bool {
        let readings = &self.replica.readings;
        let peak_bytes = self.last_snapshot.peak_bytes.load(Relaxed).min(readings.peak_bytes.load(Relaxed));
        let max_bytes = readings.max_bytes();
        (1..=max_bytes).contains(&readings.bytes().max(1))
            && peak_bytes > max_bytes.saturating_add(SHRUNK_BYTES.max(max_bytes / 4))
    }

    /// The log since the last snapshot of the policy.
    fn bytes_since_snapshot(&self, sizes: &DiskSizes) -> u64 {
        let appended =
            self.wal.stats().appended_bytes.saturating_sub(self.last_snapshot.appended_bytes.load(Relaxed));
        appended + self.last_snapshot.carried_bytes.load(Relaxed).saturating_sub(sizes.keep_bytes)
    }

    /// Writes an entry to a new segment. Two snapshots from there on free all earlier segments.
    async fn leave_segment(&self) -> bool {
        if self.batcher.term().is_none() || self.roll().await.is_err() {
            return false;
        }
        let index = self.replica.applied_index();
        self.batcher.tick();
        timeout(SECOND, self.replica.reached(index + 1)).await.is_ok()
    }

    /// Looks for flushes before the newest snapshot, where the start has replayed nothing.
    async fn find_earlier_flushes(&self) {
        let mut earlier = Vec::new();
        if let Some(range) = self.snapshots.retention().unsearched().filter(|range| !range.is_empty()) {
            let log = self.log.clone();
            let root = self.directory.wal();
            match spawn_blocking(move || Losses::of_log(&log, &root, range)).await {
                Ok(Ok(found)) => earlier.extend(found.flushes.iter().map(|flush| (flush.index, flush.at))),
                Ok(Err(error)) => tracing::warn!(%error, "cannot search the log for a flush"),
                Err(_) => {}
            }
        }
        self.replica.readings.flushes.complete(earlier);
    }
}
