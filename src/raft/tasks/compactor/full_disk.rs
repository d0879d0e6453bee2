//! Frees all space that snapshots and purges can free, even if that ends the undo window.

use tokio::time::{Duration, Instant, timeout};

use super::compaction::Compactor;
use crate::platform::boxed::spawn_blocking;
use crate::raft::AdminError;
use crate::raft::log::sync_wal;
use crate::storage::wal::Room;

/// How often a node checks for the space that it has freed.
pub(crate) const DISK_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// How long freed segments may take to become room for the next one.
pub(crate) const FREED_SPACE_TIMEOUT: Duration = Duration::from_secs(1);

/// How often a node logs that it has given up its undo window.
const UNDO_LOG_INTERVAL: Duration = Duration::from_secs(60);

impl Compactor {
    /// Purges the log up to the newest snapshot. If that frees too little, takes a new snapshot and purges
    /// again.
    pub(crate) async fn free_space(&self) -> Result<(), AdminError> {
        let before = self.wal.stats().segments;
        if let Some(index) = self.snapshots.index() {
            // This snapshot is known to be whole: it was verified when it was written, or at the start.
            self.purge_to(index).await?;
        }
        // Much of the log may be newer than that snapshot. Then only a new one frees it.
        let end = Instant::now() + FREED_SPACE_TIMEOUT / 4;
        while self.wal.stats().segments < before && Instant::now() < end {
            if self.wal.room() == Room::Ample {
                return Ok(());
            }
            tokio::time::sleep(DISK_CHECK_INTERVAL / 5).await;
        }
        // If the newest snapshot has all entries, this returns its index. The purge is still needed: a scheduled
        // snapshot may have come during the wait, and that keeps the log back to the older snapshot.
        let index = self.take_snapshot_in_need().await?;
        self.purge_to(index).await
    }

    /// Removes the log up to the snapshot that ends at `index`, and the snapshots before that one.
    async fn purge_to(&self, index: u64) -> Result<(), AdminError> {
        // The policy may have taken this snapshot a moment ago.
        self.announce_snapshot(index).await?;
        self.log_lost_undo(index);
        self.purge(index).await?;
        // A slow purge does not mean that it frees nothing.
        timeout(FREED_SPACE_TIMEOUT, self.purged_to(index)).await.map_err(|_| AdminError::Busy)??;
        // In interval mode, the log keeps the purged segments until its next sync.
        _ = timeout(FREED_SPACE_TIMEOUT, sync_wal(&self.wal)).await;
        // Without their log, older snapshots replace nothing.
        let snapshots = self.snapshots.clone();
        if let Ok(Err(error)) = spawn_blocking(move || snapshots.drop_before(index)).await {
            tracing::warn!(%error, "older snapshots could not be removed");
        }
        Ok(())
    }

    /// Warns if a purge up to `index` ends the undo of a flush, or shortens the undo window.
    fn log_lost_undo(&self, index: u64) {
        let Some(oldest) = self.snapshots.oldest().filter(|oldest| oldest.index < index) else { return };
        let mut logged = self.undo_logged.lock();
        if (oldest.index + 1..=index).contains(&self.replica.readings.flushes.last_index()) {
            tracing::warn!(
                "the disk is full, so this node drops the state before the last flush: it can no longer undo that"
            );
        } else if self.sizer.sizing().has_undo_window
            && logged.is_none_or(|at| at.elapsed() >= UNDO_LOG_INTERVAL)
        {
            *logged = Some(Instant::now());
            tracing::warn!(
                "the disk is full, so this node gives up its undo window: undo reaches back to its newest snapshot"
            );
        }
    }
}
