//! Changes the catalog and the state of any shard.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::Instant;

use crate::model::codec::decode_shard_state;
use crate::model::{Catalog, Operation, Outcome, Principal, Shard, ShardId, ShardState, Transaction};
use crate::raft::message::{ShardCall, StatusReply, StatusRequest};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::shards::reply_of;

/// How long a change waits for the other shards to store the catalog. They also learn it from their probes.
const SPREAD_TIMEOUT: Duration = Duration::from_secs(1);

pub(super) const DETAILS: StatusRequest = StatusRequest { is_confirmed: true, is_detailed: true };

impl Kv {
    /// Applies a change to this shard.
    pub(in crate::service) async fn change_here(
        &self,
        operation: Operation,
        deadline: Instant,
    ) -> Result<Outcome, Error> {
        let outcomes = self.node.write(transaction(operation), deadline).await?;
        outcomes.first().copied().ok_or(Error::Internal)
    }

    /// Applies a change to any shard.
    pub(super) async fn change_shard(&self, shard: &Shard, operation: Operation) -> Result<Outcome, Error> {
        let reply = self.write_at(shard, &Arc::new(transaction(operation)), &[], self.patience()).await?;
        reply.outcomes.first().copied().ok_or(Error::Internal)
    }

    /// The status of a shard after a read barrier.
    pub(super) async fn details(&self, shard: &Shard) -> Result<StatusReply, Error> {
        reply_of!(self.call_shard(shard, ShardCall::Status(DETAILS), self.patience()).await?, Status)
    }

    /// The catalog as shard 0 has it now.
    pub(super) async fn current_catalog(&self) -> Result<Arc<Catalog>, Error> {
        let request = ShardCall::Status(StatusRequest { is_confirmed: true, is_detailed: false });
        self.call_shard(self.shards.map()?.shard(ShardId::FIRST)?, request, self.patience()).await?;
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
        let (learn, deadline) =
            (Arc::new(transaction(Operation::Learn(Arc::clone(catalog)))), Instant::now() + SPREAD_TIMEOUT);
        let others = before.shards.iter().filter(|shard| shard.id != ShardId::FIRST);
        join_all(others.map(|shard| self.write_at(shard, &learn, &[], deadline))).await;
    }
}

/// The state in a detailed status, if the cluster has one.
pub(super) fn state_of(status: &StatusReply) -> Option<ShardState> {
    decode_shard_state(status.state.as_ref()?).ok()
}

pub(super) fn conflict<T>(reason: impl Into<String>) -> Result<T, Error> {
    Err(Error::Conflict(reason.into().into()))
}

fn transaction(operation: Operation) -> Transaction {
    Transaction { principal: Principal::Node, ..Transaction::single(operation.into()) }
}
