//! [`Route`]: finds the shard of a request.

use std::sync::Arc;

use tokio::time::Instant;

use crate::engine::commands::{Call, Target, Terms, Unit};
use crate::model::{HashSlot, Key, Shard, ShardId};
use crate::raft::Node;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::execute::Executor;
use crate::service::failover::Failover;
use crate::service::shards::{Map, Parcels, Shards};

/// The attempts of one request.
pub(crate) struct Route<'a> {
    pub(super) router: &'a Router,
    pub(super) context: &'a Context<'a>,
    pub(super) map: Arc<Map>,
    /// No attempt is repeated after this time.
    pub(super) give_up: Instant,
}

/// Takes requests to the executor of this shard, or to other shards.
pub(crate) struct Router {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) failover: Arc<Failover>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) parcels: Arc<Parcels>,
    pub(in crate::service) executor: Arc<Executor>,
}

impl Router {
    pub(crate) fn route<'a>(&'a self, context: &'a Context<'a>) -> Result<Route<'a>, Error> {
        let give_up = self
            .failover
            .failover_deadline(Instant::now())
            .map_or(context.deadline, |early| early.min(context.deadline));
        Ok(Route { router: self, context, map: self.shards.map()?, give_up })
    }

    /// Whether this shard runs all these commands. Without shards, it does.
    pub(crate) fn owns_all(&self, calls: &[Call<'_>], terms: &Terms) -> bool {
        if !self.node.is_sharded() {
            return true;
        }
        let Ok(map) = self.shards.map() else { return false };
        let is_own = |Unit { range, is_atomic }| {
            let calls = &calls[range];
            matches!(map.target(calls, &terms.placing(is_atomic)), Target::Slot(slot) if self.shards.is_own(map.owner(slot)))
                && !calls.iter().any(|call| call.spec.changes_libraries())
        };
        (terms.is_atomic || terms.watched.is_empty()) && terms.units(calls.len()).all(is_own)
    }
}

impl Route<'_> {
    /// The shard of a slot. A request without one stays in this shard, if that has hash slots.
    pub(super) fn shard(&self, slot: Option<HashSlot>) -> Result<&Shard, Error> {
        let shards = &self.router.shards;
        let Some(slot) = slot else {
            return self
                .map
                .owners()
                .find(|shard| shards.is_own(shard))
                .map_or_else(|| self.map.shard(ShardId::FIRST), Ok);
        };
        let owner = self.map.owner(slot);
        // A client would compute another owner for a key that stays together, and be redirected for ever.
        if !shards.is_own(owner) && slot != HashSlot::TOGETHER && self.context.requester.is_own_shard_only {
            let address = shards.redirection(owner).ok_or(Error::ShardDown(owner.id.0))?;
            return Err(Error::Moved { slot: slot.number(), address });
        }
        Ok(owner)
    }

    pub(super) fn shard_of(&self, keys: &[&Key]) -> Result<&Shard, Error> {
        let shard = self.shard(keys.first().map(|key| self.map.slot(key)))?;
        if keys.iter().skip(1).all(|key| self.map.owner_of(key).id == shard.id) {
            Ok(shard)
        } else {
            Err(Error::CrossSlot)
        }
    }

    /// The shards that a request for all keys covers.
    pub(super) fn keyspace(&self) -> Vec<&Shard> {
        let is_confined = self.context.requester.is_own_shard_only;
        self.map.owners().filter(|shard| !is_confined || self.router.shards.is_own(shard)).collect()
    }
}
