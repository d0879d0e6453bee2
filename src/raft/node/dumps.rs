//! [`Dumps`]: reads of the whole store for files outside the data directory.

use std::io;
use std::sync::Arc;

use tokio::time::{Duration, Instant, sleep};

use crate::model::ClockOffset;
use crate::model::sizing::snapshot_space_bytes;
use crate::platform::disk::Ballast;
use crate::raft::parts::Parts;
use crate::raft::read::LeaderTracker;
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::raft::tasks::Epochs;
use crate::raft::time::ClusterTime;
use crate::raft::write::Batcher;
use crate::storage::snapshot::{DataVersion, LiveContents};
use crate::storage::wal::Wal;

/// Maximum wait of the last dump for entries in flight. A later one only keeps the next start from loading changed files.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(5);
const IN_FLIGHT_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// The store of this node as the source of a dump.
pub(crate) struct Dumps {
    wal: Wal,
    ballast: Ballast,
    replica: Arc<Replica>,
    snapshots: Snapshots,
    time: Arc<ClusterTime>,
    leader: Arc<LeaderTracker>,
    batcher: Arc<Batcher>,
    epochs: Arc<Epochs>,
}

impl Dumps {
    pub(crate) fn new(parts: &Parts, epochs: Arc<Epochs>) -> Dumps {
        Dumps {
            wal: parts.wal.clone(),
            ballast: parts.ballast.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            time: parts.core.time.clone(),
            leader: parts.leader.clone(),
            batcher: parts.batcher.clone(),
            epochs,
        }
    }

    /// Takes the lock of the store.
    pub(crate) fn data_version(&self) -> DataVersion {
        DataVersion::of(&self.replica.read())
    }

    /// The number of revisions that this process has skipped, because the node may have lost writes.
    pub(crate) fn skipped_revisions(&self) -> u64 {
        self.epochs.skipped_revisions()
    }

    /// The offset of the voters. While no leader has told it, that of this node's own clock.
    pub(crate) fn clock_offset(&self) -> ClockOffset {
        let time = &self.time;
        time.agreed_offset().unwrap_or_else(|| ClockOffset::from_millis(time.offset_ms()))
    }

    /// Runs blocking work on the state that this node has applied. Snapshots wait meanwhile.
    pub(crate) async fn read_live<T: Send + 'static>(
        &self,
        work: impl FnOnce(LiveContents<'_>) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.snapshots.read_live(&self.replica, work).await.map_err(io::Error::other)?
    }

    /// Prepares the last dump of a node that is about to close: no snapshot delays it. A node without peers also stops
    /// its own entries, so that the dump has its last state.
    pub(crate) async fn prepare_last_dump(&self) {
        self.snapshots.stop();
        if self.leader.membership().nodes().count() == 1 {
            self.batcher.close();
            let deadline = Instant::now() + IN_FLIGHT_TIMEOUT;
            while !self.batcher.is_idle() && Instant::now() < deadline {
                sleep(IN_FLIGHT_CHECK_INTERVAL).await;
            }
        }
    }

    /// The free space that other files must leave: for the log, and for the snapshot that shortens it. Blocks.
    pub(crate) fn needed_disk_bytes(&self) -> u64 {
        let store_bytes = self.replica.read().bytes();
        let reserved_bytes = self.ballast.bytes().unwrap_or(0) + self.snapshots.older_bytes();
        self.wal.needed_bytes() + snapshot_space_bytes(store_bytes).saturating_sub(reserved_bytes)
    }
}
