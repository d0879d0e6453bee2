//! [`Compactor`], and its steps: a snapshot, a new segment, and the purge of the log behind them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Notify, RwLock, watch};
use tokio::time::{Instant, timeout_at};

use crate::platform::clock::Stopwatch;
use crate::platform::shutdown::Tasks;
use crate::raft::AdminError;
use crate::raft::admission::Sizer;
use crate::raft::consensus::outbound::Roster;
use crate::raft::consensus::{Committer, Raft};
use crate::raft::log::GroupLog;
use crate::raft::parts::Parts;
use crate::raft::read::LeaderTracker;
use crate::raft::replica::Replica;
use crate::raft::snapshots::{Snapshot, SnapshotPermit, Snapshots};
use crate::raft::status::{Compaction, Taken};
use crate::raft::write::Batcher;
use crate::storage::directory::Directory;
use crate::storage::wal::Wal;

/// A node with a bounded log reports one snapshot in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// How long compaction waits for the log on disk to finish a purge.
const FOLLOW_UP: Duration = Duration::from_secs(60);

/// The log no longer stays for a member that catches up once it has not responded for this long. It is silent while
/// it loads its snapshot.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(600);

/// Takes the snapshots of this node, and shortens its log.
pub(crate) struct Compactor {
    raft: Raft,
    committer: Committer,
    pub(super) log: GroupLog,
    pub(super) wal: Wal,
    pub(super) directory: Directory,
    pub(super) replica: Arc<Replica>,
    pub(super) snapshots: Snapshots,
    pub(super) roster: Roster,
    pub(super) leader: Arc<LeaderTracker>,
    pub(super) batcher: Arc<Batcher>,
    pub(super) sizer: Arc<Sizer>,
    pub(super) tasks: Tasks,
    pub(super) runtime: Handle,
    /// Index up to which the log is purged durably; `None` once the log has failed.
    purged: watch::Receiver<Option<u64>>,
    /// Seconds between two snapshots, if anything has changed.
    pub(super) snapshot_every_s: u64,
    /// Notified when a bounded log is long enough for a snapshot.
    pub(super) snapshot_due: Notify,
    /// Held for writing during a snapshot of the policy. An operator waits for that, because a busy small store nearly always has one.
    pub(super) policy_turn: RwLock<()>,
    pub(super) last_snapshot: LastSnapshot,
    /// The time of the last log line about a snapshot.
    logged: Mutex<Option<Instant>>,
    /// The same for an undo window that a full disk has cut short.
    pub(super) undo_logged: Mutex<Option<Instant>>,
}

impl Compactor {
    pub(crate) fn new(parts: &Parts, every_s: u64) -> Compactor {
        Compactor {
            raft: parts.core.raft.clone(),
            committer: parts.committer.clone(),
            log: parts.core.log.clone(),
            wal: parts.wal.clone(),
            directory: parts.directory.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            roster: parts.core.roster.clone(),
            leader: parts.leader.clone(),
            batcher: parts.batcher.clone(),
            sizer: parts.sizer.clone(),
            tasks: parts.tasks.clone(),
            runtime: parts.runtime.clone(),
            purged: parts.core.log_store.watch_purged(),
            snapshot_every_s: every_s,
            snapshot_due: Notify::new(),
            policy_turn: RwLock::default(),
            last_snapshot: LastSnapshot::new(
                parts.core.snapshots.index().unwrap_or(0),
                parts.wal.stats().bytes,
            ),
            logged: Mutex::default(),
            undo_logged: Mutex::default(),
        }
    }

    /// Takes a snapshot, and purges the log up to the oldest one that is kept. So an older one can
    /// always replace the newest. If there is no older one, only the whole log can replace it, and nothing is
    /// purged.
    pub(crate) async fn snapshot_and_purge(&self) -> Result<(), AdminError> {
        let _turn = self.policy_turn.write().await;
        let index = self.take_snapshot(self.snapshots.take(&self.replica)).await?;
        let kept = self.snapshots.trim().await.map_err(|error| AdminError::Failed(error.to_string()))?;
        let Some(older) = kept.fallback.map(|fallback| kept.limit_purge(fallback)) else {
            return Ok(());
        };
        let sizes = self.sizer.disk_sizes();
        let behind =
            |bytes| self.log.index_behind(bytes).unwrap_or(0).max(index.saturating_sub(sizes.keep_entries));
        // Without these entries, a member that catches up would need a snapshot, or another one as soon as it has loaded one.
        let needed = self.roster.catch_up_index(index, CATCH_UP_TIMEOUT);
        let needed = needed.filter(|needed| *needed >= behind(sizes.catch_up_bytes));
        self.purge(older.min(behind(sizes.keep_bytes)).min(needed.unwrap_or(index))).await
    }

    /// Takes a snapshot now, starts a new log segment, and purges the log up to the snapshot.
    pub(crate) async fn compact(&self) -> Result<Compaction, AdminError> {
        let _turn = self.policy_turn.read().await;
        let stopwatch = Stopwatch::start();
        let bytes_before = self.wal.stats().bytes;
        self.roll().await?;
        let index = self.take_snapshot_in_need().await?;
        self.purge(index).await?;
        self.purged_to(index).await?;
        self.drop_outdated_snapshots().await;
        Ok(Compaction {
            bytes_before,
            bytes_after: self.wal.stats().bytes,
            index,
            snapshot_bytes: self.snapshots.current().map_or(0, |snapshot| snapshot.snapshot.bytes),
            duration: stopwatch.elapsed(),
        })
    }

    /// As [`Compactor::compact`], but leaves the undo window, and the state before a recent flush.
    pub(super) async fn rewrite_log(&self) -> Result<(), AdminError> {
        let _turn = self.policy_turn.read().await;
        self.roll().await?;
        let index = self.take_snapshot_in_need().await?;
        let kept = self.snapshots.trim().await.map_err(|error| AdminError::Failed(error.to_string()))?;
        let upto = kept.limit_purge(index);
        self.purge(upto).await?;
        self.purged_to(upto).await
    }

    /// Starts a new segment, so that a purge can free the present one.
    pub(super) async fn roll(&self) -> Result<(), AdminError> {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        self.wal.roll(Box::new(move |result| drop(sender.send(result))));
        match receiver.await {
            // Without space for a new segment, the purge still frees all segments but the present one.
            Ok(Ok(()) | Err(crate::storage::wal::Error::NoSpace { .. })) => Ok(()),
            Ok(Err(error)) => Err(AdminError::Failed(error.to_string())),
            Err(_) => Err(AdminError::Unavailable),
        }
    }

    /// Takes a snapshot that the whole log will be purged for, also on a full disk. Returns its last index.
    pub(super) async fn take_snapshot_in_need(&self) -> Result<u64, AdminError> {
        // Without new entries the last snapshot is used again, and is about to become the only copy of the data.
        let index = self.snapshots.index();
        let is_reused = index == Some(self.replica.applied_index());
        if is_reused
            && self.log.state().purged.map(|id| id.index) < index
            && let Some(check) = self.snapshots.verify_current()
        {
            check.await.map_err(|_| AdminError::Unavailable)?;
        }
        self.take_snapshot(self.snapshots.take_in_need(&self.replica)).await
    }

    /// Awaits a snapshot that counts for the policy, and lets the committer adopt it. Returns its last index.
    async fn take_snapshot(
        &self,
        taking: impl Future<Output = Result<Snapshot, impl Into<AdminError>>>,
    ) -> Result<u64, AdminError> {
        let store_bytes = self.replica.readings.bytes();
        let appended_bytes = self.wal.stats().appended_bytes;
        let stopwatch = Stopwatch::start();
        let snapshot = taking.await.map_err(Into::<AdminError>::into)?;
        let index = snapshot.meta.last_log_id.map_or(0, |id| id.index);
        self.last_snapshot.index.store(index, Ordering::Relaxed);
        self.last_snapshot.appended_bytes.store(appended_bytes, Ordering::Relaxed);
        self.last_snapshot.peak_bytes.store(store_bytes, Ordering::Relaxed);
        self.last_snapshot.carried_bytes.store(0, Ordering::Relaxed);
        *self.last_snapshot.taken.lock() = Stopwatch::start();
        self.adopt(&snapshot, stopwatch).await?;
        Ok(index)
    }

    /// Takes a snapshot and leaves the log as it is. The policy ignores this snapshot, so that its purges
    /// keep their schedule.
    pub(crate) async fn snapshot(&self) -> Result<Taken, AdminError> {
        let _turn = self.policy_turn.read().await;
        self.snapshot_with(self.snapshots.try_permit()?).await
    }

    pub(super) async fn snapshot_with(&self, permit: SnapshotPermit) -> Result<Taken, AdminError> {
        let stopwatch = Stopwatch::start();
        let (snapshot, sending) = self.snapshots.take_to_send(permit, &self.replica).await?;
        let taken = Taken::of(&sending, stopwatch.elapsed());
        self.adopt(&snapshot, stopwatch).await?;
        Ok(taken)
    }

    /// Waits until the committer knows the newest snapshot, which ends at `index`. It purges no further than that. Returns
    /// whether the snapshot was new to it.
    pub(super) async fn announce_snapshot(&self, index: u64) -> Result<bool, AdminError> {
        tokio::select! {
            biased;
            is_new = self.committer.adopt_snapshot(index) => is_new,
            () = self.tasks.stopped() => Err(AdminError::Unavailable),
        }
    }

    /// Lets the committer adopt the newest snapshot.
    pub(crate) async fn adopt(&self, snapshot: &Snapshot, stopwatch: Stopwatch) -> Result<(), AdminError> {
        let index = snapshot.meta.last_log_id.map_or(0, |id| id.index);
        if !self.announce_snapshot(index).await? {
            return Ok(());
        }
        let bytes = snapshot.snapshot.bytes;
        let duration_ms = stopwatch.elapsed().as_millis() as u64;
        // Snapshots follow one another on a full disk, and in a small store under load.
        let mut logged = self.logged.lock();
        let is_frequent = logged.is_some_and(|at| at.elapsed() < LOG_INTERVAL)
            && self.sizer.disk_sizes().max_log_bytes.is_some();
        if self.wal.lack().is_some() || is_frequent {
            tracing::debug!(index, bytes, duration_ms, "snapshot taken");
        } else {
            *logged = Some(Instant::now());
            tracing::info!(index, bytes, duration_ms, "snapshot taken");
        }
        Ok(())
    }

    /// Removes the snapshots of the undo window whose log is purged.
    async fn drop_outdated_snapshots(&self) {
        if let Err(error) = self.snapshots.trim().await {
            tracing::debug!(%error, "older snapshots could not be removed");
        }
    }

    pub(super) async fn purge(&self, upto: u64) -> Result<(), AdminError> {
        if self.purged.borrow().is_some_and(|purged| upto <= purged) {
            return Ok(());
        }
        self.roster.announce_purge(upto);
        self.committer.purge(upto).await
    }

    pub(super) async fn purged_to(&self, index: u64) -> Result<(), AdminError> {
        let mut purged = self.purged.clone();
        let wait = self.raft.wait(None);
        let reached = purged.wait_for(|at| at.is_none_or(|at| at >= index));
        let dead = wait.metrics(|metrics| metrics.running_state.is_err(), "the raft core stopped");
        tokio::select! {
            reached = timeout_at(Instant::now() + FOLLOW_UP, reached) => match reached {
                Ok(Ok(at)) if at.is_some() => Ok(()),
                Ok(_) => Err(AdminError::Unavailable),
                Err(_) => Err(AdminError::Failed("the log was not purged in time".into())),
            },
            _ = dead => Err(AdminError::Unavailable),
            () = self.tasks.stopped() => Err(AdminError::Unavailable),
        }
    }
}

/// The state of the log when the last snapshot was taken.
#[derive(Debug)]
pub(super) struct LastSnapshot {
    /// The last entry in the snapshot.
    pub(super) index: AtomicU64,
    /// Bytes that this process had appended to the log by then.
    pub(super) appended_bytes: AtomicU64,
    /// Bytes of log that the start found, until the first snapshot.
    pub(super) carried_bytes: AtomicU64,
    /// The largest size of the store since then. The maximum if that is not known.
    pub(super) peak_bytes: AtomicU64,
    /// The time since then.
    pub(super) taken: Mutex<Stopwatch>,
}

impl LastSnapshot {
    /// The state at a start. `index` is the last entry of the newest snapshot. `carried_bytes` is the length
    /// of the log that the start found.
    fn new(index: u64, carried_bytes: u64) -> LastSnapshot {
        LastSnapshot {
            index: AtomicU64::new(index),
            appended_bytes: AtomicU64::new(0),
            carried_bytes: AtomicU64::new(carried_bytes),
            peak_bytes: AtomicU64::new(u64::MAX),
            taken: Mutex::new(Stopwatch::start()),
        }
    }
}
