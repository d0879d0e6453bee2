//! [`Shutdown`]: the stop of a node, in the order that loses no write and leaves no caller waiting.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant, timeout_at};

use super::writes::Writes;
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::Lock;
use crate::platform::shutdown::Tasks;
use crate::raft::Failure;
use crate::raft::consensus::Raft;
use crate::raft::health::Health;
use crate::raft::membership::{Members, TRANSFER_TIMEOUT};
use crate::raft::parts::Parts;
use crate::raft::read::{LeaderTracker, ReadLease};
use crate::raft::recovery::TimeNote;
use crate::raft::replica::{Memento, Replica};
use crate::raft::snapshots::Snapshots;
use crate::raft::write::Batcher;
use crate::storage::directory::Directory;
use crate::storage::wal::{self, Identity, Wal};

/// How long a stop waits for the node's background tasks to end.
const TASKS_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Shutdown {
    identity: Identity,
    directory: Directory,
    lock: Arc<Mutex<Option<Lock>>>,
    wal: Wal,
    raft: Raft,
    replica: Arc<Replica>,
    snapshots: Snapshots,
    time_note: Arc<TimeNote>,
    leader: Arc<LeaderTracker>,
    read_lease: Arc<ReadLease>,
    batcher: Arc<Batcher>,
    members: Arc<Members>,
    health: Arc<Health>,
    tasks: Tasks,
    writes: Arc<Writes>,
}

impl Shutdown {
    pub(super) fn new(parts: &Parts, writes: Arc<Writes>) -> Shutdown {
        Shutdown {
            identity: parts.identity,
            directory: parts.directory.clone(),
            lock: parts.lock.clone(),
            wal: parts.wal.clone(),
            raft: parts.core.raft.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            time_note: parts.time_note.clone(),
            leader: parts.leader.clone(),
            read_lease: parts.read_lease.clone(),
            batcher: parts.batcher.clone(),
            members: parts.members.clone(),
            health: parts.health.clone(),
            tasks: parts.tasks.clone(),
            writes,
        }
    }

    /// Transfers leadership to another voter before this node stops, if one can take over in time.
    pub(super) async fn transfer_before_close(&self) {
        // A sole voter has no successor.
        if self.batcher.term().is_none() || self.leader.is_alone() {
            return;
        }
        let deadline = Instant::now() + TRANSFER_TIMEOUT;
        match timeout_at(deadline, self.members.transfer_leader(None, deadline)).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => {
                tracing::info!(%error, "this node did not transfer leadership before stopping")
            }
            Err(_) => tracing::info!("this node did not transfer leadership in time before stopping"),
        }
        // The next leader commits the entries in flight. Their senders need not settle them if this node responds.
        while self.batcher.pending() > 0 && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    pub(super) async fn close(&self) -> Result<(), Failure> {
        self.read_lease.resign().await;
        self.transfer_before_close().await;
        self.health.begin_closing();
        self.writes.close();
        self.wal.give_up_waiting();
        self.snapshots.close().await;
        self.tasks.stop(Instant::now() + TASKS_TIMEOUT).await;
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "the raft core did not stop cleanly");
        }
        self.replica.abandon();
        let closed = self.close_files().await;
        if closed.is_ok()
            && let Err(error) = self.directory.mark_stopped()
        {
            tracing::warn!(%error, "cannot remove running.json, the marker of a running node");
        }
        drop(self.lock.lock().take());
        closed.map_err(Failure::Log)
    }

    /// Writes the notes for the next start, and closes the log.
    async fn close_files(&self) -> Result<(), wal::Error> {
        let is_alone = self.leader.membership().nodes().count() == 1;
        let snapshot = self.snapshots.current().and_then(|snapshot| snapshot.meta.last_log_id);
        let cluster = self.identity.cluster;
        let time_note = Arc::clone(&self.time_note);
        let replica = Arc::clone(&self.replica);
        let directory = self.directory.clone();
        let wal = self.wal.clone();
        let closed = spawn_blocking(move || {
            time_note.write(Duration::from_millis(1));
            snapshot.inspect(|snapshot| Memento::write(&directory, cluster, snapshot, &replica));
            wal.close().inspect(|()| {
                if let Err(error) = directory.note_stop(is_alone) {
                    tracing::warn!(%error, "cannot list the files of the stopped node");
                }
            })
        });
        closed.await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
    }
}
