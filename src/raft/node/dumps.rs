//! Reads of the whole store for files outside the data directory.

use std::io;

use tokio::time::{Duration, Instant, sleep};

use super::group::Group;
use super::handle::Node;
use crate::model::ClockOffset;
use crate::sizing::snapshot_space_bytes;
use crate::snapshot::{DataVersion, LiveContents};

/// Maximum wait of the last dump for entries in flight. A later one only keeps the next start from loading changed files.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(5);
const IN_FLIGHT_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// The store of this node as the source of a dump.
#[derive(Clone, Copy)]
pub(crate) struct Dumps<'a> {
    group: &'a Group,
}

impl Node {
    pub(crate) fn dumps(&self) -> Dumps<'_> {
        Dumps { group: &self.group }
    }
}

impl Dumps<'_> {
    /// Takes the lock of the store.
    pub(crate) fn data_version(self) -> DataVersion {
        DataVersion::of(&self.group.replica.read())
    }

    /// The offset of the voters. While no leader has told it, that of this node's own clock.
    pub(crate) fn clock_offset(self) -> ClockOffset {
        let time = &self.group.time;
        time.agreed_offset().unwrap_or_else(|| ClockOffset::from_millis(time.offset_ms()))
    }

    /// Runs blocking work on the state that this node has applied. Snapshots wait meanwhile.
    pub(crate) async fn read_live<T: Send + 'static>(
        self,
        work: impl FnOnce(LiveContents<'_>) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.group.snapshots.read_live(&self.group.replica, work).await.map_err(io::Error::other)?
    }

    /// Prepares the last dump of a node that is about to close: no snapshot delays it. A node without peers also stops
    /// its own entries, because version 0.4 would take the expiry of a hash field for a write after the dump.
    pub(crate) async fn prepare_last_dump(self) {
        self.group.snapshots.stop();
        if self.group.leader.membership().nodes().count() == 1 {
            self.group.batcher.close();
            let deadline = Instant::now() + IN_FLIGHT_TIMEOUT;
            while !self.group.batcher.is_idle() && Instant::now() < deadline {
                sleep(IN_FLIGHT_CHECK_INTERVAL).await;
            }
        }
    }

    /// The free space that other files must leave: for the log, and for the snapshot that shortens it. Blocks.
    pub(crate) fn needed_disk_bytes(self) -> u64 {
        let store_bytes = self.group.replica.read().bytes();
        let reserved_bytes =
            self.group.host.ballast.bytes().unwrap_or(0) + self.group.snapshots.older_bytes();
        self.group.host.wal.needed_bytes() + snapshot_space_bytes(store_bytes).saturating_sub(reserved_bytes)
    }
}
