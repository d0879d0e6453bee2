//! The replicated state of one shard. It alone decides which keys the shard serves.

use std::sync::Arc;

use super::catalog::{Catalog, Phase, ShardId};
use super::change::Attempt;
use super::rules::Rules;
use super::slots::{HashSlot, SlotRange, SlotSet};
use crate::model::database::Database;
use crate::model::ids::Slot;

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
    /// The rules by which the store's tallies count the keys. They follow those of the catalog in bounded steps.
    pub(crate) counted: Rules,
    /// The rules of a running recount, and the first slot of the store that it has not reached.
    pub(crate) recount: Option<(Rules, Slot)>,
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
    /// Whether it owns a key by all rules that may be in force, and neither a move nor a restore holds the key back.
    pub(crate) fn serves(&self, database: Database, key: &[u8]) -> bool {
        let hashed = HashSlot::of(key);
        let slot = |rules: &Rules| if rules.is_together(database, key) { HashSlot::TOGETHER } else { hashed };
        !self.is_detached && self.all_rules().map(slot).all(|slot| self.owns_slot(slot) && !self.pins(slot))
    }

    pub(crate) fn owns(&self, database: Database, key: &[u8]) -> bool {
        self.owns_slot(self.slot(database, key))
    }

    pub(crate) fn owns_slot(&self, slot: HashSlot) -> bool {
        if slot == HashSlot::TOGETHER { self.id == ShardId::FIRST } else { self.owned.contains(slot) }
    }

    pub(crate) fn slot(&self, database: Database, key: &[u8]) -> HashSlot {
        self.catalog.rules.slot(database, key)
    }

    /// The present rules, the proposed ones, and those that a recount is replacing.
    pub(crate) fn all_rules(&self) -> impl Iterator<Item = &Rules> {
        let proposed = self.catalog.proposal.as_ref().map(|(rules, _)| rules);
        [&self.catalog.rules, &self.counted].into_iter().chain(proposed)
    }

    /// The rules by which the entry in this store-wide slot is counted.
    pub(crate) fn counting_rules(&self, slot: Slot) -> &Rules {
        self.recount.as_ref().filter(|(_, next)| slot < *next).map_or(&self.counted, |(rules, _)| rules)
    }

    pub(crate) fn needs_recount(&self) -> bool {
        self.recount.is_some() || self.counted != self.catalog.rules
    }

    /// Whether a change of rules is in flight. A move relies on the tallies, so none begins meanwhile.
    pub(crate) fn is_changing_rules(&self) -> bool {
        self.needs_recount() || self.catalog.proposal.is_some()
    }

    pub(crate) fn phase(&self) -> Option<Phase> {
        self.catalog.shard(self.id).filter(|listed| listed.cluster == self.cluster).map(|listed| listed.phase)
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
