//! Lets the simulation change shards without HTTP, and crash a node at a given step of a move.

use super::parts::Kv;
use crate::model::{KeyScope, Placement, Principal, ShardId};
use crate::service::error::Error;
use crate::service::moves::AddOptions;

/// A change of the shards.
#[derive(Clone, Debug)]
pub enum Reshard {
    /// Adds the shard of the node at this peer address.
    Add(String),
    /// Spreads the hash slots evenly.
    Rebalance,
    /// Moves all hash slots away from this shard, and removes it.
    Remove(u8),
}

/// The steps of a move, as its source or its target has applied them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveStep {
    /// The catalog has the move, and this shard has taken no step yet.
    Planned,
    /// The target has begun, and has no keys yet.
    Begun,
    /// The target receives the keys.
    Copying,
    /// The source serves the hash slots no more.
    Frozen,
    /// The target owns them.
    Committed,
    /// The source has given them up.
    Released,
}

impl Kv {
    /// Starts a change of the shards, with the rights of the node.
    pub async fn reshard(&self, change: &Reshard) -> Result<(), Error> {
        let caller = Principal::Node.into();
        match change {
            Reshard::Add(address) => {
                self.resharding.add_shard(&caller, address, AddOptions::default()).await.map(drop)
            }
            Reshard::Rebalance => self.resharding.rebalance(&caller, 0, false).await.map(drop),
            Reshard::Remove(id) => {
                self.resharding.remove_shard(&caller, ShardId(*id), 0, false).await.map(drop)
            }
        }
    }

    /// Keeps the keys with a prefix together, or spreads them.
    pub async fn place_prefix(&self, prefix: String, is_together: bool) -> Result<(), Error> {
        let scope = KeyScope { database: None, prefix: prefix.into() };
        self.resharding
            .place(&Principal::Node.into(), scope, is_together.then_some(Placement::Together), false)
            .await
            .map(drop)
    }

    /// The source and the target of the running move, and its step in this node's state.
    pub fn move_step(&self) -> Option<(u8, u8, MoveStep)> {
        let state = self.node.shard()?;
        let running = state.catalog.moves.first()?;
        let step = match state.staged() {
            Some(staged) if staged.chunks == 0 => MoveStep::Begun,
            Some(_) => MoveStep::Copying,
            None if state.frozen().is_some() => MoveStep::Frozen,
            None if !state.is_move_done() => MoveStep::Planned,
            None if state.id == running.to => MoveStep::Committed,
            None => MoveStep::Released,
        };
        Some((running.from.0, running.to.0, step))
    }
}
