//! [`Backups`]: takes the snapshots that clients download.

use std::pin::pin;
use std::sync::Arc;

use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, timeout, timeout_at};

use super::SECOND;
use super::backup_slots::{Backup, BackupSlots};
use super::compactor::Compactor;
use crate::model::Timestamp;
use crate::platform::boxed::boxed;
use crate::platform::clock::{Clock, Stopwatch};
use crate::raft::AdminError;
use crate::raft::admission::MemoryLimit;
use crate::raft::parts::Parts;
use crate::raft::replica::Replica;
use crate::raft::snapshots::{SnapshotPermit, Snapshots};
use crate::raft::status::Taken;
use crate::raft::time::ClusterTime;
use crate::raft::write::Batcher;
use crate::storage::snapshot::Sending;

/// How long a backup waits for one that streams from the store.
const STREAM_TIMEOUT: Duration = Duration::from_secs(2);

/// Limits the downloads of backups, and takes a snapshot for each.
pub(crate) struct Backups {
    replica: Arc<Replica>,
    snapshots: Snapshots,
    time: Arc<ClusterTime>,
    batcher: Arc<Batcher>,
    memory: Arc<MemoryLimit>,
    runtime: Handle,
    compactor: Arc<Compactor>,
    slots: BackupSlots,
}

impl Backups {
    pub(crate) fn new(parts: &Parts, compactor: Arc<Compactor>, clock: Arc<dyn Clock>) -> Backups {
        Backups {
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            time: parts.core.time.clone(),
            batcher: parts.batcher.clone(),
            memory: parts.memory.clone(),
            runtime: parts.runtime.clone(),
            compactor,
            slots: BackupSlots::new(clock),
        }
    }

    /// Wall time at which a client last completed a download.
    pub(crate) fn last_finished(&self) -> Option<Timestamp> {
        self.slots.last_finished()
    }

    /// Takes a snapshot for a download. Waits if another one is under way.
    ///
    /// A file comes first, because a stream from the store delays all snapshots for as long as its client reads.
    pub(crate) async fn take(&self) -> Result<Backup, AdminError> {
        let slot = self.slots.try_acquire().ok_or(AdminError::Busy)?;
        let stopwatch = Stopwatch::start();
        self.catch_up_time().await;
        let written = self.snapshots.take_to_send(self.backup_permit().await?, &self.replica).await;
        let sending = match written.map_err(AdminError::from) {
            Err(AdminError::OutOfDisk) => self.stream_backup().await?,
            written => {
                let (snapshot, sending) = written?;
                self.compactor.adopt(&snapshot, stopwatch).await?;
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
                Err(_) if self.slots.is_streaming() => return Err(AdminError::Busy),
                Err(_) => {}
            }
        }
    }

    /// Starts a task that streams the store until its reader is done or gone, or until the node stops.
    async fn stream_backup(&self) -> Result<Sending, AdminError> {
        let permit = self.backup_permit().await?;
        let note = self.slots.note_stream();
        let (snapshots, replica) = (self.snapshots.clone(), Arc::clone(&self.replica));
        // Clients need the other half.
        let spare_bytes = self.memory.spare_bytes() / 2;
        let (sender, ready) = oneshot::channel();
        let task = self.runtime.spawn(boxed(async move {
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
