//! A proposal to raft: the encoded entry, and on the proposing node the callers that wait for its outcomes.
//!
//! The callers travel beside the bytes, never in them. At the append, the log store notes them in
//! [`Pending`]. When the state machine applies the entry, it takes them from there. So an outcome goes from
//! apply to its caller directly. If a batch is dropped unanswered, because its entry was truncated or the
//! core died, the callers get `UnknownOutcome`. So no caller waits for ever.

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};

use super::budget;
use super::held::Held;
use super::packing::InFlightSlot;
use crate::model::{Answer, FailedCheck, Outcome, Query, Timestamp};
use crate::platform::telemetry::trace::{Context, Span, Stages};
use crate::raft::WriteError;
use crate::storage::wal::Grant;

/// The reply to a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reply {
    /// One outcome for each command, in order.
    pub outcomes: Vec<Outcome>,
    /// One answer for each query, in order.
    pub answers: Vec<Answer>,
    /// The first check that failed. The transaction then changed nothing.
    pub failed_check: Option<FailedCheck>,
    /// Cluster time at which the transaction was applied. Remaining times to live are counted from it.
    pub now: Timestamp,
}

/// The result of a transaction.
pub(crate) type WriteResult = Result<Reply, WriteError>;

/// The way back to a caller. The caller may have gone away, and then needs no answer.
pub(crate) enum ReplySender {
    /// To a caller that waits for one transaction.
    Own(oneshot::Sender<WriteResult>),
    /// To a caller that waits for several, with the place of this one among them.
    Shared(usize, mpsc::UnboundedSender<(usize, WriteResult)>),
}

impl ReplySender {
    pub(crate) fn send(self, result: WriteResult) {
        match self {
            ReplySender::Own(caller) => drop(caller.send(result)),
            ReplySender::Shared(place, caller) => drop(caller.send((place, result))),
        }
    }
}

/// The caller of a transaction.
pub(crate) struct Caller {
    /// Queries within the transaction, each with the number of the command before which it is answered.
    pub(crate) reads: Vec<(usize, Query)>,
    pub(crate) sender: ReplySender,
    /// Its share of the batcher's budget of bytes.
    pub(crate) budget: budget::BudgetShare,
    /// Its trace spans, if its request is traced.
    pub(crate) stages: Option<Box<Stages>>,
}

/// The callers that wait for one entry, in the order of its transactions.
pub(crate) struct Batch {
    pub(crate) callers: Vec<Caller>,
    /// The replies of its round, if it has one.
    pub(crate) held: Vec<Held>,
    /// Counts the entry as under way.
    pub(crate) place: InFlightSlot,
    /// The span of the entry, if a request in it is traced.
    pub(crate) span: Option<Span>,
}

impl Batch {
    /// Answers the callers of an applied entry. `replies` has one for each transaction.
    pub(crate) fn answer(mut self, replies: Vec<Reply>) {
        // On another thread, a caller may be back before the slot is dropped. Its next round must not overlap this entry.
        self.place.mark_applied();
        for (Caller { sender, budget, .. }, reply) in self.callers.drain(..).zip(replies) {
            budget.completed();
            sender.send(Ok(reply));
        }
        self.held.drain(..).for_each(|held| held.release(None));
    }

    /// Answers every caller with the same error.
    pub(crate) fn fail(mut self, error: WriteError) {
        self.fail_all(error);
    }

    fn fail_all(&mut self, error: WriteError) {
        for caller in self.callers.drain(..) {
            caller.sender.send(Err(error));
        }
        self.held.drain(..).for_each(|held| held.fail(error));
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        self.fail_all(WriteError::UnknownOutcome);
    }
}

/// An entry as raft handles it. It is encoded once, and clones share the bytes.
#[derive(Clone)]
pub(crate) struct Proposal(Arc<Inner>);

struct Inner {
    bytes: Bytes,
    batch: Mutex<Option<Batch>>,
    /// Its reserved space in the log, until the log takes the entry. The callers may be answered before the
    /// entry is on this disk, or long after.
    grant: Mutex<Option<Grant>>,
    /// The trace span of the entry, if a request in it is traced. Set only on the proposing node.
    trace: Option<Context>,
}

impl Proposal {
    /// An entry that has no callers here, such as one from another node.
    pub(crate) fn replicated(bytes: Bytes) -> Proposal {
        Proposal(Arc::new(Inner { bytes, batch: Mutex::new(None), grant: Mutex::new(None), trace: None }))
    }

    pub(crate) fn waited_for(bytes: Bytes, batch: Batch, grant: Option<Grant>) -> Proposal {
        let trace = batch.span.as_ref().map(Span::context);
        let batch = Mutex::new(Some(batch));
        let grant = Mutex::new(grant);
        Proposal(Arc::new(Inner { bytes, batch, grant, trace }))
    }

    /// Attaches the reserved space of an append. The first entry of the append carries it.
    pub(crate) fn hold(&self, grant: Grant) {
        *self.0.grant.lock() = Some(grant);
    }

    /// Takes the reserved space. The log must hold it until the entry is on disk.
    pub(crate) fn take_grant(&self) -> Option<Grant> {
        self.0.grant.lock().take()
    }

    /// The encoded entry.
    pub(crate) fn bytes(&self) -> &Bytes {
        &self.0.bytes
    }

    /// The trace span of the entry, if it was proposed here and a request in it is traced.
    pub(crate) fn trace(&self) -> Option<Context> {
        self.0.trace
    }

    /// Takes the waiting callers. Only the first call gets them.
    pub(crate) fn take_batch(&self) -> Option<Batch> {
        self.0.batch.lock().take()
    }

    fn is_waited_for(&self) -> bool {
        self.0.batch.lock().is_some()
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Proposal({} bytes)", self.0.bytes.len())
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl PartialEq for Proposal {
    fn eq(&self, other: &Proposal) -> bool {
        self.0.bytes == other.0.bytes
    }
}

impl Eq for Proposal {}

/// The proposals in the log that callers wait for, by index, oldest first.
#[derive(Default)]
pub(crate) struct Pending(Mutex<VecDeque<(u64, Proposal)>>);

impl Pending {
    /// Notes a proposal that was appended at `index`, if callers wait for it.
    pub(crate) fn appended(&self, index: u64, proposal: &Proposal) {
        if proposal.is_waited_for() {
            self.0.lock().push_back((index, proposal.clone()));
        }
    }

    /// Takes the callers of the entry at `index`, which is being applied. A snapshot has overtaken all
    /// earlier entries, so their callers learn that the outcome is unknown.
    pub(crate) fn applied(&self, index: u64) -> Option<Batch> {
        let mut pending = self.0.lock();
        while pending.front().is_some_and(|(at, _)| *at < index) {
            drop(pending.pop_front().and_then(|(_, proposal)| proposal.take_batch()));
        }
        match pending.front() {
            Some((at, _)) if *at == index => {
                pending.pop_front().and_then(|(_, proposal)| proposal.take_batch())
            }
            _ => None,
        }
    }

    /// Answers all callers that their outcome is unknown, because nothing will be applied any more.
    pub(crate) fn abandon(&self) {
        let abandoned = std::mem::take(&mut *self.0.lock());
        for (_, proposal) in abandoned {
            drop(proposal.take_batch());
        }
    }

    /// Answers the callers of truncated entries, those after `index`, that their outcome is unknown.
    pub(crate) fn truncated_after(&self, index: Option<u64>) {
        let keep = index.map_or(0, |index| index + 1);
        self.0.lock().retain(|(at, proposal)| {
            let kept = *at < keep;
            if !kept {
                // Openraft may keep the proposal alive for longer than its caller should wait.
                drop(proposal.take_batch());
            }
            kept
        });
    }
}
