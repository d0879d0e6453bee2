//! [`GroupLog`]: the log of one raft group.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::oneshot;

use super::entry_traces::EntryTraces;
use crate::raft::run_long;
use crate::raft::types::GroupId;
use crate::storage::wal::{Callback, Entry, Error, GroupState, LogId, Vote, Wal};

/// The log of one raft group, within the log on disk that the process has once.
///
/// The [`Wal`] serves all groups of a process, and each record names its group. A `GroupLog` adds that name,
/// so that the code above never handles it. Clones share the log.
///
/// ```text
///   Wal on disk      [g0: 41] [g0: 42] [g1: 7] [g0: 43] [g1: 8] ...
///   GroupLog 0       41, 42, 43, ...
///   GroupLog 1       7, 8, ...
/// ```
///
/// Indexes of a group have no gaps: the log is `purged + 1 ..= last`. An append, a truncation or a vote is
/// durable once its callback was called, and they become durable in the order of the calls.
#[derive(Clone)]
pub(crate) struct GroupLog {
    wal: Wal,
    group: GroupId,
    traces: Arc<EntryTraces>,
    votes: Arc<VoteCounts>,
}

/// The votes that this process has submitted to the log, and those whose write has ended.
#[derive(Default)]
struct VoteCounts {
    submitted: AtomicU64,
    ended: AtomicU64,
}

/// A record that waits for the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unwritten {
    /// The entry with this index.
    Entry(u64),
    /// The vote that follows this many others.
    Vote(u64),
}

/// Each method calls the method of the same name of [`Wal`]. A read that waits for the disk delays no other
/// task.
impl GroupLog {
    pub(crate) fn new(wal: &Wal, group: GroupId) -> GroupLog {
        GroupLog { wal: wal.clone(), group, traces: Arc::default(), votes: Arc::default() }
    }

    /// The group of this log.
    pub(crate) fn group(&self) -> GroupId {
        self.group
    }

    /// The trace spans of the newest entries.
    pub(crate) fn traces(&self) -> &Arc<EntryTraces> {
        &self.traces
    }

    pub(crate) fn state(&self) -> GroupState {
        self.wal.state(self.group.0)
    }

    pub(super) fn entries(&self) -> Option<(u64, u64)> {
        self.wal.entries(self.group.0)
    }

    pub(crate) fn log_id(&self, index: u64) -> Option<LogId> {
        self.wal.log_id(self.group.0, index)
    }

    /// The oldest entry that waits for the disk, or else the oldest such vote.
    pub(crate) fn first_unwritten(&self) -> Option<Unwritten> {
        let ended = self.votes.ended.load(Ordering::Relaxed);
        let vote = (ended < self.votes.submitted.load(Ordering::Relaxed)).then_some(Unwritten::Vote(ended));
        self.wal.first_unwritten(self.group.0).map(Unwritten::Entry).or(vote)
    }

    pub(crate) fn write_inline(&self) {
        self.wal.write_inline();
    }

    pub(crate) fn disk_bytes(&self) -> u64 {
        self.wal.disk_bytes()
    }

    /// The size of the log and the free space beside it. The maximum if the disk is unknown.
    pub(crate) fn space_bytes(&self) -> u64 {
        let space = self.wal.disk_space();
        if space.size_bytes == 0 { u64::MAX } else { space.free_bytes.saturating_add(self.wal.stats().bytes) }
    }

    pub(crate) fn index_behind(&self, keep_bytes: u64) -> Option<u64> {
        self.wal.index_behind(self.group.0, keep_bytes)
    }

    pub(crate) fn read(&self, range: Range<u64>, budget_bytes: usize) -> Result<Vec<Entry>, Error> {
        let reading = self.wal.plan_read(self.group.0, range, budget_bytes)?;
        if reading.is_in_memory() { reading.run() } else { run_long(|| reading.run()) }
    }

    /// The entry at `index`, if it is in memory.
    pub(crate) fn cached(&self, index: u64) -> Option<Entry> {
        let reading = self.wal.plan_read(self.group.0, index..index + 1, usize::MAX).ok()?;
        reading.is_in_memory().then(|| reading.run().ok()?.pop())?
    }

    pub(crate) fn note_applied(&self, index: u64) {
        self.wal.note_applied(self.group.0, index);
    }

    pub(crate) fn save_vote(&self, vote: Vote, done: Callback) {
        self.wal.save_vote(self.group.0, vote, self.count_vote(done));
    }

    /// Returns whether the disk has stored the vote. It does not return while the disk hangs.
    pub(crate) async fn rewrite_vote(&self) -> bool {
        has_succeeded(|done| self.wal.rewrite_vote(self.group.0, self.count_vote(done))).await
    }

    /// Counts a vote as unwritten until the returned callback is called.
    fn count_vote(&self, done: Callback) -> Callback {
        let votes = Arc::clone(&self.votes);
        votes.submitted.fetch_add(1, Ordering::Relaxed);
        Box::new(move |result| {
            votes.ended.fetch_add(1, Ordering::Relaxed);
            done(result);
        })
    }

    pub(super) fn defer_vote(&self, vote: Vote) {
        self.wal.defer_vote(self.group.0, vote);
    }

    pub(crate) fn purge_upto(&self, upto: LogId, done: Callback) {
        self.wal.purge_upto(self.group.0, upto, done);
    }

    pub(super) fn append(&self, entries: Vec<Entry>, done: Callback) {
        self.wal.append(self.group.0, entries, done);
    }

    pub(super) fn append_synced(&self, entries: Vec<Entry>, done: Callback) {
        self.wal.append_synced(self.group.0, entries, done);
    }

    pub(crate) fn save_committed(&self, id: LogId) {
        self.wal.save_committed(self.group.0, id);
    }

    pub(crate) fn truncate_after(&self, to: Option<LogId>, done: Callback) {
        self.wal.truncate_after(self.group.0, to, done);
    }
}

/// Waits until all entries so far are on disk, in interval mode too. Returns `false` if the log has failed or closed.
pub(crate) async fn sync_wal(wal: &Wal) -> bool {
    has_succeeded(|done| wal.sync(done)).await
}

async fn has_succeeded(submit: impl FnOnce(Callback)) -> bool {
    let (sender, receiver) = oneshot::channel();
    submit(Box::new(move |result| _ = sender.send(result.is_ok())));
    receiver.await.unwrap_or(false)
}
