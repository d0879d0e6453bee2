//! Takes snapshots, keeps them, and replaces the store with one.
//!
//! Kvorum takes a snapshot by itself, and openraft only adopts it. So a snapshot that fails, for want of
//! space for example, does not stop the node. The next attempt follows later.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use openraft::type_config::alias::SnapshotOf;
use parking_lot::Mutex;
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, TryAcquireError};

use super::retention::{Base, Kept, Retention};
use super::take_error::TakeError;
use crate::engine::store::Globals;
use crate::model::sizing::MAX_SIDE_BUFFER_BYTES;
use crate::platform::boxed::spawn_blocking;
use crate::platform::clock::{Clock, Stopwatch, SystemClock};
use crate::platform::system;
use crate::platform::telemetry::metrics::{Distribution, Histogram};
use crate::raft::replica::Replica;
use crate::raft::status::Saves;
use crate::raft::types::{
    LogId, SnapshotMeta, TypeConfig, decode_membership, encode_membership, from_wal, to_wal,
};
use crate::storage::snapshot::{self, Folder, Found, LiveContents, Meta, Progress, Receiving, Sending};

/// Bucket bounds for the duration of a snapshot, in milliseconds.
const DURATION_BOUNDS_MS: &[u64] =
    &[10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 300_000];

/// A snapshot file on this node's disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SnapshotFile {
    /// Path of the file.
    pub(crate) path: PathBuf,
    /// Length of the file.
    pub(crate) bytes: u64,
}

/// A snapshot as openraft knows it.
pub(crate) type Snapshot = SnapshotOf<TypeConfig, SnapshotFile>;

/// The snapshots of this node. Clones are cheap and share them.
#[derive(Clone)]
pub(crate) struct Snapshots(Arc<Inner>);

struct Inner {
    folder: Folder,
    retention: Retention,
    cluster: u128,
    side_buffer_bytes: AtomicU64,
    current: Mutex<Option<Snapshot>>,
    /// Whether `current` is still whole on disk.
    health: Mutex<Health>,
    /// Openraft has not adopted `current` yet.
    to_adopt: AtomicBool,
    /// Allows one snapshot at a time to be taken or installed. Closed when the node stops.
    permit: Arc<Semaphore>,
    /// Cancels the snapshot that is being taken.
    progress: Mutex<Arc<Progress>>,
    /// Set when the node stops: no more snapshots are taken.
    stopping: AtomicBool,
    /// Durations of the snapshots that this process has taken, in milliseconds.
    durations_ms: Histogram,
    saves: Mutex<Saves>,
    /// Bytes that the process may still allocate.
    free_memory_bytes: AtomicU64,
    is_installing: AtomicBool,
}

/// The state of the newest snapshot on disk. A new snapshot is whole. The disk may damage it later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Health {
    /// The file is whole, as far as this node knows.
    #[default]
    Whole,
    Verifying,
    Damaged,
}

/// The permission to take or install a snapshot. Only one exists at a time.
pub(crate) struct Permit(#[expect(dead_code, reason = "it is held, not looked at")] OwnedSemaphorePermit);

/// The state of the store at the index where a snapshot begins.
pub(super) struct Marked {
    pub(super) globals: Globals,
    pub(super) meta: Meta,
}

impl Snapshots {
    /// The snapshots that `retention` keeps. `current` is the newest that is whole.
    pub(crate) fn new(
        retention: Retention,
        cluster: u128,
        current: Option<(Meta, Found)>,
    ) -> io::Result<Snapshots> {
        let current = current.map(|(meta, found)| openraft_snapshot(&meta, found)).transpose()?;
        Ok(Snapshots(Arc::new(Inner {
            folder: retention.folder().clone(),
            retention,
            cluster,
            side_buffer_bytes: AtomicU64::new(MAX_SIDE_BUFFER_BYTES),
            current: Mutex::new(current),
            health: Mutex::default(),
            to_adopt: AtomicBool::new(false),
            permit: Arc::new(Semaphore::new(1)),
            progress: Mutex::default(),
            stopping: AtomicBool::new(false),
            durations_ms: Histogram::new(DURATION_BOUNDS_MS),
            saves: Mutex::new(Saves { last_at: SystemClock.wall(), ..Saves::default() }),
            free_memory_bytes: AtomicU64::new(u64::MAX),
            is_installing: AtomicBool::new(false),
        })))
    }

    /// The newest snapshot that is whole.
    pub(crate) fn current(&self) -> Option<Snapshot> {
        self.0.current.lock().clone()
    }

    /// Index of the last entry in the newest snapshot.
    pub(crate) fn index(&self) -> Option<u64> {
        self.0.current.lock().as_ref().and_then(|snapshot| snapshot.meta.last_log_id).map(|id| id.index)
    }

    /// Durations of the snapshots that this process has taken, in milliseconds.
    pub(crate) fn durations_ms(&self) -> Distribution {
        self.0.durations_ms.distribution()
    }

    pub(crate) fn saves(&self) -> Saves {
        // In this order, so that a snapshot that has ended has its result.
        let is_running = self.0.permit.available_permits() == 0;
        Saves { is_running, ..*self.0.saves.lock() }
    }

    pub(crate) fn update_saves<T>(&self, update: impl FnOnce(&mut Saves) -> T) -> T {
        update(&mut self.0.saves.lock())
    }

    /// Removes the snapshots that are no longer needed.
    pub(crate) async fn trim(&self) -> Result<Kept, snapshot::Error> {
        let snapshots = self.clone();
        let trimmed = spawn_blocking(move || snapshots.trim_now()).await;
        trimmed.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
    }

    fn trim_now(&self) -> Result<Kept, snapshot::Error> {
        self.0.retention.trim(self.0.free_memory_bytes.load(Ordering::Relaxed))
    }

    /// Removes the snapshots that end before `index`, but not the newest whole one. Blocks.
    pub(crate) fn drop_before(&self, index: u64) -> Result<(), snapshot::Error> {
        self.0.retention.drop_before(index)
    }

    /// The size of all snapshots but the newest.
    pub(crate) fn older_bytes(&self) -> u64 {
        self.0.retention.older_bytes()
    }

    /// Lets the running snapshot work without rests.
    pub(crate) fn hurry(&self) {
        self.0.folder.set_hurry(true);
    }

    pub(crate) fn side_buffer_bytes(&self) -> u64 {
        self.0.side_buffer_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn resize_side_buffer(&self, bytes: u64) {
        self.0.side_buffer_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Whether the process holds more or less than one whole store.
    pub(crate) fn is_installing(&self) -> bool {
        self.0.is_installing.load(Ordering::Relaxed)
    }

    pub(crate) fn retention(&self) -> &Retention {
        &self.0.retention
    }

    /// The oldest state that can be rebuilt.
    pub(crate) fn oldest(&self) -> Option<Base> {
        self.0.retention.oldest()
    }

    /// Verifies, in the background, the snapshots that the start did not read. It is better to find a damaged
    /// one while the newest is whole.
    pub(crate) fn check_older(&self) {
        let newest = self.current().and_then(|snapshot| snapshot.meta.last_log_id);
        let (Some(newest), folder) = (newest, self.0.folder.clone()) else { return };
        // No task waits for this. The end of the process may cut it off, because it changes nothing on disk.
        drop(system::spawn_blocking(move || match folder.damaged_before(to_wal(&newest)) {
            Ok(damaged) => damaged.iter().for_each(|error| {
                tracing::error!(
                    %error,
                    "an older snapshot is corrupt: the newest one has no fallback"
                );
            }),
            Err(error) => tracing::warn!(%error, "cannot list the older snapshots"),
        }));
    }

    /// Verifies the newest snapshot again, in the returned task. `None` if there is nothing to verify.
    pub(crate) fn verify_current(&self) -> Option<tokio::task::JoinHandle<()>> {
        let Snapshot { meta, snapshot: file } = self.current()?;
        let last = meta.last_log_id?;
        {
            let mut health = self.0.health.lock();
            if *health != Health::Whole {
                return None;
            }
            *health = Health::Verifying;
        }
        let found = Found { path: file.path, last_log: to_wal(&last), bytes: file.bytes };
        let snapshots = self.clone();
        // The end of the process may cut it off, because it changes nothing on disk.
        Some(system::spawn_blocking(move || {
            let error = snapshots.0.folder.verify_again(&found).err();
            if snapshots.index() != Some(last.index) {
                return;
            }
            *snapshots.0.health.lock() = if error.is_some() { Health::Damaged } else { Health::Whole };
            if let Some(error) = error {
                tracing::error!(%error, "the newest snapshot is corrupt: the node takes a new one");
            }
        }))
    }

    /// Whether the newest snapshot is known to be damaged. Then a new one is due.
    pub(crate) fn is_damaged(&self) -> bool {
        *self.0.health.lock() == Health::Damaged
    }

    fn set_current(&self, snapshot: Snapshot) {
        *self.0.current.lock() = Some(snapshot);
        *self.0.health.lock() = Health::Whole;
    }

    /// The permit to take a snapshot, if it is free.
    pub(crate) fn try_permit(&self) -> Result<Permit, TakeError> {
        Arc::clone(&self.0.permit).try_acquire_owned().map(Permit).map_err(|error| match error {
            TryAcquireError::NoPermits => TakeError::Busy,
            TryAcquireError::Closed => TakeError::Stopping,
        })
    }

    /// The permit to take a snapshot. Waits until it is free.
    pub(crate) async fn permit(&self) -> Result<Permit, TakeError> {
        Arc::clone(&self.0.permit).acquire_owned().await.map(Permit).map_err(|_| TakeError::Stopping)
    }

    /// Takes a snapshot of the store as it is now. Writes go on meanwhile. If nothing has changed since the
    /// newest snapshot, returns that one. The work continues even if the caller goes away.
    pub(crate) async fn take(&self, replica: &Arc<Replica>) -> Result<Snapshot, TakeError> {
        self.with_permit(self.try_permit()?, replica, Snapshots::take_now).await
    }

    /// As [`Snapshots::take`], and opens the file before a newer snapshot can replace it.
    pub(crate) async fn take_to_send(
        &self,
        permit: Permit,
        replica: &Arc<Replica>,
    ) -> Result<(Snapshot, Sending), TakeError> {
        let work = |snapshots: &Snapshots, replica: &Replica, entry_lock| {
            let taken = snapshots.take_now(replica, entry_lock)?;
            let sending = snapshots.0.folder.send(&taken.snapshot.path).map_err(TakeError::Failed)?;
            Ok((taken, sending))
        };
        self.with_permit(permit, replica, work).await
    }

    /// Runs blocking work on the present contents of the store. Waits for a running snapshot, and takes none.
    pub(crate) async fn read_live<T: Send + 'static>(
        &self,
        replica: &Arc<Replica>,
        work: impl FnOnce(LiveContents<'_>) -> T + Send + 'static,
    ) -> Result<T, TakeError> {
        let work = |_: &Snapshots, replica: &Replica, entry_lock| {
            let contents = LiveContents::begin(&replica.store);
            drop(entry_lock);
            contents.map(work).map_err(|_| TakeError::Busy)
        };
        self.with_permit(self.permit().await?, replica, work).await
    }

    /// Runs blocking work that needs the permit and begins between two entries.
    pub(super) async fn with_permit<T: Send + 'static>(
        &self,
        permit: Permit,
        replica: &Arc<Replica>,
        work: impl FnOnce(&Snapshots, &Replica, OwnedMutexGuard<()>) -> Result<T, TakeError> + Send + 'static,
    ) -> Result<T, TakeError> {
        // An entry that was broken off is never finished. The node is about to end.
        let entry_lock = replica.between_entries().await.ok_or(TakeError::Stopping)?;
        let snapshots = self.clone();
        let replica = Arc::clone(replica);
        let task = spawn_blocking(move || {
            let _turn = permit;
            snapshots.0.folder.set_hurry(false);
            work(&snapshots, &replica, entry_lock)
        });
        task.await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
    }

    /// The progress of a new snapshot, which [`Snapshots::stop`] cancels.
    pub(super) fn begin_progress(&self) -> Result<Arc<Progress>, TakeError> {
        let progress = Arc::new(Progress::default());
        *self.0.progress.lock() = Arc::clone(&progress);
        // `stop` sets this flag before it cancels the present snapshot.
        if self.0.stopping.load(Ordering::SeqCst) { Err(TakeError::Stopping) } else { Ok(progress) }
    }

    fn take_now(&self, replica: &Replica, entry_lock: OwnedMutexGuard<()>) -> Result<Snapshot, TakeError> {
        let progress = self.begin_progress()?;
        let marked = self.mark(replica)?;
        drop(entry_lock);
        let stopwatch = Stopwatch::start();
        let taken = match marked {
            Some(marked) => self.build(replica, marked, &progress).map_err(TakeError::Failed),
            None => Ok(self.current().ok_or(TakeError::Busy)?),
        };
        let mut saves = self.0.saves.lock();
        saves.has_failed = taken.is_err();
        saves.last_duration = Some(stopwatch.elapsed());
        if taken.is_ok() {
            saves.last_at = SystemClock.wall();
            saves.count += 1;
        }
        taken
    }

    fn build(
        &self,
        replica: &Replica,
        marked: Marked,
        progress: &Progress,
    ) -> Result<Snapshot, snapshot::Error> {
        let Marked { globals, meta } = marked;
        let stopwatch = Stopwatch::start();
        let built = snapshot::build(&replica.store, globals, meta, &self.0.folder, progress)?;
        self.0.durations_ms.record_millis(stopwatch.elapsed());
        if let Err(error) = self.trim_now() {
            tracing::warn!(%error, "older snapshots could not be removed");
        }
        let found = Found { path: built.path, last_log: built.meta.last_log, bytes: built.bytes };
        let snapshot = openraft_snapshot(&built.meta, found).expect("the membership was encoded here");
        self.set_current(snapshot.clone());
        self.0.to_adopt.store(true, Ordering::Release);
        Ok(snapshot)
    }

    /// Marks the state of the store for a snapshot. Call this between two entries. `None` if the newest
    /// snapshot has the same state and is not known to be damaged.
    pub(super) fn mark(&self, replica: &Replica) -> Result<Option<Marked>, TakeError> {
        let applied = replica.applied.lock();
        let is_new = |last: &LogId| self.index() != Some(last.index) || self.is_damaged();
        let Some(last) = replica.staging.snapshot_position(applied.last).filter(is_new) else {
            return Ok(None);
        };
        let cut = replica.store.write().begin_cut(usize::MAX);
        let globals = cut.map_err(|_| TakeError::Busy)?;
        let meta = Meta {
            cluster: self.0.cluster,
            last_log: to_wal(&last),
            membership: encode_membership(applied.membership.membership()),
            membership_log: applied.membership.log_id().as_ref().map(to_wal),
        };
        Ok(Some(Marked { globals, meta }))
    }

    /// The snapshot that openraft asks for: the newest one if openraft has not adopted it yet, or else a new
    /// one. An error here would end the node. So if a new snapshot fails, the newest existing one is
    /// returned.
    pub(crate) async fn adopt_or_take(&self, replica: &Arc<Replica>) -> io::Result<Snapshot> {
        if self.0.to_adopt.swap(false, Ordering::AcqRel)
            && let Some(current) = self.current()
        {
            return Ok(current);
        }
        if replica.applied.lock().last.is_none() {
            // A snapshot of an empty log needs no file.
            let file = SnapshotFile { path: PathBuf::new(), bytes: 0 };
            return Ok(Snapshot { meta: SnapshotMeta::default(), snapshot: file });
        }
        let taken = self.take(replica).await;
        self.0.to_adopt.store(false, Ordering::Release);
        taken.or_else(|error| self.current().ok_or_else(|| io::Error::other(error)))
    }

    /// Cancels the snapshot that is being taken, and takes no more.
    pub(crate) fn stop(&self) {
        self.0.stopping.store(true, Ordering::SeqCst);
        self.0.progress.lock().cancel();
    }

    /// As [`Snapshots::stop`], and waits for the end of that snapshot.
    pub(crate) async fn close(&self) {
        self.stop();
        let _last = self.0.permit.acquire().await;
        self.0.permit.close();
    }

    /// Opens a snapshot to send it to a member.
    pub(crate) async fn send(&self, file: &SnapshotFile) -> Result<Sending, String> {
        let folder = self.0.folder.clone();
        let path = file.path.clone();
        let opened = spawn_blocking(move || folder.send(&path)).await;
        opened.map_err(|panic| panic.to_string())?.map_err(|error| error.to_string())
    }

    /// Verifies a snapshot that has arrived completely, and adds it to the folder. Blocks.
    pub(crate) fn accept(&self, received: Receiving) -> Result<Snapshot, snapshot::Error> {
        let found = self.0.folder.accept(received, self.0.cluster)?;
        let meta = self.0.folder.send(&found.path)?.meta().clone();
        let corrupt = |error: io::Error| snapshot::Error::corrupt(&found.path, 0, error.to_string());
        openraft_snapshot(&meta, found.clone()).map_err(corrupt)
    }

    /// Notes how many bytes the process may still allocate.
    pub(crate) fn observe_free_memory(&self, bytes: u64) {
        self.0.free_memory_bytes.store(bytes, Ordering::Relaxed);
    }

    /// Replaces the store with the content of a snapshot that is whole and synced in the folder. The old store
    /// serves stale reads meanwhile, if both fit into memory.
    pub(crate) async fn install(
        &self,
        replica: &Arc<Replica>,
        meta: &SnapshotMeta,
        file: SnapshotFile,
    ) -> io::Result<()> {
        let _turn = self.0.permit.acquire().await.map_err(io::Error::other)?;
        let last = meta.last_log_id.ok_or_else(|| io::Error::other("the snapshot covers no log entry"))?;
        let found = Found { path: file.path.clone(), last_log: to_wal(&last), bytes: file.bytes };
        let folder = self.0.folder.clone();
        let cluster = self.0.cluster;
        let free_bytes = self.0.free_memory_bytes.load(Ordering::Relaxed);
        self.0.is_installing.store(true, Ordering::Relaxed);
        let outdated = Arc::clone(replica);
        let loading = spawn_blocking(move || {
            // Resident memory exceeds the accounted bytes, and clients go on allocating.
            if folder.send(&found.path)?.globals().bytes > free_bytes / 2 {
                outdated.unload();
            }
            folder.load(&found, cluster)
        });
        let loaded = loading.await.map_err(io::Error::other)?.map_err(io::Error::other)?;
        let old = replica.install(loaded.store, Some(last), meta.last_membership.clone());
        let snapshots = self.clone();
        drop(spawn_blocking(move || {
            drop(old);
            snapshots.0.is_installing.store(false, Ordering::Relaxed);
        }));
        self.set_current(Snapshot { meta: meta.clone(), snapshot: file });
        let snapshots = self.clone();
        let retained = spawn_blocking(move || snapshots.trim_now()).await;
        if let Err(error) = retained.map_err(io::Error::other)? {
            tracing::warn!(%error, "older snapshots could not be removed");
        }
        Ok(())
    }
}

fn openraft_snapshot(meta: &Meta, found: Found) -> io::Result<Snapshot> {
    let last_membership = decode_membership(meta.membership_log.map(from_wal), &meta.membership)?;
    let meta = SnapshotMeta { last_log_id: Some(from_wal(meta.last_log)), last_membership };
    Ok(Snapshot { meta, snapshot: SnapshotFile { path: found.path, bytes: found.bytes } })
}
