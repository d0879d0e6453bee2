//! [`Queue`]: the work that waits at the leader, and the choice of the next entry.
//!
//! While batches wait for a [round](super::rounds), rounds and transactions take turns. A round that is due lets
//! nothing else be proposed, or steady writes would keep it waiting for ever.
//!
//! Tags are checked when their write leaves the queue, in the order of the log. So no write enters it after its fence, or
//! in another term than its own, however late it arrives.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;

use super::fences::Fences;
use super::waiting::Waiting;
use crate::engine::store::Unapplied;
use crate::model::{Command, FOREIGN_SENDER, Fence, Tag, Tags, Transaction};
use crate::raft::WriteError;
use crate::raft::admission::Disks;
use crate::raft::peer::message::encode_reads;
use crate::raft::pending::{Caller, InFlight, InFlightSlot, Packing, ParcelKind};

/// The reads of other shards' transactions in one entry. Without its reads, a write that loses its response stays unknown.
const MAX_READS_BYTES: usize = 256 << 10;

/// Most parcels of transactions between two rounds, if the second one is due.
const PARCELS_A_TURN: usize = 4;

/// Whether a transaction writes the first settings of a new cluster, or raises the level.
pub(super) fn is_seed(transaction: &Transaction) -> bool {
    match transaction.commands.first() {
        Some(Command::Shard(change)) => change.begins_epoch(),
        first => matches!(first, Some(Command::Initialize { .. } | Command::Raise(_))),
    }
}

#[derive(Default)]
pub(super) struct Queue {
    pub(super) packing: Packing<QueuedTransaction>,
    pub(super) batches: VecDeque<Waiting>,
    /// The batches that wait for the end of an offer.
    pub(super) delayed: Vec<Waiting>,
    /// Whether blocked clients need a round.
    pub(super) has_due_lines: bool,
    /// Parcels that may still go before the next round.
    turns: usize,
    /// An empty entry is wanted, to move time on or to carry touches.
    pub(super) tick: bool,
    pub(super) phase: Phase,
    pub(super) closed: bool,
    fences: Fences,
}

impl Queue {
    /// Whether this node takes transactions now.
    pub(super) fn check(&self, is_seed: bool) -> Result<(), WriteError> {
        match self.phase {
            _ if self.closed => Err(WriteError::Unavailable),
            Phase::Leads(_) => Ok(()),
            Phase::Seeds(_) if is_seed => Ok(()),
            Phase::Follows | Phase::Seeds(_) => Err(WriteError::NoLeader),
        }
    }

    /// Asks for an entry with this fence, if this node leads.
    pub(super) fn fence(&mut self, fence: Fence) {
        if let Phase::Leads(term) = self.phase {
            self.fences.add(fence, term);
            self.tick = true;
        }
    }

    pub(super) fn needs_round(&self) -> bool {
        !self.batches.is_empty() || self.has_due_lines
    }

    /// Whether work waits that leaves room in its entry.
    pub(super) fn has_partial_work(&self) -> bool {
        self.packing.is_partial() || !self.batches.is_empty()
    }

    /// Answers everything that waits with an error.
    pub(super) fn refuse_all(&mut self, error: WriteError) {
        self.packing.take_all().into_iter().for_each(|queued| queued.caller.sender.send(Err(error)));
        self.refuse_batches(error);
    }

    pub(super) fn refuse_batches(&mut self, error: WriteError) {
        self.batches.drain(..).chain(self.delayed.drain(..)).for_each(|waiting| waiting.fail(error));
    }

    /// Takes the content of the next entry, if one may be proposed now. `in_flight` is set if a round may overlap.
    pub(super) fn take(
        &mut self,
        flight: &InFlight,
        disks: Disks,
        in_flight: Option<Vec<Unapplied>>,
    ) -> Option<Next> {
        let has_work = self.tick || !self.packing.is_empty() || self.needs_round();
        flight.set_awaited(has_work);
        let term = self.phase.term().filter(|_| has_work)?;
        // While a node frees space, writes stay in the queue, where their callers can withdraw them.
        let may_run = |waiting: &Waiting| disks != Disks::MakeRoom || waiting.is_read_only;
        let is_round_due = self.has_due_lines || self.batches.iter().any(may_run);
        if (!is_round_due || self.turns > 0)
            && let Some((parcel, place)) = self.pack(flight, disks, term)
        {
            self.turns = self.turns.saturating_sub(1);
            return Some(Next { content: Content::Parcel(parcel), disks, term, place });
        }
        if !is_round_due {
            return None;
        }
        // A round that could overlap must not take the place that a full parcel waits for.
        if in_flight.is_some() && self.turns > 0 && self.packing.is_full() {
            return None;
        }
        self.turns = 0;
        let in_flight = in_flight.or_else(|| flight.is_idle().then(Vec::new))?;

        let place = flight.enter(ParcelKind::Part)?.with_callers(self.batches.len());
        self.turns = PARCELS_A_TURN;
        let mut batches = VecDeque::with_capacity(self.batches.len());
        for _ in 0..self.batches.len() {
            let waiting = self.batches.pop_front().expect("it was counted");
            if !may_run(&waiting) {
                self.batches.push_back(waiting);
            } else if self.fences.admits(waiting.tag, term) {
                batches.push_back(waiting);
            } else {
                waiting.fail(WriteError::NoLeader);
            }
        }
        Some(Next { content: Content::Round(batches, in_flight), disks, term, place })
    }

    /// Takes the transactions of the next entry, if they may be proposed now.
    fn pack(&mut self, flight: &InFlight, mut disks: Disks, term: u64) -> Option<(Parcel, InFlightSlot)> {
        let parcel = if disks == Disks::MakeRoom { None } else { self.packing.take(flight) };
        let (waiting, place) = match parcel {
            Some(parcel) => parcel,
            // Overlapping rounds would keep a tick waiting for ever.
            None if self.tick && !self.batches.is_empty() => (Vec::new(), flight.enter(ParcelKind::Part)?),
            None if self.tick => (Vec::new(), flight.enter(ParcelKind::Tick)?),
            None => return None,
        };
        let mut parcel = Parcel {
            transactions: Vec::with_capacity(waiting.len()),
            callers: Vec::with_capacity(waiting.len()),
            tags: Tags { fences: self.fences.take_unlogged(), ..Tags::default() },
            tick: std::mem::take(&mut self.tick),
        };
        for QueuedTransaction { transaction, tag, caller } in waiting {
            let is_admitted = self.fences.admits(tag, term);
            if let Err(error) =
                if is_admitted { disks.spend(&transaction) } else { Err(WriteError::NoLeader) }
            {
                caller.sender.send(Err(error));
                continue;
            }
            if let Some(tag) = tag {
                parcel.tags.push(tag, parcel.transactions.len());
            }
            let is_foreign = tag.is_some_and(|tag| tag.sender & FOREIGN_SENDER != 0);
            if is_foreign && !caller.reads.is_empty() && disks == Disks::Open {
                let reads = encode_reads(parcel.transactions.len(), &caller.reads);
                if parcel.tags.replies.iter().chain([&reads]).map(Bytes::len).sum::<usize>()
                    <= MAX_READS_BYTES
                {
                    parcel.tags.replies.push(reads);
                }
            }
            parcel.transactions.push(transaction);
            parcel.callers.push(caller);
        }
        Some((parcel, place))
    }
}

/// The entries that this node may propose, and in which term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    /// None: this node does not lead.
    #[default]
    Follows,
    /// Only the first settings of a new cluster.
    Seeds(u64),
    /// All transactions.
    Leads(u64),
}

impl Phase {
    fn term(self) -> Option<u64> {
        match self {
            Phase::Follows => None,
            Phase::Seeds(term) | Phase::Leads(term) => Some(term),
        }
    }
}

/// A transaction that waits to be proposed.
pub(super) struct QueuedTransaction {
    pub(super) transaction: Arc<Transaction>,
    pub(super) tag: Option<Tag>,
    pub(super) caller: Caller,
}

/// The next entry.
pub(super) struct Next {
    pub(super) content: Content,
    /// The state of the disks for which the content was chosen.
    pub(super) disks: Disks,
    /// The entry may be proposed in this term only.
    pub(super) term: u64,
    pub(super) place: InFlightSlot,
}

pub(super) enum Content {
    Parcel(Parcel),
    /// With the entries that it overlaps.
    Round(VecDeque<Waiting>, Vec<Unapplied>),
}

/// The transactions of an entry.
pub(super) struct Parcel {
    pub(super) transactions: Vec<Arc<Transaction>>,
    /// One for each transaction.
    pub(super) callers: Vec<Caller>,
    pub(super) tags: Tags,
    /// An entry is wanted even without transactions.
    pub(super) tick: bool,
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;
    use tokio::time::{Duration, Instant};

    use super::*;
    use crate::engine::commands::{Batch, Terms};
    use crate::model::Command;
    use crate::raft::pending::{Budget, BudgetShare, ReplySender, WriteOptions};

    async fn share() -> BudgetShare {
        Budget::new().admit(1, &WriteOptions::until(Instant::now() + Duration::from_secs(60))).await.unwrap()
    }

    async fn push_write(queue: &mut Queue, tag: Option<Tag>) {
        let sender = ReplySender::Own(oneshot::channel().0);
        let caller = Caller { reads: Vec::new(), sender, budget: share().await, stages: None };
        let transaction = Arc::new(Transaction::single(Command::Clear));
        // So many commands fill a parcel, which never waits for more.
        queue.packing.push(QueuedTransaction { transaction, tag, caller }, 1_000, 1);
    }

    async fn push_batch(queue: &mut Queue, tag: Option<Tag>) {
        queue.batches.push_back(Waiting {
            batch: Arc::new(Batch::new(&[], Terms::default())),
            is_read_only: false,
            tag,
            deadline: Instant::now(),
            is_claimed: Arc::default(),
            sender: oneshot::channel().0,
            budget: share().await,
            stages: None,
            horizon: u64::MAX,
        });
    }

    /// Goal: while both always wait, and each entry is still in flight when the next is chosen, neither starves.
    #[tokio::test]
    async fn rounds_and_writes_take_turns() {
        let flight = InFlight::new(Arc::default());
        let mut queue = Queue { phase: Phase::Leads(1), ..Queue::default() };
        let (mut previous, mut order) = (None, String::new());
        for _ in 0..12 {
            push_write(&mut queue, None).await;
            push_batch(&mut queue, None).await;
            let next = queue.take(&flight, Disks::Open, None);
            order.push(match next.as_ref().map(|next| &next.content) {
                Some(Content::Parcel(_)) => 'w',
                Some(Content::Round(..)) => 'R',
                None => '.',
            });
            drop(std::mem::replace(&mut previous, next));
        }
        assert_eq!(order, "Rwwww.Rwwww.");
    }

    /// The sequences that enter the log of a leader in term 7, of writes and batches with these sequences and terms.
    async fn admitted(queue: &mut Queue, tags: &[(u64, u64)]) -> Vec<u64> {
        let (flight, mut sequences) = (InFlight::new(Arc::default()), Vec::new());
        for (sequence, term) in tags.iter().copied() {
            push_write(queue, Some(Tag { sender: 1, sequence, term })).await;
            push_batch(queue, Some(Tag { sender: 1, sequence, term })).await;
        }
        while let Some(next) = queue.take(&flight, Disks::Open, None) {
            match next.content {
                Content::Parcel(parcel) => sequences.extend(parcel.tags.of(1).map(|(_, sequence)| sequence)),
                Content::Round(batches, _) => {
                    sequences.extend(batches.iter().map(|one| one.tag.unwrap().sequence))
                }
            }
        }
        sequences
    }

    /// Goal: the leader of term 5 is elected again in term 7. It does not propose a delayed write of term 5, which its
    /// sender has settled in term 6 and sent again.
    #[tokio::test]
    async fn a_write_enters_the_log_only_in_its_term() {
        let mut queue = Queue { phase: Phase::Leads(7), ..Queue::default() };
        assert_eq!(admitted(&mut queue, &[(1, 5), (2, 7), (3, 8)]).await, [2, 2]);
    }

    /// Goal: a write that arrives over the old link after its fence is not proposed, also after a delayed, lower fence.
    #[tokio::test]
    async fn no_write_enters_the_log_after_its_fence() {
        let mut queue = Queue { phase: Phase::Leads(7), ..Queue::default() };
        let fence = Fence { sender: 1, sequence: 2 };
        queue.fence(fence);
        let next = queue.take(&InFlight::new(Arc::default()), Disks::Open, None).map(|next| next.content);
        assert!(matches!(next, Some(Content::Parcel(parcel)) if parcel.tags.fences == [fence]));
        queue.fence(Fence { sender: 1, sequence: 1 });
        queue.fence(Fence { sender: 2, sequence: 9 });
        assert_eq!(admitted(&mut queue, &[(1, 7), (2, 7), (3, 7)]).await, [3, 3]);
    }
}
