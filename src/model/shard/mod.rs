//! Shards: hash slots, the catalog, the state of one shard, and its changes.

mod catalog;
mod change;
mod rules;
mod slots;
mod state;

pub(crate) use catalog::{Address, Catalog, Move, Phase, Shard, ShardId};
pub(crate) use change::{AccountsCopy, Attempt, Import, Imported, Operation, ShardChange};
pub(crate) use rules::{Placement, Rule, Rules};
pub(crate) use slots::{HashSlot, SlotRange, SlotSet};
pub(crate) use state::{ShardState, Transfer};
