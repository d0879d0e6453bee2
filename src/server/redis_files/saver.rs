//! [`Saver`]: writes the files of a running node, one at a time, and keeps their status.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::folder::Folder;
use super::mark::mark;
use super::publish::Drafts;
use super::record::{FileSet, Fingerprint, Record, State};
use crate::engine::store::Store;
use crate::model::Timestamp;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::platform::clock::{Clock, Stopwatch, SystemClock};
use crate::platform::disk::parent;
use crate::raft::{Consistency, Node, Saves};
use crate::server::config::SavePoint;
use crate::service::RedisFile;
use crate::storage::snapshot::{DataVersion, LiveContents};

/// Maximum wait for the proof that a member has every acknowledged write.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// A failed save is repeated after this time, plus a multiple of the time that it took.
const RETRY_DELAY: Duration = Duration::from_secs(5);
const RETRY_FACTOR: u32 = 20;

/// The files of BGREWRITEAOF stay without a mark this long, so that a backup job can copy them.
const COPY_TIME: Duration = Duration::from_secs(300);

const NOT_CURRENT: &str = "this member cannot confirm that it has every acknowledged write; `kvorum export --local` saves its own state";

pub(crate) struct Saver {
    node: Arc<Node>,
    folder: Folder,
    record: Mutex<Record>,
    dump: Mutex<Status>,
    append_only: Mutex<Status>,
    /// That of a store without a write.
    empty_version: DataVersion,
    /// Ends all saves but those of the stop.
    stopping: CancellationToken,
}

struct Status {
    /// The saves that run or wait.
    running: usize,
    count: u64,
    /// The version of the store that the files have.
    version: DataVersion,
    saved_at: Timestamp,
    /// The time of the last success, or of the start.
    since: Instant,
    retry_at: Instant,
    last_duration: Option<Duration>,
    error: Option<String>,
    warning: Option<String>,
    /// The files that this process wrote last.
    written: Option<FileSet>,
    marking: Marking,
}

/// The progress of the [mark](super::mark) of the present append-only files.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Marking {
    /// They get it once they lack a write, but not before this time.
    Due(Instant),
    /// The last attempt has failed, and the log has the reason.
    Failed,
    /// They have it, or are somebody else's.
    Done,
}

#[derive(Clone, Copy)]
struct Job {
    kind: RedisFile,
    is_append_only: bool,
    is_last: bool,
    /// Whether a client has asked for the files, perhaps to copy them.
    is_requested: bool,
}

impl Saver {
    /// Blocks.
    pub(super) fn new(node: Arc<Node>, folder: Folder) -> Arc<Saver> {
        folder.remove_leftovers();
        let record = folder.record();
        Arc::new(Saver {
            dump: Mutex::new(Status::read(&folder, &record, RedisFile::Dump)),
            append_only: Mutex::new(Status::read(&folder, &record, RedisFile::AppendOnly)),
            record: Mutex::new(record),
            empty_version: DataVersion::of(&Store::new()),
            stopping: CancellationToken::new(),
            node,
            folder,
        })
    }

    /// Starts a save. It counts as running when this returns, and goes on without the future. A client's command passes `cut`,
    /// which is dropped once the contents are fixed.
    pub(crate) fn save(
        self: &Arc<Saver>,
        kind: RedisFile,
        is_append_only: bool,
        cut: Option<oneshot::Sender<()>>,
    ) -> impl Future<Output = Result<(), String>> + use<> {
        self.status(kind).lock().running += 1;
        let saver = Arc::clone(self);
        let task = tokio::spawn(boxed(async move {
            let result = saver
                .run(Job { kind, is_append_only, is_last: false, is_requested: cut.is_some() }, cut)
                .await;
            saver.status(kind).lock().running -= 1;
            result
        }));
        async { task.await.unwrap_or_else(|panic| Err(panic.to_string())) }
    }

    /// Ends the saves that are in progress, so that they do not delay the stop.
    pub(crate) fn cancel(&self) {
        self.stopping.cancel();
    }

    /// Writes the files of a node whose clients have left, and that has [caught up](Saver::catch_up).
    pub(crate) async fn save_last(
        self: &Arc<Saver>,
        kinds: &[RedisFile],
        is_append_only: bool,
    ) -> Result<(), String> {
        self.node.dumps().prepare_last_dump().await;
        let mut result = Ok(());
        for &kind in kinds {
            result = result
                .and(self.run(Job { kind, is_append_only, is_last: true, is_requested: false }, None).await);
        }
        result
    }

    /// Waits until this node has every acknowledged write.
    pub(crate) async fn catch_up(&self) -> io::Result<()> {
        let barrier = self.node.reads().barrier(Consistency::Linearizable, Instant::now() + CATCH_UP_TIMEOUT);
        barrier.await.map(drop).map_err(|_| io::Error::other(NOT_CURRENT))
    }

    pub(crate) fn has_peers(&self) -> bool {
        self.node.peer_addresses().len() > 1
    }

    /// Records what has changed in the store apart from saves. A failure is repeated by the next call.
    pub(crate) async fn update_record(self: &Arc<Saver>) {
        let updated = |node: &Node, record: &Record| {
            let mut changed = record.clone();
            observe(node, &mut changed);
            Some(changed).filter(|changed| changed != record)
        };
        if self.record.try_lock().is_none_or(|record| updated(&self.node, &record).is_none()) {
            return;
        }
        let saver = Arc::clone(self);
        _ = spawn_blocking(move || {
            let mut record = saver.record.lock();
            let Some(changed) = updated(&saver.node, &record) else { return Ok(()) };
            saver.folder.write_record(&changed).map(|()| *record = changed)
        })
        .await;
    }

    /// Marks the append-only files if they lack a write. A stop ends the time for a copy. A failure is repeated by the next call.
    pub(crate) async fn mark_outdated(self: &Arc<Saver>, is_stopping: bool) {
        let is_due = move |saver: &Saver| match saver.append_only.lock().marking {
            Marking::Due(at) => is_stopping || at <= Instant::now(),
            marking => marking == Marking::Failed,
        };
        if !is_due(self) || self.record.try_lock().is_some_and(|record| !self.may_be_outdated(&record)) {
            return;
        }
        let saver = Arc::clone(self);
        _ = spawn_blocking(move || {
            let mut record = saver.record.lock();
            // A save may have replaced the files meanwhile.
            let marked = if is_due(&saver) { saver.mark(&mut record) } else { Ok(false) };
            let marking = &mut saver.append_only.lock().marking;
            match marked {
                Ok(true) => *marking = Marking::Done,
                Err(error) if *marking != Marking::Failed => {
                    *marking = Marking::Failed;
                    tracing::error!(%error, "cannot mark the append-only files as outdated: after a kill, Redis would serve them");
                }
                _ => {}
            }
        })
        .await;
    }

    /// Reads no file, so an idle server can ask every second.
    fn may_be_outdated(&self, record: &Record) -> bool {
        let missing = self.missing_set();
        let mut sets = record.sets.iter().filter(|set| set.place == missing.place).peekable();
        if sets.peek().is_none() {
            self.is_outdated(missing.state.as_ref())
        } else {
            sets.any(|set| self.is_outdated(set.state.as_ref()))
        }
    }

    /// Files that were passed over have no state, and never equal the store.
    fn is_outdated(&self, state: Option<&State>) -> bool {
        let cluster = self.node.identity().0;
        self.node.inspect(|store| state.is_none_or(|state| state.is_outdated(cluster, store))) == Some(true)
    }

    /// Without append-only files, Redis starts with an empty store.
    fn missing_set(&self) -> FileSet {
        FileSet {
            place: self.folder.place(RedisFile::AppendOnly),
            files: Vec::new(),
            is_own: true,
            state: Some(State::new(self.node.identity().0, self.empty_version, true)),
            is_rejected: None,
        }
    }

    /// Returns whether the present files need no further call. Blocks.
    fn mark(&self, record: &mut Record) -> io::Result<bool> {
        let folder = &self.folder;
        let head = folder.target(RedisFile::AppendOnly, record.dialect.unwrap_or(folder.default_dialect));
        let files = folder.fingerprints(head)?;
        let missing = self.missing_set();
        let set = match record.find(&missing.place, &files) {
            _ if folder.is_marked(head) => return Ok(true),
            _ if files.iter().all(Fingerprint::is_empty) => missing,
            // Redis itself rejects a manifest that cannot be read, or that lists no file.
            Some(set) if head != folder.paths.manifest || files.len() > 1 => set.clone(),
            _ => return Ok(true),
        };
        if !self.is_outdated(set.state.as_ref()) {
            return Ok(false);
        }
        mark(folder, record, head, set)?;
        tracing::info!(file = %head.display(), "marked as outdated: Redis loads these files again after a clean stop or BGREWRITEAOF");
        Ok(true)
    }

    pub(crate) fn is_due(&self, kind: RedisFile, points: &[SavePoint]) -> bool {
        let changes = self.unsaved_changes(kind);
        let status = self.status(kind).lock();
        let is_reached =
            |point: &SavePoint| changes >= point.changes && status.since.elapsed() >= point.after;
        status.running == 0 && Instant::now() >= status.retry_at && points.iter().any(is_reached)
    }

    pub(crate) fn unsaved_changes(&self, kind: RedisFile) -> u64 {
        let saved = self.status(kind).lock().version;
        self.node.dumps().data_version().changes_since(saved)
    }

    pub(crate) fn saves(&self) -> Saves {
        let dump = self.dump.lock();
        let append_only = self.append_only.lock();
        Saves {
            is_running: dump.running > 0,
            last_at: dump.saved_at,
            last_duration: dump.last_duration,
            has_failed: dump.error.is_some(),
            count: dump.count,
            is_compacting: append_only.running > 0,
            has_compaction_failed: append_only.error.is_some(),
        }
    }

    fn status(&self, kind: RedisFile) -> &Mutex<Status> {
        if kind == RedisFile::Dump { &self.dump } else { &self.append_only }
    }

    async fn run(self: &Arc<Saver>, job: Job, cut: Option<oneshot::Sender<()>>) -> Result<(), String> {
        let caught_up = if job.is_last { Ok(()) } else { self.catch_up().await };
        let stopwatch = Stopwatch::start();
        let saver = Arc::clone(self);
        let write = move |contents: LiveContents<'_>| {
            drop(cut);
            saver.write(job, contents)
        };
        let result = match caught_up {
            Ok(()) => self.node.dumps().read_live(write).await,
            failed => failed,
        };
        let result =
            result.map_err(|error| format!("cannot write {}: {error}", self.folder.head(job.kind).display()));
        let mut status = self.status(job.kind).lock();
        if let Err(error) = &result {
            status.retry_at = Instant::now() + RETRY_DELAY + stopwatch.elapsed() * RETRY_FACTOR;
            if status.error.as_ref() != Some(error) && !self.stopping.is_cancelled() {
                tracing::error!(error, "the save failed; writes go on, and the log stores them");
            }
        }
        status.error = result.clone().err();
        status.last_duration = Some(stopwatch.elapsed());
        result
    }

    fn write(&self, job: Job, contents: LiveContents<'_>) -> io::Result<()> {
        let stopwatch = Stopwatch::start();
        let dialect = self.record.lock().dialect.unwrap_or(self.folder.default_dialect);
        let head = self.folder.target(job.kind, dialect);
        let version = contents.version;
        let state = State::new(self.node.identity().0, version, job.is_append_only);
        let written = self.status(job.kind).lock().written.clone();
        if let Some(written) = written.filter(|written| job.is_last && written.state.as_ref() == Some(&state))
            && written.files == self.folder.fingerprints(head)?
        {
            return Ok(());
        }
        let mut drafts = Drafts::create(&self.folder, job.kind, head)?;
        let warning =
            drafts.rdb().write_rdb(contents, dialect, self.node.dumps().clock_offset(), &|bytes| {
                self.admit(job, parent(head), bytes)
            })?;
        // After a power cut the node starts from its log, so that must have all that the files have.
        if !Handle::current().block_on(self.node.peers().sync_log(self.node.status().node.0, Instant::now()))
        {
            return Err(io::Error::other("the log cannot be synced"));
        }
        // The lock comes only now, so that a long save does not delay the mark of the present files.
        let mut record = self.record.lock();
        let is_marked = job.kind == RedisFile::AppendOnly
            && !job.is_last
            && !job.is_requested
            && self.is_outdated(Some(&state));
        if is_marked {
            drafts.mark()?;
        }
        observe(&self.node, &mut record);
        let written = drafts.publish(&mut record, state)?;
        let bytes: u64 = written.files.iter().map(|file| file.bytes).sum();
        tracing::info!(file = %head.display(), bytes, duration_ms = stopwatch.elapsed().as_millis() as u64, "saved");
        let mut status = self.status(job.kind).lock();
        if let Some(warning) = warning.as_ref().filter(|_| warning != status.warning) {
            tracing::warn!(file = %head.display(), "{warning}");
        }
        status.warning = warning;
        status.version = version;
        status.written = (!is_marked).then_some(written);
        status.marking =
            Marking::Due(Instant::now() + if job.is_requested { COPY_TIME } else { Duration::ZERO });
        status.saved_at = SystemClock.wall();
        status.since = Instant::now();
        status.count += 1;
        Ok(())
    }

    /// Decides whether a save may write its next piece.
    fn admit(&self, job: Job, directory: &Path, bytes: u64) -> io::Result<()> {
        if self.stopping.is_cancelled() && !job.is_last {
            return Err(io::Error::other("the server is stopping"));
        }
        if !self.folder.disk.is_same_device(directory, &self.folder.data_dir)? {
            return Ok(());
        }
        if self.node.memory().lacks_memory_for_files() {
            return Err(io::Error::new(
                ErrorKind::OutOfMemory,
                "files on a tmpfs count as memory, and the container has none left",
            ));
        }
        if self.folder.disk.space(directory)?.free_bytes < bytes + self.node.dumps().needed_disk_bytes() {
            return Err(io::Error::new(
                ErrorKind::StorageFull,
                "the log needs the rest of the free disk space",
            ));
        }
        Ok(())
    }
}

impl Status {
    fn read(folder: &Folder, record: &Record, kind: RedisFile) -> Status {
        let head = folder.head(kind);
        let set = record.find(&folder.place(kind), &folder.fingerprints(head).unwrap_or_default());
        Status {
            running: 0,
            count: 0,
            version: set.and_then(|set| set.state.as_ref()).map(|state| state.version).unwrap_or_default(),
            saved_at: folder.disk.modified_ms(head).map_or_else(|| SystemClock.wall(), Timestamp),
            since: Instant::now(),
            retry_at: Instant::now(),
            last_duration: None,
            error: None,
            warning: None,
            written: None,
            marking: Marking::Due(Instant::now()),
        }
    }
}

/// Notes what the next start cannot learn from a damaged store, or from a snapshot.
pub(super) fn observe(node: &Node, record: &mut Record) {
    record.has_stored_users = Some(node.known_accounts(|accounts, _| accounts.has_stored_users()));
    // No member loads files.
    if node.peer_addresses().len() == 1 {
        node.inspect(|store| record.note_expiries(node.identity().0, store));
    }
}
