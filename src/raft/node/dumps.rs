//! Reads of the whole store for files outside the data directory.

use std::io;
use std::sync::atomic::Ordering::Relaxed;

use tokio::time::{Duration, Instant, sleep};

use super::handle::Node;
use crate::model::ClockOffset;
use crate::sizing::snapshot_space_bytes;
use crate::snapshot::{DataVersion, LiveContents};

/// Maximum wait of the last dump for entries in flight. A later one only keeps the next start from loading changed files.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(5);
const IN_FLIGHT_CHECK_INTERVAL: Duration = Duration::from_millis(5);

impl Node {
    /// Takes the lock of the store.
    pub(crate) fn data_version(&self) -> DataVersion {
        DataVersion::of(&self.group.replica.read())
    }

    pub(crate) fn clock_offset(&self) -> ClockOffset {
        ClockOffset::from_millis(self.group.time.offset_ms())
    }

    /// Runs blocking work on the state that this node has applied. Snapshots wait meanwhile.
    pub(crate) async fn read_live<T: Send + 'static>(
        &self,
        work: impl FnOnce(LiveContents<'_>) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.group.snapshots.read_live(&self.group.replica, work).await.map_err(io::Error::other)?
    }

    /// Shows in the status of the cluster that this member has files of Redis from elsewhere.
    pub(crate) fn note_foreign_files(&self) {
        self.group.members.has_foreign_files.store(true, Relaxed);
    }

    /// Prepares the last dump of a node that is about to close: no snapshot delays it. A node without peers also stops
    /// its own entries, because version 0.4 would take the expiry of a hash field for a write after the dump.
    pub(crate) async fn prepare_last_dump(&self) {
        self.group.snapshots.stop();
        if self.peer_addresses().len() == 1 {
            self.group.batcher.close();
            let deadline = Instant::now() + IN_FLIGHT_TIMEOUT;
            while !self.group.batcher.is_idle() && Instant::now() < deadline {
                sleep(IN_FLIGHT_CHECK_INTERVAL).await;
            }
        }
    }

    /// Whether further files would take a container past its limit.
    pub(crate) fn lacks_memory_for_files(&self) -> bool {
        self.sizing().has_files_in_container()
            && self.group.batcher.memory.resident_bytes() >= self.sizing().throttle_bytes()
    }

    /// The free space that other files must leave: for the log, and for the snapshot that shortens it. Blocks.
    pub(crate) fn needed_disk_bytes(&self) -> u64 {
        let store_bytes = self.group.replica.read().bytes();
        let reserved_bytes = self.host.ballast.bytes().unwrap_or(0) + self.group.snapshots.older_bytes();
        self.host.wal.needed_bytes() + snapshot_space_bytes(store_bytes).saturating_sub(reserved_bytes)
    }
}
