//! Everything that a process has once, however many raft groups it serves: data directory, log on disk,
//! tasks, certificates.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Duration, Instant, Interval};

use super::backup::BackupSlots;
use super::epochs::Epochs;
use super::health::Health;
use super::peer_setup::PeerSetup;
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::{Ballast, Lock};
use crate::platform::shutdown::Tasks;
use crate::raft::inbound::Dispatcher;
use crate::raft::peer::Tls;
use crate::raft::recovery::Rewind;
use crate::raft::{Failure, Options};
use crate::storage::directory::Directory;
use crate::storage::wal::{self, Wal};

/// How long a stop waits for the node's background tasks to end.
const TASKS_TIMEOUT: Duration = Duration::from_secs(10);

/// Everything that a node has once. Its raft groups share it.
pub(super) struct Host {
    pub(super) identity: wal::Identity,
    pub(super) directory: Directory,
    pub(super) epochs: Arc<Epochs>,
    /// Held from the start until the log is closed.
    lock: Mutex<Option<Lock>>,
    /// The log on disk, which holds the records of all groups.
    pub(super) wal: Wal,
    /// Disk space that is reserved for the time when the disk is full.
    pub(super) ballast: Ballast,
    /// The certificates for peers, if there are any.
    pub(super) tls: Option<Arc<Tls>>,
    /// Limits the number of clients that download a backup.
    pub(super) backup_slots: BackupSlots,
    /// Answers other members.
    pub(super) dispatcher: Arc<Dispatcher>,
    pub(super) health: Health,
    /// Set as the first step of a stop. Every read checks it.
    pub(super) closing: Arc<AtomicBool>,
    pub(super) tasks: Tasks,
    /// The runtime of raft. Callers may run on another one.
    pub(super) runtime: Handle,
}

impl Host {
    /// Call this on the runtime that raft is to run on.
    pub(super) fn new(
        options: &Options,
        identity: wal::Identity,
        (directory, lock): (Directory, Lock),
        wal: Wal,
        rewind: Rewind,
        peers: &PeerSetup,
    ) -> Host {
        Host {
            identity,
            epochs: Arc::new(Epochs::new(rewind, directory.clone())),
            directory,
            lock: Mutex::new(Some(lock)),
            wal,
            ballast: Ballast::new(Arc::clone(&options.disk), &options.data_dir),
            tls: peers.tls.clone(),
            backup_slots: BackupSlots::new(Arc::clone(&options.clock)),
            dispatcher: Arc::clone(&peers.dispatcher),
            health: Health::default(),
            closing: Arc::default(),
            tasks: peers.tasks.clone(),
            runtime: Handle::current(),
        }
    }

    /// Whether the node is stopping or has failed. It then takes no more requests.
    pub(super) fn is_ending(&self) -> bool {
        self.closing.load(Ordering::Relaxed) || self.health.has_failed()
    }

    /// Waits for the next tick. Returns `false` if the node stops first.
    pub(super) async fn next_tick(&self, ticks: &mut Interval) -> bool {
        tokio::select! {
            () = self.tasks.stopped() => false,
            _ = ticks.tick() => true,
        }
    }

    /// Waits for the node's tasks to end.
    pub(super) async fn stop_tasks(&self) {
        self.tasks.stop(Instant::now() + TASKS_TIMEOUT).await;
    }

    /// Runs `before`, closes the log, and unlocks the data directory.
    ///
    /// # Errors
    /// [`Failure::Log`] if the log did not close cleanly. Writes that were not synced may be lost.
    pub(super) async fn close(
        &self,
        is_alone: bool,
        before: impl FnOnce() + Send + 'static,
    ) -> Result<(), Failure> {
        let wal = self.wal.clone();
        let directory = self.directory.clone();
        let closed = spawn_blocking(move || {
            before();
            wal.close().inspect(|()| {
                if let Err(error) = directory.note_stop(is_alone) {
                    tracing::warn!(%error, "cannot list the files of the stopped node");
                }
            })
        });
        let closed = closed.await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()));
        if closed.is_ok()
            && let Err(error) = self.directory.mark_stopped()
        {
            tracing::warn!(%error, "cannot remove running.json, the marker of a running node");
        }
        self.unlock();
        closed.map_err(Failure::Log)
    }

    /// Lets another process use the data directory.
    pub(super) fn unlock(&self) {
        drop(self.lock.lock().take());
    }
}
