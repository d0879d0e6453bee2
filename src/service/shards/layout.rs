//! Questions about the layout of the shards that need no other node.

use std::sync::atomic::Ordering;

use super::directory::Shards;
use crate::engine::commands::{Crossing, Target};
use crate::model::{Command, Database, Key, Placement, Rules, ShardId, Transaction};
use crate::service::error::Error;

impl Shards {
    /// A number that changes whenever hash slots move.
    pub(crate) fn layout(&self) -> u64 {
        self.node.is_sharded().then(|| self.known()).flatten().map_or(0, |map| map.catalog.layout + 1)
    }

    /// Whether another shard has all keys of a database. This node does not see its swaps.
    pub(crate) fn can_swap_elsewhere(&self, database: Database) -> bool {
        self.shard_id() != ShardId::FIRST
            && self.rules().all(database, b"", |placement| placement == Placement::Together)
    }

    /// The id of this node's shard.
    pub(crate) fn shard_id(&self) -> ShardId {
        self.node.shard().map_or(ShardId::FIRST, |state| state.id)
    }

    /// The requests that this node has sent to other shards, and its atomic requests with several hash slots.
    pub(crate) fn shard_counts(&self) -> (u64, u64) {
        (self.sent.load(Ordering::Relaxed), self.cross_slot.total())
    }

    /// Sets the address of this node for Redis Cluster clients. It reaches the catalog within a second.
    pub(crate) fn announce_cluster_address(&self, address: String) {
        *self.redis_address.lock() = address;
    }

    /// Waits until there is a second shard, or has been one.
    pub(crate) async fn sharded(&self) {
        // The node outlives its service.
        let _ = self.node.shard_changes().wait_for(Option::is_some).await.map(drop);
    }

    /// Checks that the keys of an atomic request share a slot, if they have to.
    pub(crate) fn check_slots<'k>(
        &self,
        keys: impl Iterator<Item = (Database, &'k [u8])> + Clone,
    ) -> Result<(), Error> {
        if Target::of_keys(&self.rules(), keys.clone()) != Target::CrossSlot {
            return Ok(());
        }
        self.cross_slot.add(Crossing::of_keys(keys, false));
        if self.is_split() { Err(Error::CrossSlot) } else { Ok(()) }
    }

    /// Fails if several shards could not run a transaction as a whole. A shard takes a clear only in a round.
    pub(crate) fn check_transaction(&self, transaction: &Transaction) -> Result<(), Error> {
        if transaction.commands.contains(&Command::Clear) {
            return Err(Error::CrossSlot);
        }
        transaction.validate().map_err(|error| Error::InvalidArgument(error.to_string()))?;
        let target = Target::of_keys(&self.rules(), transaction.keys().map(Key::placed));
        if transaction.mode.is_unit() && target == Target::CrossSlot && self.is_split() {
            return Err(Error::CrossSlot);
        }
        Ok(())
    }

    /// The placement rules, as this node knows them.
    pub(crate) fn rules(&self) -> Rules {
        let map = self.node.is_sharded().then(|| self.known()).flatten();
        map.map(|map| map.catalog.rules.clone()).unwrap_or_default()
    }

    /// Whether there are several shards.
    pub(crate) fn is_split(&self) -> bool {
        self.node.is_sharded() && self.known().is_some_and(|map| map.is_split())
    }

    /// Whether this node belongs to a shard that was removed. It only forwards requests.
    pub(crate) fn is_removed_shard(&self) -> bool {
        self.map().is_ok_and(|map| !map.catalog.shards.iter().any(|shard| self.is_own(shard)))
    }
}
