//! [`LogStore`]: openraft's log storage on top of the write-ahead log.
//!
//! Votes, entries and truncations enter one queue of the log, in the order in which openraft calls. Only a
//! vote and a truncation are awaited here, because openraft awaits these calls in its core.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;

use futures_util::{Stream, stream};
use openraft::entry::RaftEntry;
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{EntryPayload, OptionalSend, RaftLogReader};
use tokio::sync::{oneshot, watch};

use super::group_log::GroupLog;
use super::hard_state::HardState;
use super::placeholders::{APPLY_READ_BYTES, PayloadReader, missing, placeholder};
use crate::platform::telemetry::trace::Span;
use crate::raft::pending::Pending;
use crate::raft::types::{
    Entry, LogId, TypeConfig, Vote, from_record, from_wal, to_record, to_wal, vote_from_wal, vote_to_wal,
};
use crate::storage::wal;

/// Most bytes of entries in one message to a follower. A single entry may be larger.
const REPLICATE_READ_BYTES: usize = 1 << 20;

/// The log, as openraft uses it. Clones share it.
#[derive(Clone)]
pub(crate) struct LogStore {
    log: GroupLog,
    pending: Arc<Pending>,
    hard_state: Arc<HardState>,
    /// Index up to which the log is purged durably; `None` once the log has failed.
    purged: Arc<watch::Sender<Option<u64>>>,
}

impl LogStore {
    pub(crate) fn new(log: GroupLog, pending: Arc<Pending>) -> LogStore {
        let purged = log.state().purged.map_or(0, |id| id.index);
        let hard_state = Arc::new(HardState::new(log.state().vote.map(vote_from_wal)));
        // The last process may have acknowledged the whole log.
        if let Some(last) = log.state().last {
            hard_state.note_acknowledged(from_wal(last));
        }
        LogStore { log, pending, hard_state, purged: Arc::new(watch::Sender::new(Some(purged))) }
    }

    /// The last vote and the membership in force.
    pub(crate) fn hard_state(&self) -> Arc<HardState> {
        Arc::clone(&self.hard_state)
    }

    /// Watches the index up to which the log is purged durably; `None` once the log has failed.
    pub(crate) fn watch_purged(&self) -> watch::Receiver<Option<u64>> {
        self.purged.subscribe()
    }

    pub(crate) fn log(&self) -> &GroupLog {
        &self.log
    }

    /// Appends entries, and calls `report` once they may be committed.
    pub(crate) fn submit(
        &self,
        entries: impl IntoIterator<Item = Entry>,
        report: impl FnOnce(Result<(), wal::Error>) + Send + 'static,
    ) {
        let (mut records, mut grants, mut spans) = (Vec::new(), Vec::new(), Vec::new());
        // The set of voters must survive a power cut in every durability mode.
        let mut synced = false;
        for entry in entries {
            match &entry.payload {
                EntryPayload::Normal(proposal) => {
                    self.pending.appended(entry.index(), proposal);
                    if let Some(context) = proposal.trace() {
                        self.log.traces().note(entry.index(), context);
                    }
                    let context = self.log.traces().find(entry.index());
                    spans.extend(context.and_then(|context| Span::child("fsync", context)));
                    grants.extend(proposal.take_grant());
                }
                EntryPayload::Membership(membership) => {
                    self.hard_state.appended(entry.index(), membership);
                    synced = true;
                }
                EntryPayload::Blank => {}
            }
            records.push(to_record(&entry));
        }
        let pending = Arc::clone(&self.pending);
        let done = Box::new(move |result: Result<(), wal::Error>| {
            drop((grants, spans));
            if result.is_err() {
                pending.abandon();
            }
            report(result);
        });
        if synced {
            self.log.append_synced(records, done);
        } else {
            self.log.append(records, done);
        }
    }

    /// Starts a purge, whose end shows in [`LogStore::watch_purged`].
    pub(crate) fn purge_upto(&self, upto: wal::LogId) {
        let purged = Arc::clone(&self.purged);
        let index = upto.index;
        let done = Box::new(move |result: Result<(), wal::Error>| {
            purged.send_modify(|at| *at = at.filter(|_| result.is_ok()).map(|at| at.max(index)));
        });
        self.log.purge_upto(upto, done);
    }

    /// Submits an operation to the log and waits until it is durable.
    async fn durable(&self, submit: impl FnOnce(&GroupLog, wal::Callback)) -> io::Result<()> {
        let (sender, receiver) = oneshot::channel();
        submit(&self.log, Box::new(move |result| drop(sender.send(result))));
        match receiver.await {
            Ok(result) => result.map_err(io::Error::other),
            Err(_) => Err(io::Error::other("the log was closed")),
        }
    }

    fn read(&self, start: u64, end: u64, budget_bytes: usize) -> io::Result<Vec<Entry>> {
        if start >= end {
            return Ok(Vec::new());
        }
        let records = self.log.read(start..end, budget_bytes).map_err(io::Error::other)?;
        let mut entries = Vec::with_capacity(records.len());
        for record in records {
            entries.push(from_record(record)?);
        }
        Ok(entries)
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = LogStore;

    async fn get_log_state(&mut self) -> io::Result<LogState<TypeConfig>> {
        let state = self.log.state();
        let purged = state.purged.map(from_wal);
        Ok(LogState { last_log_id: state.last.map(from_wal).max(purged), last_purged_log_id: purged })
    }

    async fn get_log_reader(&mut self) -> LogStore {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let is_promised = self.hard_state.promised().is_some_and(|last| last.leader_id == vote.leader_id);
        self.hard_state.vote(*vote);
        self.hard_state.election_timer.begin_vote();
        // A leader that has stepped down must not help to elect another one while its read leases run.
        let _no_leases = self.hard_state.grants.suspend().await;
        if is_promised {
            // The promise is on disk, and only the candidate's victory is new. A wait would delay the first heartbeats.
            self.log.defer_vote(vote_to_wal(vote));
        } else {
            self.durable(|log, done| log.save_vote(vote_to_wal(vote), done)).await?;
        }
        self.hard_state.election_timer.end_vote(vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        if let Some(id) = committed {
            self.log.save_committed(to_wal(&id));
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.log.state().committed.map(from_wal))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        self.submit(entries, move |result| callback.io_completed(result.map_err(io::Error::other)));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.pending.truncated_after(last.as_ref().map(|id| id.index));
        self.hard_state.truncated_after(last.as_ref().map(|id| id.index));
        self.log.traces().truncated_after(last.as_ref().map(|id| id.index));
        let last = last.as_ref().map(to_wal);
        self.durable(|log, done| log.truncate_after(last, done)).await
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        self.purge_upto(to_wal(&upto));
        Ok(())
    }
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB>(&mut self, range: RB) -> io::Result<Vec<Entry>>
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let (mut start, end) = self.present(&range);
        let mut entries = Vec::new();
        while start < end {
            let part = self.read(start, end, APPLY_READ_BYTES)?;
            start = after(&part, start)?;
            entries.extend(part);
        }
        Ok(entries)
    }

    async fn entries_stream<RB>(&mut self, range: RB) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let (start, end) = self.present(&range);
        // openraft takes the result of a change of the membership from its entry.
        let membership_index = self.hard_state.membership_index();
        stream::iter((start..end).map(move |index| {
            let entry = placeholder(&self.log, index)?;
            if Some(index) == membership_index {
                PayloadReader::default().fill(&self.log, entry, 0)
            } else {
                Ok(entry)
            }
        }))
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let (start, end) = self.present(&(start..end));
        let entries = self.read(start, end, REPLICATE_READ_BYTES)?;
        match entries.first() {
            Some(first) if first.index() != start => Err(missing(start)),
            _ => Ok(entries),
        }
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.log.state().vote.map(vote_from_wal))
    }
}

impl LogStore {
    /// The part of `range` that the log holds, as `start..end`.
    fn present(&self, range: &impl RangeBounds<u64>) -> (u64, u64) {
        let Some((first, last)) = self.log.entries() else { return (0, 0) };
        let start = match range.start_bound() {
            Bound::Included(at) => *at,
            Bound::Excluded(at) => at.saturating_add(1),
            Bound::Unbounded => 0,
        };
        let end = match range.end_bound() {
            Bound::Included(at) => at.saturating_add(1),
            Bound::Excluded(at) => *at,
            Bound::Unbounded => u64::MAX,
        };
        (start.max(first), end.min(last + 1))
    }
}

/// The index after `part`, which was read from `start` on. The log has no gaps: an empty result means damage.
fn after(part: &[Entry], start: u64) -> io::Result<u64> {
    match (part.first(), part.last()) {
        (Some(first), Some(last)) if first.index() == start => Ok(last.index() + 1),
        _ => Err(missing(start)),
    }
}
