//! [`Route`]: finds the shard of a request, and waits while its hash slot moves.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::commands::{Call, Crossing, Target, Terms};
use crate::model::{Database, HashSlot, Key, Rules, Shard, ShardId};
use crate::raft::message::{ShardCall, ShardReply};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::shards::{Map, has_client_left, is_own_shard_only};

const MIN_PAUSE: Duration = Duration::from_millis(2);
const MAX_PAUSE: Duration = Duration::from_millis(32);

/// The attempts of one request.
pub(crate) struct Route<'a> {
    pub(super) kv: &'a Kv,
    pub(super) map: Arc<Map>,
    started: Instant,
    give_up: Instant,
    pause: Duration,
}

impl Kv {
    pub(crate) fn route(&self, deadline: Instant) -> Result<Route<'_>, Error> {
        let give_up = self.failover_deadline().map_or(deadline, |early| early.min(deadline));
        Ok(Route { kv: self, map: self.shards.map()?, started: Instant::now(), give_up, pause: MIN_PAUSE })
    }

    /// Runs a request on the shard of its keys: `here` on this one, or else as a `call` whose reply needs to `decode`.
    ///
    /// # Errors
    /// [`Error::CrossSlot`] if the keys belong to several shards.
    pub(crate) async fn on_owner<'k, T, F: Future<Output = Result<T, Error>>>(
        &self,
        keys: impl FnOnce() -> Vec<&'k Key>,
        deadline: Instant,
        here: impl Fn() -> F,
        call: impl Fn() -> ShardCall,
        decode: impl Fn(ShardReply) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if !self.node.is_sharded() {
            return here().await;
        }
        // Boxed, so that the future stays small without shards.
        Box::pin(async {
            let (mut route, keys) = (self.route(deadline)?, keys());
            loop {
                let shard = route.shard_of(&keys)?;
                let result = if self.shards.is_own(shard) {
                    here().await
                } else {
                    self.shards.call(shard, call(), deadline).await.and_then(&decode)
                };
                if !matches!(result, Err(Error::Misrouted)) {
                    return result;
                }
                drop(result);
                route.retry().await?;
            }
        })
        .await
    }

    /// Sends a request to a shard, which may be this one.
    pub(crate) async fn call_shard(
        &self,
        shard: &Shard,
        call: ShardCall,
        deadline: Instant,
    ) -> Result<ShardReply, Error> {
        if self.shards.is_own(shard) {
            self.answer(call, deadline).await
        } else {
            self.shards.call(shard, call, deadline).await
        }
    }

    /// Whether this shard runs all these commands. Without shards, it does.
    pub(crate) fn owns_all(&self, calls: &[Call<'_>], terms: &Terms) -> bool {
        if !self.node.is_sharded() {
            return true;
        }
        let Ok(map) = self.shards.map() else { return false };
        let is_own = |unit| matches!(map.target(unit, terms), Target::Slot(slot) if self.shards.is_own(map.owner(slot)));
        if terms.is_atomic {
            is_own(calls) && !calls.iter().any(|call| call.spec.changes_libraries())
        } else {
            terms.watched.is_empty() && calls.chunks(1).all(is_own)
        }
    }

    /// Checks that the keys of an atomic request share a slot, if they have to.
    pub(crate) fn check_slots<'k>(
        &self,
        keys: impl Iterator<Item = (Database, &'k [u8])> + Clone,
    ) -> Result<(), Error> {
        if Target::of_keys(&self.rules(), keys.clone()) != Target::CrossSlot {
            return Ok(());
        }
        self.shards.cross_slot.add(Crossing::of_keys(keys, false));
        if self.is_split() { Err(Error::CrossSlot) } else { Ok(()) }
    }

    /// The placement rules, as this node knows them.
    pub(crate) fn rules(&self) -> Rules {
        let map = self.node.is_sharded().then(|| self.shards.known()).flatten();
        map.map(|map| map.catalog.rules.clone()).unwrap_or_default()
    }

    /// Whether there are several shards.
    pub(crate) fn is_split(&self) -> bool {
        self.node.is_sharded() && self.shards.known().is_some_and(|map| map.is_split())
    }

    /// Whether this node belongs to a shard that was removed. It only forwards requests.
    pub(crate) fn is_removed_shard(&self) -> bool {
        self.shards.map().is_ok_and(|map| !map.catalog.shards.iter().any(|shard| self.shards.is_own(shard)))
    }

    /// Whether there has ever been a second shard or a placement rule.
    pub(crate) fn is_sharded(&self) -> bool {
        self.node.is_sharded()
    }
}

impl Route<'_> {
    /// The shard of a slot. A request without one stays in this shard, if that has hash slots.
    pub(super) fn shard(&self, slot: Option<HashSlot>) -> Result<&Shard, Error> {
        let shards = &self.kv.shards;
        let Some(slot) = slot else {
            return self
                .map
                .owners()
                .find(|shard| shards.is_own(shard))
                .map_or_else(|| self.map.shard(ShardId::FIRST), Ok);
        };
        let owner = self.map.owner(slot);
        // A client would compute another owner for a key that stays together, and be redirected for ever.
        if !shards.is_own(owner) && slot != HashSlot::TOGETHER && is_own_shard_only() {
            let address = shards.redirection(owner).ok_or(Error::ShardDown(owner.id.0))?;
            return Err(Error::Moved { slot: slot.number(), address });
        }
        Ok(owner)
    }

    fn shard_of(&self, keys: &[&Key]) -> Result<&Shard, Error> {
        let shard = self.shard(keys.first().map(|key| self.map.slot(key)))?;
        if keys.iter().skip(1).all(|key| self.map.owner_of(key).id == shard.id) {
            Ok(shard)
        } else {
            Err(Error::CrossSlot)
        }
    }

    /// The shards that a request for all keys covers.
    pub(super) fn keyspace(&self) -> Vec<&Shard> {
        let is_confined = is_own_shard_only();
        self.map.owners().filter(|shard| !is_confined || self.kv.shards.is_own(shard)).collect()
    }

    /// Prepares the next attempt of a misrouted request, if its client still waits.
    pub(super) async fn retry(&mut self) -> Result<(), Error> {
        if self.kv.shards.map()?.version() == self.map.version() {
            sleep(self.pause).await;
            self.pause = MAX_PAUSE.min(2 * self.pause);
        }
        self.map = self.kv.shards.map()?;
        let is_over = Instant::now() >= self.give_up || has_client_left(self.started).await;
        if is_over { Err(Error::Misrouted) } else { Ok(()) }
    }
}
