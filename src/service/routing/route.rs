//! Finds the shard of a request, and waits while its hash slot moves.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::model::{HashSlot, Phase, Shard, ShardId};
use crate::raft::message::{ShardCall, ShardReply};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::shards::{Map, is_own_shard_only};

const MIN_PAUSE: Duration = Duration::from_millis(2);
const MAX_PAUSE: Duration = Duration::from_millis(32);

/// The attempts of one request.
pub(super) struct Route<'a> {
    kv: &'a Kv,
    pub(super) map: Arc<Map>,
    give_up: Instant,
    pause: Duration,
}

impl Kv {
    pub(super) fn route(&self, deadline: Instant) -> Result<Route<'_>, Error> {
        let give_up =
            Instant::now().checked_add(self.quorum_timeout).map_or(deadline, |early| early.min(deadline));
        Ok(Route { kv: self, map: self.shards.map()?, give_up, pause: MIN_PAUSE })
    }

    /// Sends a request to a shard, which may be this one.
    pub(in crate::service) async fn call_shard(
        &self,
        shard: &Shard,
        call: ShardCall,
        deadline: Instant,
    ) -> Result<ShardReply, Error> {
        match self.shards.is_own(shard) {
            true => self.answer(call, deadline).await,
            false => self.shards.call(shard, call, deadline).await,
        }
    }

    /// Checks that the keys of an atomic request share a hash slot, if they have to.
    pub(crate) fn check_slots<'k>(&self, keys: impl IntoIterator<Item = &'k [u8]>) -> Result<(), Error> {
        if is_one_slot(keys) {
            return Ok(());
        }
        self.shards.cross_slot.add();
        if self.is_split() { Err(Error::CrossSlot) } else { Ok(()) }
    }

    /// Whether there are several shards.
    pub(crate) fn is_split(&self) -> bool {
        self.node.is_sharded() && self.shards.known().is_some_and(|map| map.is_split())
    }

    /// Whether this node belongs to a shard that was removed. It only forwards requests.
    pub(crate) fn is_removed_shard(&self) -> bool {
        self.shards.map().is_ok_and(|map| !map.catalog.shards.iter().any(|shard| self.shards.is_own(shard)))
    }

    /// Whether there has ever been a second shard.
    pub(crate) fn is_sharded(&self) -> bool {
        self.node.is_sharded()
    }
}

impl Route<'_> {
    /// The shard of a hash slot. A request without one stays in this shard, if that is active.
    pub(super) fn shard(&self, slot: Option<HashSlot>) -> Result<&Shard, Error> {
        let shards = &self.kv.shards;
        let Some(slot) = slot else {
            let own = self.map.catalog.shards.iter().find(|shard| shards.is_own(shard));
            return own
                .filter(|own| own.phase != Phase::Joining)
                .map_or_else(|| self.map.shard(ShardId::FIRST), Ok);
        };
        let owner = self.map.owner(slot);
        if !shards.is_own(owner) && is_own_shard_only() {
            let address = shards.redirection(owner).ok_or(Error::ShardDown(owner.id.0))?;
            return Err(Error::Moved { slot: slot.number(), address });
        }
        Ok(owner)
    }

    /// The shard of all these keys.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if they belong to several.
    pub(super) fn shard_of<'k>(&self, keys: impl IntoIterator<Item = &'k [u8]>) -> Result<&Shard, Error> {
        let mut slots = keys.into_iter().map(HashSlot::of);
        let shard = self.shard(slots.next())?;
        if slots.all(|slot| self.map.owner(slot).id == shard.id) { Ok(shard) } else { Err(Error::CrossSlot) }
    }

    /// The shards that a request for all keys covers.
    pub(super) fn keyspace(&self) -> Vec<&Shard> {
        let is_confined = is_own_shard_only();
        self.map.owners().filter(|shard| !is_confined || self.kv.shards.is_own(shard)).collect()
    }

    /// Prepares the next attempt of a misrouted request.
    pub(super) async fn retry(&mut self) -> Result<(), Error> {
        if self.kv.shards.map()?.version() == self.map.version() {
            sleep(self.pause).await;
            self.pause = MAX_PAUSE.min(2 * self.pause);
        }
        self.map = self.kv.shards.map()?;
        if Instant::now() < self.give_up { Ok(()) } else { Err(Error::Misrouted) }
    }
}

/// A single key is not even hashed.
pub(super) fn is_one_slot<'k>(keys: impl IntoIterator<Item = &'k [u8]>) -> bool {
    let mut keys = keys.into_iter();
    let Some(first) = keys.next() else { return true };
    let mut slot = None;
    keys.all(|key| key == first || *slot.get_or_insert_with(|| HashSlot::of(first)) == HashSlot::of(key))
}
