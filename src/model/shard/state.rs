//! The replicated state of one shard. It alone decides which keys the shard serves.

use std::sync::Arc;

use super::catalog::{Catalog, ShardId};
use super::change::Attempt;
use super::slots::{HashSlot, SlotRange, SlotSet};

/// A cluster that has never had a second shard has no such state, and serves all keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ShardState {
    pub(crate) id: ShardId,
    /// The cluster that was admitted as this shard.
    pub(crate) cluster: u128,
    /// It was restored, recovered or replaced, and serves nothing until it is readmitted.
    pub(crate) is_detached: bool,
    pub(crate) catalog: Arc<Catalog>,
    pub(crate) owned: SlotSet,
    pub(crate) transfer: Option<Transfer>,
    /// As a target: no attempt up to this number can begin any more.
    pub(crate) last_attempt: u64,
    /// As a target: the number of the last attempt that it committed.
    pub(crate) committed_attempt: u64,
    /// As a source: it freezes nothing for moves up to this id.
    pub(crate) ended_move: u64,
    /// The last move that it committed or released.
    pub(crate) done_move: u64,
    /// The number of copies of accounts that it has applied.
    pub(crate) copies: u64,
}

/// Hash slots between two owners: frozen if the shard owns them, else staged. Their keys are pinned: they are not
/// served, swept or evicted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Transfer {
    pub(crate) attempt: Attempt,
    pub(crate) slots: SlotRange,
    /// The number of chunks that a target has applied.
    pub(crate) chunks: u64,
}

impl ShardState {
    pub(crate) fn serves(&self, slot: HashSlot) -> bool {
        self.owned.contains(slot) && !self.pins(slot) && !self.is_detached
    }

    pub(crate) fn pins(&self, slot: HashSlot) -> bool {
        self.transfer.as_ref().is_some_and(|transfer| slot.is_in(&transfer.slots))
    }

    pub(crate) fn frozen(&self) -> Option<&Transfer> {
        self.transfer.as_ref().filter(|transfer| self.is_outgoing(transfer))
    }

    pub(crate) fn staged(&self) -> Option<&Transfer> {
        self.transfer.as_ref().filter(|transfer| !self.is_outgoing(transfer))
    }

    /// Whether it serves exactly the hash slots that have this [digest](SlotSet::digest).
    pub(crate) fn covers(&self, digest: u64) -> bool {
        self.owned.digest() == digest && self.frozen().is_none() && !self.is_detached
    }

    /// Whether an atomic request must keep to one hash slot.
    pub(crate) fn is_split(&self) -> bool {
        self.catalog.shards.len() > 1
    }

    /// Whether the first move of its catalog is known to be committed.
    pub(crate) fn is_move_done(&self) -> bool {
        self.catalog.running(self.done_move).is_some()
    }

    pub(crate) fn has_committed(&self, attempt: Attempt) -> bool {
        (self.committed_attempt, self.done_move) == (attempt.number, attempt.move_id)
    }

    fn is_outgoing(&self, transfer: &Transfer) -> bool {
        HashSlot::new(transfer.slots.start).is_some_and(|slot| self.owned.contains(slot))
    }
}
