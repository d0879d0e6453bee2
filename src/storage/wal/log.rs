//! [`Wal`]: the handle of an open log.
//!
//! Every change takes effect in memory at once, under one lock, and joins the queue. The writer makes it
//! durable and calls the callback. So a caller can read its own changes at once, and changes take effect in
//! the order of the calls.

use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

use crate::model::sizing::log_headroom_bytes;
use crate::platform::disk::{Disk, Space};

use super::admission::{self, Admission, Urgency};
use super::closed::Closed;
use super::config::{Config, Durability};
use super::contents::Contents;
use super::error::Error;
use super::read::Reading;
use super::recover::recover;
use super::shared::{Callback, Inner, Listed, Op, Shared, Work};
use super::spares::{Lack, Room, Spares};
use super::stats::Stats;
use super::survey::Survey;
use super::syncer::Syncer;
use super::tail::Tail;
use super::threads::Threads;
use super::values::{Entry, GroupState, Identity, LogId, Vote};
use super::writer::Writer;

/// An open write-ahead log. Clones are cheap and share it; dropping the last one closes it.
///
/// Each group has its own entries, with indexes that have no gaps. One log of two groups:
///
/// ```text
///   wal.append(0, [41, 42], a);  wal.save_vote(1, vote, b);  wal.append(1, [7], c);
///
///   on disk     ... [g0: 41] [g0: 42] [g1: vote] [g1: 7]      one write, one sync
///   callbacks                     a        b        c         in this order, after the sync
/// ```
#[derive(Clone)]
pub struct Wal {
    handle: Arc<Handle>,
}

struct Handle {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    shared: Arc<Shared>,
    spares: Arc<Spares>,
    writer: Arc<Mutex<Writer>>,
    /// See [`Wal::write_inline`].
    writes_inline: AtomicBool,
    threads: Mutex<Option<Threads>>,
}

impl Wal {
    /// Whether an append waits for a sync.
    pub(crate) fn syncs_appends(&self) -> bool {
        self.handle.shared.config.durability == Durability::Always
    }

    /// In interval mode, lets the caller of a small append write it, which saves two switches of thread. It never syncs. But
    /// the kernel may delay any write, so this is only for a node without heartbeats.
    pub(crate) fn write_inline(&self) {
        self.handle.writes_inline.store(!self.syncs_appends(), Ordering::Relaxed);
    }

    /// Opens the log in `dir`, or creates one there, and starts its threads. Everything in the log is
    /// durable when this returns.
    ///
    /// # Errors
    /// [`Error::Corrupt`], [`Error::Identity`] and [`Error::Format`] refuse the log and leave it unchanged.
    /// [`Error::NoSpace`] if the disk has no room for the closing record of recovery.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, identity: Identity, config: Config) -> Result<Wal, Error> {
        let survey = Survey::of(disk.as_ref(), dir, &identity)?;
        Wal::open_surveyed(disk, dir, identity, config, survey)
    }

    /// As [`Wal::open`], for a log that was surveyed before and has not changed since.
    ///
    /// # Errors
    /// As [`Wal::open`].
    pub(crate) fn open_surveyed(
        disk: Arc<dyn Disk>,
        dir: &Path,
        identity: Identity,
        config: Config,
        survey: Survey,
    ) -> Result<Wal, Error> {
        config.validate()?;
        let found = recover(disk.as_ref(), dir, identity, &config, survey)?;
        let states = found.survey.groups.iter().map(|(group, kept)| (*group, kept.state)).collect();
        let sequences = found.segments.iter().map(|(segment, _)| segment.head.sequence);
        let contents = Contents::new(sequences, &found.survey.groups);
        let open = found.survey.open;
        let torn = found.survey.torn;
        let shared = Arc::new(Shared::new(config, found.survey.groups, torn));
        let mut last = None;
        for (segment, end) in found.segments {
            let segment = Arc::new(segment);
            last = Some((Arc::clone(&segment), end));
            shared.inner.lock().segments.insert(segment.head.sequence, Listed { segment, end });
        }
        let (segment, end) = last.expect("recovery ends with a segment to write to");
        if torn {
            tracing::warn!(file = %segment.path.display(), offset = end, "removed a torn write from the end of the log");
        }
        let usual = shared.config.segment_bytes;
        let spares =
            Arc::new(Spares::new(Arc::clone(&disk), dir.to_path_buf(), identity, found.spare, usual));
        spares.remove(found.survey.obsolete);
        let syncer = Arc::new(Syncer::new(Arc::clone(&shared), Arc::clone(&spares)));
        let tail = Tail::new(segment, end, Arc::clone(&syncer));
        let writer = Arc::new(Mutex::new(Writer::new(
            Arc::clone(&shared),
            Arc::clone(&spares),
            tail,
            states,
            contents,
        )));
        let mut threads = Threads::new(Arc::clone(&shared), Arc::clone(&spares), syncer);
        threads.start(Arc::clone(&writer), open)?;
        let handle = Handle {
            disk,
            dir: dir.to_path_buf(),
            shared,
            spares,
            writer,
            writes_inline: AtomicBool::new(false),
            threads: Mutex::new(Some(threads)),
        };
        Ok(Wal { handle: Arc::new(handle) })
    }

    /// The state of a group, with all changes that callers have made.
    pub fn state(&self, group: u16) -> GroupState {
        self.inner(|inner| inner.groups.get(&group).map(|group| group.state).unwrap_or_default())
    }

    /// Appends entries. The first one must follow the last entry of the group. Never syncs, and the entries
    /// can be read when this returns. Calls `done` once they are synced, or in interval mode once they are
    /// written.
    ///
    /// The queue has no limit here. Raft limits the unacknowledged entries.
    pub fn append(&self, group: u16, entries: Vec<Entry>, done: Callback) {
        self.append_with(group, entries, false, done);
    }

    /// As [`Wal::append`], but always synced before `done` is called. For changes of membership.
    pub fn append_synced(&self, group: u16, entries: Vec<Entry>, done: Callback) {
        self.append_with(group, entries, true, done);
    }

    fn append_with(&self, group: u16, entries: Vec<Entry>, synced: bool, done: Callback) {
        self.submit(synced, done, |inner| {
            let kept = inner.groups.entry(group).or_default();
            let mut state = kept.state;
            for Entry { id, payload } in &entries {
                if !state.admits(*id) {
                    return Err(Error::invalid("the entry does not follow the last one"));
                }
                if payload.len() > Entry::PAYLOAD_BYTES_MAX {
                    return Err(Error::invalid("the entry is too large"));
                }
                state.last = Some(*id);
            }
            for Entry { id, payload } in &entries {
                kept.push(*id, payload.len() as u32, Err(payload.clone()));
                inner.cached_bytes += payload.len();
                inner.appended_bytes += payload.len() as u64;
            }
            Ok(Work::Append { group, entries, generation: kept.generation() })
        });
    }

    /// Saves a vote. It is always synced before `done` is called.
    pub fn save_vote(&self, group: u16, vote: Vote, done: Callback) {
        self.submit(true, done, |inner| {
            inner.groups.entry(group).or_default().state.vote = Some(vote);
            Ok(Work::Vote { group, vote })
        });
    }

    /// Writes and syncs the last vote of a group again, which shows that the disk can store one.
    pub(crate) fn rewrite_vote(&self, group: u16, done: Callback) {
        self.submit(true, done, |inner| {
            let vote = inner.groups.get(&group).and_then(|kept| kept.state.vote);
            Ok(vote.map_or(Work::Nothing, |vote| Work::Vote { group, vote }))
        });
    }

    /// Saves a vote that may be lost in a crash. It shares the sync of the next write, or is written after an idle second.
    pub(crate) fn defer_vote(&self, group: u16, vote: Vote) {
        self.inner(|inner| {
            inner.groups.entry(group).or_default().state.vote = Some(vote);
            inner.queue.push_back(Op {
                work: Work::Vote { group, vote },
                synced: false,
                done: Box::new(drop),
            });
            inner.has_deferred = true;
        });
    }

    /// Notes the commit position of a group. It travels with the next write, or is written after an idle
    /// second.
    pub fn save_committed(&self, group: u16, id: LogId) {
        self.inner(|inner| {
            inner.groups.entry(group).or_default().state.committed = Some(id);
            inner.committed.insert(group, id);
        });
    }

    /// Removes the entries after this position, or all entries if there is none.
    pub fn truncate_after(&self, group: u16, to: Option<LogId>, done: Callback) {
        self.submit(false, done, |inner| {
            let kept = inner.groups.entry(group).or_default();
            if !kept.state.admits_truncation(to) {
                return Err(Error::invalid("the truncation reaches into purged entries"));
            }
            let index = to.map(|id| id.index);
            if kept.state.last.map(|id| id.index) <= index {
                return Ok(Work::Nothing);
            }
            // An index below the last one belongs to an entry here or to the purged position.
            let to = index.and_then(|index| kept.log_id(index));
            if to.is_none() && index.is_some() {
                return Err(Error::invalid("there is no entry to truncate after"));
            }
            inner.cached_bytes -= kept.truncate_after(to);
            inner.truncations += 1;
            Ok(Work::Truncate { group, to })
        });
    }

    /// Removes the entries up to this position, which may lie beyond the last one. Their segments are deleted
    /// once the purge is synced and no other group needs them.
    pub fn purge_upto(&self, group: u16, upto: LogId, done: Callback) {
        self.submit(false, done, |inner| {
            let kept = inner.groups.entry(group).or_default();
            if kept.state.purged_index() >= Some(upto.index) {
                return Ok(Work::Nothing);
            }
            inner.cached_bytes -= kept.purge_upto(upto);
            Ok(Work::Purge { group, upto })
        });
    }

    /// First and last index of the entries of a group; `None` if it has none.
    pub fn entries(&self, group: u16) -> Option<(u64, u64)> {
        self.inner(|inner| inner.groups.get(&group)?.entries())
    }

    /// The position of the entry with this index. The purged position counts too.
    pub fn log_id(&self, group: u16, index: u64) -> Option<LogId> {
        self.inner(|inner| inner.groups.get(&group).and_then(|group| group.log_id(index)))
    }

    /// The index of the oldest entry that waits for the disk.
    pub(crate) fn first_unwritten(&self, group: u16) -> Option<u64> {
        self.inner(|inner| inner.groups.get(&group)?.first_unwritten())
    }

    /// The last index of a group that may be purged while segments with at least `keep_bytes` of records
    /// stay; `None` if the log is shorter than that.
    pub(crate) fn index_behind(&self, group: u16, keep_bytes: u64) -> Option<u64> {
        self.inner(|inner| inner.index_behind(group, keep_bytes))
    }

    /// Reads the entries of a range, from its start or from the first existing entry, whichever is later.
    /// Stops before the payloads exceed the budget, but returns at least one entry if there is one.
    ///
    /// # Errors
    /// [`Error::Io`], or [`Error::Corrupt`] if an entry on disk does not verify any more.
    pub fn read(&self, group: u16, range: Range<u64>, budget_bytes: usize) -> Result<Vec<Entry>, Error> {
        self.plan_read(group, range, budget_bytes)?.run()
    }

    /// As [`Wal::read`], but leaves the reading itself to the caller.
    pub(crate) fn plan_read(
        &self,
        group: u16,
        range: Range<u64>,
        budget_bytes: usize,
    ) -> Result<Reading, Error> {
        self.inner(|inner| {
            let sources = inner.groups.get(&group).map(|group| group.sources(range, budget_bytes));
            let segment = |sequence| inner.segments.get(&sequence).map(|listed| Arc::clone(&listed.segment));
            Reading::new(sources.unwrap_or_default(), segment)
        })
    }

    /// Notes that entries up to this index were applied. Once written, their payloads may leave the cache.
    pub fn note_applied(&self, group: u16, index: u64) {
        self.inner(|inner| {
            if let Some(group) = inner.groups.get_mut(&group) {
                group.note_applied(index);
            }
            inner.evict();
        });
    }

    /// Ends the present segment and begins the next, so that a purge can delete the former. Does nothing if
    /// the present segment is empty.
    ///
    /// If there is no room for the next segment, `done` gets the reason, such as [`Error::NoSpace`], and
    /// nothing changes. Later operations do not wait for room.
    pub fn roll(&self, done: Callback) {
        self.submit(false, done, |_| Ok(Work::Roll));
    }

    /// Calls `done` once all earlier operations are synced, in interval mode too.
    pub(crate) fn sync(&self, done: Callback) {
        self.submit(true, done, |_| Ok(Work::Nothing));
    }

    /// Whether the log has room for its next segment.
    pub fn room(&self) -> Room {
        self.handle.spares.room()
    }

    /// The usual length of a segment.
    pub fn segment_bytes(&self) -> u64 {
        self.inner(|inner| inner.segment_bytes)
    }

    /// Sets the size of the cache, and that of the segments after the next one.
    pub(crate) fn resize(&self, segment_bytes: u64, cache_bytes: u64) {
        self.inner(|inner| {
            inner.segment_bytes = segment_bytes;
            inner.max_cached_bytes = usize::try_from(cache_bytes).unwrap_or(usize::MAX);
            inner.evict();
        });
    }

    /// The disk space of all segments, with the next one.
    pub(crate) fn file_bytes(&self) -> u64 {
        let length = |listed: &Listed| u64::from(listed.segment.head.length);
        self.handle.spares.outlook().0.map_or(0, u64::from)
            + self.inner(|inner| inner.segments.values().map(length).sum::<u64>())
    }

    /// The size of the disk that holds the log; 0 if it is not known.
    pub(crate) fn disk_bytes(&self) -> u64 {
        self.disk_space().size_bytes
    }

    /// The size and the free space of that disk; both 0 if they are not known.
    pub(crate) fn disk_space(&self) -> Space {
        self.handle.disk.space(&self.handle.dir).unwrap_or(Space { size_bytes: 0, free_bytes: 0 })
    }

    /// The free space with which the log can go on.
    pub(crate) fn needed_bytes(&self) -> u64 {
        log_headroom_bytes(self.disk_bytes(), self.segment_bytes()).max(self.segment_bytes())
    }

    /// Whether the next segment cannot be created at present.
    pub(crate) fn lacks_segment(&self) -> bool {
        self.handle.spares.outlook().1
    }

    /// How often the log has run short of a resource since it was opened.
    pub(crate) fn lacks(&self) -> u64 {
        self.handle.spares.lacks()
    }

    /// The resource that the log lacks while [`Wal::room`] is [`Room::Reserve`].
    pub fn lack(&self) -> Option<Lack> {
        self.handle.spares.lack()
    }

    /// Asks for room for an append of `bytes` ([`append_bytes`](super::append_bytes)). Call this before any
    /// append that can be refused: an append without room delays votes too.
    pub fn admit(&self, bytes: u64, urgency: Urgency) -> Admission {
        let Handle { disk, dir, shared, spares, .. } = &*self.handle;
        let is_free = |bytes| disk.space(dir).is_ok_and(|space| space.free_bytes >= bytes);
        admission::admit(shared, spares, bytes, urgency, is_free)
    }

    /// Notes that an append was refused which cannot be given up. The disk then counts as full until it has its headroom.
    pub(crate) fn note_refusal(&self) {
        self.handle.spares.note_lack();
    }

    /// The bytes that the existing segments take for appends of this urgency.
    pub(crate) fn room_bytes(&self, urgency: Urgency) -> u64 {
        admission::room_bytes(&self.handle.shared, &self.handle.spares, urgency)
    }

    /// The size of the reserve, which ordinary appends leave.
    pub(crate) fn reserve_bytes(&self) -> u64 {
        admission::reserve_bytes(self.handle.spares.segment_bytes())
    }

    /// The failure that stopped the log, if any.
    pub fn poisoned(&self) -> Option<Error> {
        self.inner(|inner| inner.poisoned.clone())
    }

    /// The figures of the log.
    pub fn stats(&self) -> Stats {
        self.inner(|inner| inner.stats(&self.handle.shared.config))
    }

    /// From now on an operation that finds no space fails instead of waiting.
    pub fn give_up_waiting(&self) {
        self.handle.spares.give_up_waiting();
    }

    /// Finishes all queued operations, marks on disk that everything is synced, and ends the threads. Later
    /// operations are refused. A second call does nothing.
    ///
    /// # Errors
    /// The failure that poisoned the log.
    pub fn close(&self) -> Result<(), Error> {
        self.handle.close();
        self.poisoned().map_or(Ok(()), Err)
    }

    fn inner<T>(&self, with: impl FnOnce(&mut Inner) -> T) -> T {
        with(&mut self.handle.shared.inner.lock())
    }

    /// Applies a change in memory and queues it, or calls the callback with the error.
    fn submit(&self, synced: bool, done: Callback, change: impl FnOnce(&mut Inner) -> Result<Work, Error>) {
        let mut inner = self.handle.shared.inner.lock();
        let refused = match &inner.poisoned {
            Some(error) => Some(error.clone()),
            None if inner.closing => Some(Error::Closed),
            None => None,
        };
        let work = refused.map_or_else(|| change(&mut inner), Err);
        match work {
            Ok(work) => {
                inner.queue.push_back(Op { work, synced, done });
                let first = std::mem::take(&mut inner.has_deferred) || inner.queue.len() == 1;
                drop(inner);
                if first && !self.handle.try_write_inline() {
                    self.handle.shared.work.notify_one();
                }
            }
            Err(error) => {
                drop(inner);
                done(Err(error));
            }
        }
    }
}

impl Handle {
    /// Returns whether this thread has handled the queue.
    fn try_write_inline(&self) -> bool {
        self.writes_inline.load(Ordering::Relaxed)
            && self.writer.try_lock().is_some_and(|mut writer| writer.try_append())
    }

    fn close(&self) {
        self.shared.inner.lock().closing = true;
        self.shared.work.notify_all();
        self.spares.give_up_waiting();
        let Some(mut threads) = self.threads.lock().take() else { return };
        if threads.join_writer() {
            self.mark_closed();
        }
    }

    /// Writes the mark of a closed log, after the writer has ended with everything synced.
    fn mark_closed(&self) {
        let last = {
            let inner = self.shared.inner.lock();
            let last = inner.segments.last_key_value().map(|(_, listed)| (listed.segment.head, listed.end));
            last.filter(|_| inner.poisoned.is_none())
        };
        let Some((head, end)) = last else { return };
        let mark = Closed { sequence: head.sequence, id: head.id, end };
        if let Err(error) = mark.write(self.disk.as_ref(), &self.dir) {
            tracing::warn!(%error, "cannot write the end marker of the log");
        }
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        self.close();
    }
}

impl fmt::Debug for Wal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Wal").field("stats", &self.stats()).finish_non_exhaustive()
    }
}
