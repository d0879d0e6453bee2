//! Rebuilds the store as it was at an earlier moment. It only reads the data directory, so a node may be running there.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::park_timeout;
use std::time::Duration;

use super::identity::{Directory, GROUP};
use super::replay::{LOG_READ_BYTES, Replay};
use crate::clock::Stopwatch;
use crate::disk::Disk;
use crate::model::Timestamp;
use crate::raft::OpenError;
use crate::raft::snapshot::{Folder, Found};
use crate::wal::{Frozen, Identity};

/// The memory for one read of the log, and for the keys that it adds.
const STEP_MEMORY_BYTES: u64 = 4 * LOG_READ_BYTES as u64;

/// Maximum wait for a commit position. An idle node writes it a second late, and a stopped node never does.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause between two reads of the log during that wait.
const COMMIT_CHECK_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug)]
pub(crate) enum Moment {
    /// After all entries up to this cluster time.
    At(Timestamp),
    /// Before the entry with this index.
    BeforeIndex(u64),
}

/// The reason why a moment cannot be rebuilt.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PastError {
    /// Has the index and the time of the oldest state that can, if there is one.
    #[error("the log does not reach back that far")]
    TooEarly(Option<(u64, Timestamp)>),
    #[error("this node knows the committed entries only up to index {0}")]
    TooLate(u64),
    #[error("there is not enough free memory for a second store")]
    NoMemory,
    #[error(transparent)]
    Open(#[from] OpenError),
}

/// The snapshot of an earlier state.
pub(crate) struct Rebuilt {
    pub(crate) path: PathBuf,
    /// The time of the last entry, if no entry after the moment follows. The cluster was then idle, or this node lacks writes.
    pub(crate) log_end: Option<Timestamp>,
}

/// Writes a snapshot of the store at `moment` into the directory `scratch`. `spare_bytes` tells how
/// much more memory the process may take.
pub(crate) fn rebuild(
    disk: &Arc<dyn Disk>,
    (data_dir, scratch): (&Path, &Path),
    moment: Moment,
    spare_bytes: &dyn Fn() -> u64,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Rebuilt, PastError> {
    let directory = Directory::new(Arc::clone(disk), data_dir);
    let identity = directory.has_node()?.then(|| directory.known()).transpose()?.flatten();
    let identity = identity.ok_or_else(|| directory.foreign("it contains no node"))?;
    let log = open_log(disk.as_ref(), &directory.wal(), &identity, moment)?;
    let state = log.state(GROUP.0);
    let folder = Folder::for_reading(Arc::clone(disk), &directory.snapshots());
    let start = choose_start(&folder, state.purged.map(|id| id.index), moment)?;
    let reserve = |bytes: u64| if spare_bytes() > bytes { Ok(()) } else { Err(PastError::NoMemory) };
    if let Some(found) = &start {
        // Resident memory exceeds the accounted bytes.
        let bytes = folder.send(&found.path).map_err(OpenError::from)?.globals().bytes;
        reserve(bytes + bytes / 4)?;
    }
    let loaded =
        start.map(|found| folder.load(&found, identity.cluster)).transpose().map_err(OpenError::from)?;
    let mut replay = Replay::new(loaded)?;
    let (first, end) = (replay.next_index(), state.last.map_or(0, |id| id.index + 1));
    let wanted = match moment {
        Moment::At(time) => {
            replay.until = Some(time);
            end
        }
        Moment::BeforeIndex(index) => index,
    };
    let mut has_later_entry = false;
    while replay.next_index() < wanted && !has_later_entry {
        reserve(STEP_MEMORY_BYTES)?;
        // Each entry of a sole voter is committed. Another node's last entries may yet be replaced.
        let is_alone = replay.membership.voter_ids().eq([identity.node]);
        let committed = state.committed.map_or(0, |id| id.index + 1);
        let next = replay.next_index();
        let known = if next < committed { committed } else { next + u64::from(is_alone || next == 0) };
        let records = log.read(GROUP.0, next..known.min(wanted), LOG_READ_BYTES).map_err(OpenError::from)?;
        if records.is_empty() && replay.until.is_none() {
            return Err(PastError::TooLate(next.saturating_sub(1)));
        }
        if records.is_empty() {
            break;
        }
        has_later_entry = !replay.push(records, &directory.wal())?;
        progress(replay.next_index() - first, wanted - first);
    }
    let scratch = Folder::open(Arc::clone(disk), scratch).map_err(OpenError::from)?;
    let log_end = (replay.until.is_some() && !has_later_entry).then(|| replay.now());
    Ok(Rebuilt { path: replay.save(&directory, identity.cluster, &scratch)?, log_end })
}

/// Opens the log once its commit position covers the moment, or after [`COMMIT_TIMEOUT`].
fn open_log(disk: &dyn Disk, dir: &Path, identity: &Identity, moment: Moment) -> Result<Frozen, OpenError> {
    let mut log = Frozen::open(disk, dir, identity)?;
    let needed = match moment {
        Moment::At(_) => log.state(GROUP.0).last.map(|id| id.index),
        Moment::BeforeIndex(index) => index.checked_sub(1),
    };
    let waiting = Stopwatch::start();
    while log.state(GROUP.0).committed.map(|id| id.index) < needed && waiting.elapsed() < COMMIT_TIMEOUT {
        // The index of a long log is large, so only one is in memory at a time.
        drop(log);
        park_timeout(COMMIT_CHECK_INTERVAL);
        log = Frozen::open(disk, dir, identity)?;
    }
    Ok(log)
}

/// The newest snapshot before the moment from which the log is whole. `None` stands for the start of the log.
fn choose_start(folder: &Folder, purged: Option<u64>, moment: Moment) -> Result<Option<Found>, PastError> {
    let mut oldest = None;
    for (found, time) in folder.list_with_times().map_err(OpenError::from)? {
        let index = found.last_log.index;
        if purged > Some(index) {
            continue;
        }
        let is_before = match moment {
            Moment::At(at) => time <= at,
            Moment::BeforeIndex(before) => index < before,
        };
        if is_before {
            return Ok(Some(found));
        }
        oldest = Some((index, time));
    }
    if purged.is_none() { Ok(None) } else { Err(PastError::TooEarly(oldest)) }
}
