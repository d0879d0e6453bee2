//! [`Sole`]: commits the entries of a node that has no peers.
//!
//! ```text
//! append --> the log has written it --> apply --> replies
//! ```
//!
//! openraft starts such a node like any other: it replays the log, elects the node and commits the first entry of the term.
//! Then it stays idle, and its metrics keep those positions. The files are therefore those of a member.
//!
//! Invariants:
//!
//! * The node is the only member, and has no address. So nobody can join, and openraft appends nothing more.
//! * An entry is applied only after the log has reported it: synced, or in interval mode written.
//! * After a failure of the log or of apply, nothing more is appended or applied.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};

use openraft::EntryPayload;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::raft::consensus::StateMachine;
use crate::raft::log::{GroupLog, LogStore};
use crate::raft::pending::Proposal;
use crate::raft::replica::Replica;
use crate::raft::types::{Entry, LogId, committed_leader, to_wal};
use crate::raft::{Failure, WriteError};
use crate::storage::wal::{self, GroupState};

pub(crate) struct Sole {
    log: GroupLog,
    log_store: LogStore,
    replica: Arc<Replica>,
    /// Held while entries are applied.
    machine: tokio::sync::Mutex<StateMachine>,
    /// In the order of the log.
    unapplied: Mutex<VecDeque<Unapplied>>,
    reports: Arc<Reports>,
    has_failed: AtomicBool,
    /// The last entry of the newest snapshot that was adopted.
    snapshot_index: AtomicU64,
}

/// The results of appends. The log's thread holds this, and so must not own the log.
#[derive(Default)]
struct Reports {
    /// The index of the last entry that may be applied.
    written: AtomicU64,
    error: OnceLock<wal::Error>,
    /// Set while the proposer is about to read the reports itself.
    is_attended: AtomicBool,
    /// Wakes [`Sole::run`].
    due: Notify,
}

impl Reports {
    fn note(&self, index: u64, result: Result<(), wal::Error>) {
        match result {
            Ok(()) => self.written.store(index, SeqCst),
            Err(error) => _ = self.error.set(error),
        }
        if !self.is_attended.load(SeqCst) || self.error.get().is_some() {
            self.due.notify_one();
        }
    }
}

struct Unapplied {
    entry: Entry,
    applied: Option<oneshot::Sender<()>>,
}

impl Sole {
    /// Lets the log write small entries on the proposer's thread.
    pub(super) fn new(log_store: LogStore, machine: StateMachine) -> Sole {
        let log = log_store.log().clone();
        log.write_inline();
        Sole {
            log,
            log_store,
            replica: Arc::clone(&machine.replica),
            snapshot_index: AtomicU64::new(machine.snapshots.index().unwrap_or(0)),
            machine: machine.into(),
            unapplied: Mutex::default(),
            reports: Arc::default(),
            has_failed: AtomicBool::new(false),
        }
    }

    /// Applies the entries that the log's thread has written, until `stopped` returns.
    pub(super) async fn run(&self, stopped: impl Future<Output = ()>) {
        let mut stopped = pin!(stopped);
        loop {
            tokio::select! {
                biased;
                () = self.reports.due.notified() => self.apply_written(&mut *self.machine.lock().await).await,
                () = &mut stopped => return,
            }
        }
    }

    /// Appends an entry, and applies it on this task if the log has written it at once.
    pub(super) async fn commit(&self, term: u64, proposal: Proposal) -> Result<(), WriteError> {
        self.reports.is_attended.store(true, SeqCst);
        let appended = self.append(term, proposal, None);
        self.reports.is_attended.store(false, SeqCst);
        match self.machine.try_lock() {
            Ok(mut machine) => self.apply_written(&mut machine).await,
            Err(_) => self.reports.due.notify_one(),
        }
        appended
    }

    /// Gives an entry the next index. `applied` gets a value once the entry is applied.
    pub(super) fn append(
        &self,
        term: u64,
        proposal: Proposal,
        applied: Option<oneshot::Sender<()>>,
    ) -> Result<(), WriteError> {
        if self.has_failed.load(SeqCst) {
            return Err(WriteError::Unavailable);
        }
        assert_eq!(term, self.replica.applied_term(), "the first entry of the term is applied");
        let GroupState { last, purged, .. } = self.log.state();
        let index = last.into_iter().chain(purged).map(|id| id.index + 1).max().unwrap_or(0);
        let log_id = LogId::new(committed_leader(term), index);
        let entry = Entry { log_id, payload: EntryPayload::Normal(proposal) };
        self.unapplied.lock().push_back(Unapplied { entry: entry.clone(), applied });
        let reports = Arc::clone(&self.reports);
        self.log_store.submit([entry], move |result| reports.note(index, result));
        Ok(())
    }

    async fn apply_written(&self, machine: &mut StateMachine) {
        if let Some(error) = self.reports.error.get() {
            return self.fail(Failure::Log(error.clone()));
        }
        while let Some(Unapplied { entry, applied }) = self.next_written() {
            self.log.save_committed(to_wal(&entry.log_id));
            if let Err(error) = machine.apply_entry(&entry).await {
                return self.fail(Failure::Core(error.to_string()));
            }
            if let Some(applied) = applied {
                // The staging may have ended.
                _ = applied.send(());
            }
            machine.pause().await;
        }
    }

    fn next_written(&self) -> Option<Unapplied> {
        let is_due = |next: &mut Unapplied| next.entry.log_id.index <= self.reports.written.load(SeqCst);
        self.unapplied.lock().pop_front_if(is_due).filter(|_| !self.has_failed.load(SeqCst))
    }

    /// Ends the node, as the end of openraft's state machine does.
    fn fail(&self, failure: Failure) {
        self.has_failed.store(true, SeqCst);
        self.unapplied.lock().clear();
        // Only the first reason counts.
        _ = self.replica.refusal.set(failure);
        self.replica.state_machine_gone.cancel();
    }

    pub(super) fn snapshot_index(&self) -> u64 {
        self.snapshot_index.load(SeqCst)
    }

    /// Notes a snapshot that ends at `index`. Returns whether it is new.
    pub(super) fn adopt_snapshot(&self, index: u64) -> bool {
        self.snapshot_index.fetch_max(index, SeqCst) < index
    }

    /// Starts to purge the log up to `index`, but not beyond the snapshot.
    pub(super) fn purge(&self, index: u64) {
        if let Some(id) = self.log.log_id(index.min(self.snapshot_index())) {
            self.log_store.purge_upto(id);
        }
    }
}
