//! Rebuilds the store as it was at an earlier moment. It only reads the data directory, so a node may be running there.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::park_timeout;
use std::time::Duration;

use super::losses::{Flush, Losses, proposal, too_new};
use super::replay::{LOG_READ_BYTES, Replay};
use super::time_note::noted_offset;
use crate::engine::store::Store;
use crate::model::sizing::resident_store_bytes;
use crate::model::{ClockOffset, Timestamp};
use crate::platform::allocator;
use crate::platform::clock::Stopwatch;
use crate::platform::disk::Disk;
use crate::raft::OpenError;
use crate::raft::types::GROUP;
use crate::storage::directory::Directory;
use crate::storage::snapshot::{Folder, Found};
use crate::storage::wal::{Frozen, Identity};

/// The memory for one read of the log, and for the keys that it adds.
const STEP_MEMORY_BYTES: u64 = 4 * LOG_READ_BYTES as u64;

/// Maximum wait for a commit position. An idle node writes it a second late, and a stopped node never does.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause between two reads of the log during that wait.
const COMMIT_CHECK_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug)]
pub(crate) enum Moment {
    /// After all entries up to this time. [`Past`] takes and returns times by the wall clock.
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
    #[error("the data directory {} does not exist", .0.display())]
    NoDirectory(PathBuf),
    #[error(transparent)]
    Open(#[from] OpenError),
}

/// The files of a node, as they were when they were opened.
pub(crate) struct Past {
    disk: Arc<dyn Disk>,
    directory: Directory,
    identity: Identity,
    log: Frozen,
    folder: Folder,
    /// The last offset of the voters' wall clocks that the node has noted.
    pub(crate) clock_offset: ClockOffset,
}

/// An earlier state.
pub(crate) struct Rebuilt {
    replay: Replay,
    /// The time of the last entry, if no entry after the moment follows. The cluster was then idle, or this node lacks writes.
    pub(crate) log_end: Option<Timestamp>,
}

impl Rebuilt {
    pub(crate) fn store(&self) -> &Store {
        &self.replay.store
    }
}

impl Past {
    /// Waits for a while until the log's commit position covers `moment`, or without one the whole log.
    pub(crate) fn open(
        disk: Arc<dyn Disk>,
        data_dir: &Path,
        moment: Option<Moment>,
    ) -> Result<Past, PastError> {
        if !disk.exists(data_dir).map_err(|error| OpenError::io(data_dir, error))? {
            return Err(PastError::NoDirectory(data_dir.to_owned()));
        }
        let directory = Directory::new(Arc::clone(&disk), data_dir);
        let identity = directory.has_node()?.then(|| directory.known()).transpose()?.flatten();
        let identity = identity.ok_or_else(|| directory.foreign("it contains no node"))?;
        let log = open_log(disk.as_ref(), &directory.wal(), &identity, moment)?;
        let folder = Folder::for_reading(Arc::clone(&disk), &directory.snapshots());
        let clock_offset = noted_offset(&directory, identity.cluster);
        Ok(Past { disk, directory, identity, log, folder, clock_offset })
    }

    /// The flushes and the deletions by prefix from the entry `first` on. It does not check that they have taken effect.
    pub(crate) fn losses(&self, first: u64) -> Result<Losses, PastError> {
        let state = self.log.state(GROUP.0);
        let first = first.max(state.purged.map_or(0, |id| id.index + 1));
        let end = state.last.map_or(0, |id| id.index + 1);
        let read = |range| self.log.read(GROUP.0, range, LOG_READ_BYTES);
        let mut losses = Losses::find(read, &self.directory.wal(), first..end)?;
        let flushes = losses.flushes.iter_mut().map(|flush| &mut flush.at);
        for at in flushes.chain(losses.deletions.iter_mut().map(|deletion| &mut deletion.at)) {
            *at = self.clock_offset.to_wall(*at);
        }
        Ok(losses)
    }

    /// The flushes after a moment. It does not check that they have taken effect.
    pub(crate) fn flushes_after(&self, moment: Moment) -> Result<Vec<Flush>, PastError> {
        match moment {
            Moment::BeforeIndex(index) => Ok(self.losses(index)?.flushes),
            Moment::At(time) => {
                let first = self.start(moment)?.map_or(0, |found| found.last_log.index + 1);
                Ok(self.losses(first)?.flushes.into_iter().filter(|flush| flush.at > time).collect())
            }
        }
    }

    /// The flushes that have taken effect. The log also has those of aborted transactions and of users without the
    /// permission, which only a replay tells apart.
    pub(crate) fn applied(
        &self,
        flushes: &[Flush],
        spare_bytes: &dyn Fn() -> u64,
    ) -> Result<Vec<Flush>, PastError> {
        let mut applied = Vec::new();
        let mut replay = Replay::default();
        for flush in flushes {
            let start = self.start(Moment::BeforeIndex(flush.index))?;
            if start.as_ref().is_some_and(|found| found.last_log.index >= replay.next_index()) {
                drop(replay);
                replay = self.load(start, spare_bytes)?;
            }
            match self.advance(&mut replay, flush.index + 1, spare_bytes, &mut |_, _| {}) {
                Err(PastError::TooLate(_)) => break,
                result => result?,
            };
            let databases = &flush.databases & &replay.cleared;
            applied.extend((!databases.is_empty()).then_some(Flush { databases, ..*flush }));
        }
        Ok(applied)
    }

    /// Adds the writes that share the next entry with a flush, a deletion by prefix or a delete of `key`, and precede it.
    pub(crate) fn advance_to_removal(
        &self,
        rebuilt: &mut Rebuilt,
        key: Option<&[u8]>,
    ) -> Result<(), PastError> {
        let index = rebuilt.replay.next_index();
        for record in self.log.read(GROUP.0, index..index + 1, LOG_READ_BYTES).map_err(OpenError::from)? {
            if let Some(bytes) = proposal(record, &self.directory.wal())? {
                rebuilt.replay.apply_until_removal(&bytes, key).map_err(too_new)?;
            }
        }
        Ok(())
    }

    /// Writes a snapshot of a rebuilt store into the directory `scratch`.
    pub(crate) fn save(&self, rebuilt: Rebuilt, scratch: &Path) -> Result<PathBuf, PastError> {
        let scratch = Folder::open(Arc::clone(&self.disk), scratch).map_err(OpenError::from)?;
        Ok(rebuilt.replay.save(&self.directory, self.identity.cluster, &scratch)?)
    }

    /// The store at `moment`. `spare_bytes` tells how much more memory the process may take.
    pub(crate) fn rebuild(
        &self,
        moment: Moment,
        spare_bytes: &dyn Fn() -> u64,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<Rebuilt, PastError> {
        let mut replay = self.load(self.start(moment)?, spare_bytes)?;
        let wanted = match moment {
            Moment::At(time) => {
                replay.until = Some(self.clock_offset.to_cluster(time));
                self.log.state(GROUP.0).last.map_or(0, |id| id.index + 1)
            }
            Moment::BeforeIndex(index) => index,
        };
        let has_later_entry = self.advance(&mut replay, wanted, spare_bytes, progress)?;
        let log_end =
            (replay.until.is_some() && !has_later_entry).then(|| self.clock_offset.to_wall(replay.now()));
        Ok(Rebuilt { replay, log_end })
    }

    fn start(&self, moment: Moment) -> Result<Option<Found>, PastError> {
        let offset = self.clock_offset;
        let moment = if let Moment::At(time) = moment { Moment::At(offset.to_cluster(time)) } else { moment };
        match choose_start(&self.folder, self.log.state(GROUP.0).purged.map(|id| id.index), moment) {
            Err(PastError::TooEarly(Some((index, at)))) => {
                Err(PastError::TooEarly(Some((index, offset.to_wall(at)))))
            }
            chosen => chosen,
        }
    }

    fn load(&self, start: Option<Found>, spare_bytes: &dyn Fn() -> u64) -> Result<Replay, PastError> {
        // The store of an earlier replay must not count as used memory.
        allocator::purge();
        let Some(found) = start else { return Ok(Replay::default()) };
        let bytes = self.folder.send(&found.path).map_err(OpenError::from)?.globals().bytes;
        reserve(resident_store_bytes(bytes), spare_bytes)?;
        Ok(Replay::new(Some(self.folder.load(&found, self.identity.cluster).map_err(OpenError::from)?))?)
    }

    /// Applies the entries before `wanted`. Returns whether it has stopped at one that is too late.
    fn advance(
        &self,
        replay: &mut Replay,
        wanted: u64,
        spare_bytes: &dyn Fn() -> u64,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<bool, PastError> {
        let Past { directory, identity, log, .. } = self;
        let state = log.state(GROUP.0);
        let first = replay.next_index();
        let mut has_later_entry = false;
        while replay.next_index() < wanted && !has_later_entry {
            reserve(STEP_MEMORY_BYTES, spare_bytes)?;
            // Each entry of a sole voter is committed. Another node's last entries may yet be replaced.
            let is_alone = replay.membership.voter_ids().eq([identity.node]);
            let committed = state.committed.map_or(0, |id| id.index + 1);
            let next = replay.next_index();
            let known = if next < committed { committed } else { next + u64::from(is_alone || next == 0) };
            let records =
                log.read(GROUP.0, next..known.min(wanted), LOG_READ_BYTES).map_err(OpenError::from)?;
            if records.is_empty() && replay.until.is_none() {
                return Err(PastError::TooLate(next.saturating_sub(1)));
            }
            if records.is_empty() {
                break;
            }
            has_later_entry = !replay.push(records, &directory.wal())?;
            progress(replay.next_index() - first, wanted - first);
        }
        Ok(has_later_entry)
    }
}

/// Replays the whole log of a stopped node from its oldest state, for tests. `visit` gets the index of each entry, the
/// store after it, and whether it is a round that did not apply.
///
/// # Errors
/// The directory has no node, or its files cannot be read.
pub fn replay_log(
    disk: Arc<dyn Disk>,
    data_dir: &Path,
    visit: &mut dyn FnMut(u64, &Store, bool),
) -> Result<(), Box<dyn std::error::Error>> {
    let past = Past::open(disk, data_dir, Some(Moment::BeforeIndex(0)))?;
    let start = match past.start(Moment::BeforeIndex(0)) {
        Err(PastError::TooEarly(Some((oldest, _)))) => past.start(Moment::BeforeIndex(oldest + 1))?,
        start => start?,
    };
    let mut replay = past.load(start, &|| u64::MAX)?;
    for index in replay.next_index()..past.log.state(GROUP.0).last.map_or(0, |id| id.index + 1) {
        replay.push(past.log.read(GROUP.0, index..index + 1, LOG_READ_BYTES)?, &past.directory.wal())?;
        visit(index, &replay.store, replay.skipped_round == Some(index));
    }
    Ok(())
}

fn reserve(bytes: u64, spare_bytes: &dyn Fn() -> u64) -> Result<(), PastError> {
    if spare_bytes() > bytes { Ok(()) } else { Err(PastError::NoMemory) }
}

/// Opens the log once its commit position covers the moment, or after [`COMMIT_TIMEOUT`].
fn open_log(
    disk: &dyn Disk,
    dir: &Path,
    identity: &Identity,
    moment: Option<Moment>,
) -> Result<Frozen, OpenError> {
    let mut log = Frozen::open(disk, dir, identity)?;

    let needed = match moment {
        None | Some(Moment::At(_)) => log.state(GROUP.0).last.map(|id| id.index),
        Some(Moment::BeforeIndex(index)) => index.checked_sub(1),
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
