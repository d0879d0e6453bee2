//! Reads of the whole store for files outside the data directory.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};

use super::backup::Backup;
use super::group::Group;
use super::handle::Node;
use super::maintenance::SECOND;
use crate::model::ClockOffset;
use crate::model::sizing::snapshot_space_bytes;
use crate::platform::boxed::boxed;
use crate::platform::clock::Stopwatch;
use crate::raft::AdminError;
use crate::raft::snapshots::SnapshotPermit;
use crate::raft::status::Taken;
use crate::storage::snapshot::{DataVersion, LiveContents, Sending};

/// Maximum wait of the last dump for entries in flight. A later one only keeps the next start from loading changed files.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_secs(5);
const IN_FLIGHT_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// How long a backup waits for one that streams from the store.
const STREAM_TIMEOUT: Duration = Duration::from_secs(2);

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

    /// The number of revisions that this process has skipped, because the node may have lost writes.
    pub(crate) fn skipped_revisions(self) -> u64 {
        self.group.host.epochs.skipped_revisions()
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
    /// its own entries, so that the dump has its last state.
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

impl Group {
    /// Takes a snapshot for a download. Waits if another one is under way.
    ///
    /// A file comes first, because a stream from the store delays all snapshots for as long as its client reads.
    pub(super) async fn backup(&self) -> Result<Backup, AdminError> {
        let slot = self.host.backup_slots.try_acquire().ok_or(AdminError::Busy)?;
        let stopwatch = Stopwatch::start();
        self.catch_up_time().await;
        let written = self.snapshots.take_to_send(self.backup_permit().await?, &self.replica).await;
        let sending = match written.map_err(AdminError::from) {
            Err(AdminError::OutOfDisk) => self.stream_backup().await?,
            written => {
                let (snapshot, sending) = written?;
                self.adopt(&snapshot, stopwatch).await?;
                sending
            }
        };
        Ok(Backup::new(Taken::of(&sending, stopwatch.elapsed()), sending, slot))
    }

    /// Waits for a snapshot, but not for a stream. Two backups of several shards would otherwise wait for each other.
    async fn backup_permit(&self) -> Result<SnapshotPermit, AdminError> {
        let mut permit = pin!(self.snapshots.permit());
        loop {
            match timeout(STREAM_TIMEOUT, &mut permit).await {
                Ok(permit) => return Ok(permit?),
                Err(_) if self.host.backup_slots.is_streaming() => return Err(AdminError::Busy),
                Err(_) => {}
            }
        }
    }

    /// Starts a task that streams the store until its reader is done or gone, or until the node stops.
    async fn stream_backup(&self) -> Result<Sending, AdminError> {
        let permit = self.backup_permit().await?;
        let note = self.host.backup_slots.note_stream();
        let (snapshots, replica) = (self.snapshots.clone(), Arc::clone(&self.replica));
        // Clients need the other half.
        let spare_bytes = self.batcher.memory.spare_bytes() / 2;
        let (sender, ready) = oneshot::channel();
        let task = self.host.runtime.spawn(boxed(async move {
            let _note = note;
            let streamed =
                snapshots.stream(permit, &replica, spare_bytes, |sending| _ = sender.send(sending));
            streamed.await.map_err(AdminError::from).inspect_err(|error| {
                if !matches!(error, AdminError::Unavailable) {
                    tracing::warn!(%error, "a backup that streams from memory was aborted");
                }
            })
        }));
        match ready.await {
            Ok(sending) => Ok(sending),
            Err(_) => Err(task.await.ok().and_then(Result::err).unwrap_or(AdminError::Unavailable)),
        }
    }

    /// Brings the time in the store up to now, with an empty entry. Otherwise that time is the time of the
    /// last entry, which may be long ago, and a restore could not compute how long the keys have left. If no
    /// entry comes in time, the backup keeps the older time: that is better than no backup.
    async fn catch_up_time(&self) {
        let now = self.time.now();
        let is_behind = now.millis_since(self.replica.now()) > SECOND.as_millis() as u64;
        if is_behind && self.replica.read().next_deadline().is_some() {
            self.batcher.tick();
            let caught_up = self.replica.wait_until(|replica| replica.now() >= now);
            if timeout_at(Instant::now() + SECOND, caught_up).await.is_err() {
                tracing::info!(
                    "the backup has the timestamp of the last entry: a new entry was not committed in time"
                );
            }
        }
    }
}
