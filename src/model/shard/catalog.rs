//! The catalog: the shards, their addresses and hash slots, the planned moves, and the placement rules.
//!
//! It changes only in the log of shard 0. Every other copy is a hint.

use std::fmt;

use super::rules::Rules;
use super::slots::{SlotRange, SlotSet};

/// The number of a shard. A new shard gets the lowest free one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ShardId(pub(crate) u8);

/// One version of the catalog.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Catalog {
    /// Random and constant. It tells the shards of different installations apart.
    pub(crate) id: u128,
    /// Grows with every change.
    pub(crate) epoch: u64,
    /// Grows whenever hash slots change their owner. Cursors and positions carry it.
    pub(crate) layout: u64,
    /// In the order of their ids.
    pub(crate) shards: Vec<Shard>,
    /// Only the first one runs, and only its source removes it.
    pub(crate) moves: Vec<Move>,
    /// Whether the first move is to be given up.
    pub(crate) is_cancelled: bool,
    /// The maximum rate of a move in bytes a second; 0 for none.
    pub(crate) rate_bytes: u64,
    /// Why the last plan ended early; empty if it did not.
    pub(crate) failure: String,
    pub(crate) rules: Rules,
    /// The next rules, and the epoch that proposed them. They take effect once each shard has confirmed that it holds
    /// no key that they give to another one.
    pub(crate) proposal: Option<(Rules, u64)>,
}

/// A raft group that owns hash slots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    pub(crate) id: ShardId,
    pub(crate) cluster: u128,
    pub(crate) phase: Phase,
    pub(crate) slots: SlotSet,
    /// In the order of their node ids.
    pub(crate) members: Vec<Address>,
}

/// The numbers are part of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// It has its id, but perhaps not the accounts yet.
    Joining = 0,
    Active = 1,
    /// It leaves the catalog once it has no hash slots.
    Draining = 2,
}

/// The addresses of a member of a shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) node: u64,
    pub(crate) peer: String,
    /// The port for Redis Cluster clients; empty if the member has announced none.
    pub(crate) redis: String,
}

/// A planned change of the owner of some hash slots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Move {
    /// Later moves have higher ids.
    pub(crate) id: u64,
    pub(crate) from: ShardId,
    pub(crate) to: ShardId,
    pub(crate) slots: SlotRange,
    /// The accounted bytes of the hash slots when the move was planned.
    pub(crate) bytes: u64,
}

impl ShardId {
    /// The shard whose log holds the catalog and the accounts.
    pub(crate) const FIRST: ShardId = ShardId(0);
}

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Phase {
    pub(crate) const ALL: [Phase; 3] = [Phase::Joining, Phase::Active, Phase::Draining];
}

impl Catalog {
    /// The catalog in which a cluster is the only shard.
    pub(crate) fn first(cluster: u128, members: Vec<Address>) -> Catalog {
        let first =
            Shard { id: ShardId::FIRST, cluster, phase: Phase::Active, slots: SlotSet::all(), members };
        Catalog { id: cluster, epoch: 1, shards: vec![first], ..Catalog::default() }
    }

    pub(crate) fn shard(&self, id: ShardId) -> Option<&Shard> {
        self.shards.iter().find(|shard| shard.id == id)
    }

    pub(crate) fn shard_mut(&mut self, id: ShardId) -> Option<&mut Shard> {
        self.shards.iter_mut().find(|shard| shard.id == id)
    }

    /// The running move, if it has this id.
    pub(crate) fn running(&self, move_id: u64) -> Option<&Move> {
        self.moves.first().filter(|first| first.id == move_id)
    }

    /// Gives the hash slots of the first move to its target, and removes the move.
    pub(crate) fn complete_move(&mut self) {
        let Some(done) = self.moves.first().cloned() else { return };
        self.shards.iter_mut().for_each(|shard| shard.slots.set(&done.slots, shard.id == done.to));
        self.moves.remove(0);
        self.is_cancelled = false;
        self.layout += 1;
    }
}
