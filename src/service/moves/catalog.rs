//! [`Moves`]: changes the catalog and the state of any shard.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::model::codec::decode_shard_state;
use crate::model::{Address, Catalog, Operation, Outcome, Shard, ShardId, ShardState};
use crate::platform::boxed::join_all;
use crate::raft::{Consistency, Node};
use crate::service::error::Error;
use crate::service::message::{StatusReply, StatusRequest};
use crate::service::shards::Shards;

/// How long a change waits for the other shards to store the catalog. They also learn it from their probes.
const SPREAD_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) const DETAILS: StatusRequest = StatusRequest { is_confirmed: true, is_detailed: true };

/// The changes of the shards: admissions, moves and rules. Its callers check the rights.
pub(crate) struct Moves {
    pub(super) node: Arc<Node>,
    pub(super) shards: Arc<Shards>,
    request_timeout: Duration,
}

impl Moves {
    pub(crate) fn new(node: Arc<Node>, shards: Arc<Shards>, request_timeout: Duration) -> Moves {
        Moves { node, shards, request_timeout }
    }

    /// The deadline of one step.
    pub(super) fn patience(&self) -> Instant {
        Instant::now() + self.request_timeout
    }

    pub(super) async fn change_here(&self, operation: Operation) -> Result<Outcome, Error> {
        self.shards.change_here(operation, self.patience()).await
    }

    pub(super) async fn change_shard(&self, shard: &Shard, operation: Operation) -> Result<Outcome, Error> {
        self.shards.change(shard, operation, self.patience()).await
    }

    /// The status of a shard after a read barrier.
    pub(super) async fn status(&self, shard: &Shard) -> Result<StatusReply, Error> {
        self.shards.status(shard, StatusRequest { is_detailed: false, ..DETAILS }, self.patience()).await
    }

    /// As [`Moves::status`], with the state, the members and the sizes of hash slots.
    pub(super) async fn details(&self, shard: &Shard) -> Result<StatusReply, Error> {
        self.shards.status(shard, DETAILS, self.patience()).await
    }

    /// The catalog in which this cluster is the only shard.
    pub(super) fn first_catalog(&self) -> Catalog {
        Catalog::first(self.node.identity().0, addresses(self.node.peer_addresses()))
    }

    /// Makes this cluster shard 0, unless it is a shard.
    pub(super) async fn become_shard(&self) -> Result<(), Error> {
        if !self.node.is_sharded() {
            let (cluster, catalog) = (self.node.identity().0, Arc::new(self.first_catalog()));
            self.change_here(Operation::Join { id: ShardId::FIRST, cluster, catalog }).await?;
            self.node.reads().barrier(Consistency::Linearizable, self.patience()).await?;
        }
        Ok(())
    }

    /// The catalog as shard 0 has it now.
    pub(super) async fn current_catalog(&self) -> Result<Arc<Catalog>, Error> {
        if !self.node.is_sharded() {
            return Ok(Arc::new(self.first_catalog()));
        }
        self.status(self.shards.map()?.shard(ShardId::FIRST)?).await?;
        Ok(Arc::clone(&self.shards.map()?.stored))
    }

    /// Changes the catalog in the log of shard 0. `change` runs again if another node was faster.
    pub(super) async fn amend<T: Send>(
        &self,
        change: impl Fn(&mut Catalog) -> Result<T, Error> + Send + Sync,
    ) -> Result<T, Error> {
        let deadline = self.patience();
        loop {
            let current = self.current_catalog().await?;
            let mut next = Catalog::clone(&current);
            let result = change(&mut next)?;
            if next == *current {
                return Ok(result);
            }
            next.epoch += 1;
            let (next, first) = (Arc::new(next), current.shard(ShardId::FIRST).ok_or(Error::Internal)?);
            if self.change_shard(first, Operation::Amend(Arc::clone(&next))).await? == Outcome::Configured {
                self.spread(&next, &current).await;
                return Ok(result);
            }
            if Instant::now() >= deadline {
                return Err(Error::Overloaded);
            }
        }
    }

    /// Sends a new catalog to the shards of the one before, as far as they answer.
    pub(super) async fn spread(&self, catalog: &Arc<Catalog>, before: &Catalog) {
        self.shards.learn(catalog, false, false);
        let (learn, deadline) = (Operation::Learn(Arc::clone(catalog)), Instant::now() + SPREAD_TIMEOUT);
        let others = before.shards.iter().filter(|shard| shard.id != ShardId::FIRST);
        join_all(others.map(|shard| self.shards.change(shard, learn.clone(), deadline))).await;
    }
}

/// The state in a detailed status, if the cluster has one.
pub(super) fn state_of(status: &StatusReply) -> Option<ShardState> {
    decode_shard_state(status.state.as_ref()?).ok()
}

pub(super) fn conflict<T>(reason: impl Into<String>) -> Result<T, Error> {
    Err(Error::Conflict(reason.into().into()))
}

pub(super) fn addresses(members: impl IntoIterator<Item = (u64, String)>) -> Vec<Address> {
    members.into_iter().map(|(node, peer)| Address { node, peer, redis: String::new() }).collect()
}

/// A shard could confirm the proposed rules, and then get a key that they place elsewhere.
pub(super) fn check_rules_at_rest(catalog: &Catalog) -> Result<(), Error> {
    if catalog.proposal.is_some() { conflict("the placement rules are changing: try again") } else { Ok(()) }
}
