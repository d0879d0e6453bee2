//! [`Map`]: the owner of each hash slot, by one version of the catalog.

use std::sync::Arc;

use crate::engine::commands::{Call, Spread, Target, Terms};
use crate::model::{Catalog, HashSlot, Key, Placement, Shard, ShardId};
use crate::service::error::Error;

/// A catalog, with the result of its running move if that is known to be committed. The next move starts only after
/// the catalog has recorded this one, so the two describe every state. No node needs shard 0 to follow a move.
pub(crate) struct Map {
    /// The catalog as shard 0 has it.
    pub(crate) stored: Arc<Catalog>,
    pub(crate) is_move_done: bool,
    /// The catalog after the committed move.
    pub(crate) catalog: Catalog,
    /// For each hash slot, and then for the keys that stay together, the place of the owner among the shards.
    owners: Box<[u8]>,
}

impl Map {
    pub(crate) fn new(stored: Arc<Catalog>, is_move_done: bool) -> Map {
        let mut catalog = Catalog::clone(&stored);
        if is_move_done {
            catalog.complete_move();
        }
        let mut owners = vec![0; HashSlot::TOGETHER.index() + 1].into_boxed_slice();
        for (place, shard) in catalog.shards.iter().enumerate() {
            shard.slots.iter().for_each(|slot| owners[slot.index()] = place as u8);
        }
        Map { stored, is_move_done, catalog, owners }
    }

    /// Later maps have higher versions.
    pub(crate) fn version_of(catalog: &Catalog, is_move_done: bool) -> u64 {
        2 * catalog.epoch + u64::from(is_move_done)
    }

    pub(crate) fn version(&self) -> u64 {
        Map::version_of(&self.stored, self.is_move_done)
    }

    pub(crate) fn owner(&self, slot: HashSlot) -> &Shard {
        &self.catalog.shards[usize::from(self.owners[slot.index()])]
    }

    pub(crate) fn slot(&self, key: &Key) -> HashSlot {
        self.catalog.rules.slot(key.database(), key.as_bytes())
    }

    pub(crate) fn owner_of(&self, key: &Key) -> &Shard {
        self.owner(self.slot(key))
    }

    /// The shards that may have keys.
    pub(crate) fn owners(&self) -> impl Iterator<Item = &Shard> {
        self.catalog.shards.iter().filter(|shard| !shard.slots.is_empty() || self.has_together(shard))
    }

    /// Whether a shard holds keys that stay together.
    pub(crate) fn has_together(&self, shard: &Shard) -> bool {
        shard.id == ShardId::FIRST && self.catalog.rules.keeps_any_together()
    }

    /// The place of a command, or of a transaction.
    pub(crate) fn target(&self, calls: &[Call<'_>], terms: &Terms) -> Target {
        let rules = &self.catalog.rules;
        let is_together = |call: &Call<'_>| {
            let is_script = call.spec.scripting.is_some() && call.spec.spread == Spread::Slot;
            is_script && rules.all(call.request.database, b"", |placement| placement == Placement::Together)
        };
        match Target::of(rules, calls, terms) {
            Target::Divided | Target::CrossSlot if !self.is_split() => Target::Slot(HashSlot::TOGETHER),
            Target::Anywhere if calls.iter().any(is_together) => Target::Slot(HashSlot::TOGETHER),
            target => target,
        }
    }

    pub(crate) fn shard(&self, id: ShardId) -> Result<&Shard, Error> {
        self.catalog.shard(id).ok_or_else(|| Error::Conflict(format!("there is no shard {id}").into()))
    }

    /// Whether an atomic request must keep to one hash slot.
    pub(crate) fn is_split(&self) -> bool {
        self.catalog.shards.len() > 1
    }
}
