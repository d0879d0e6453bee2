//! Reads and changes the state of any shard, this one included.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::directory::Shards;
use super::wire::reply_of;
use crate::model::codec::{encode_catalog, encode_shard_state};
use crate::model::{Catalog, Operation, Outcome, Principal, Shard, Slot, Transaction};
use crate::platform::boxed::boxed;
use crate::raft::Consistency;
use crate::raft::message::CrossingMessage;
use crate::service::context::Context;
use crate::service::error::{Error, Outage};
use crate::service::message::{ShardCall, StatusReply, StatusRequest, Work};

/// How often a count checks that an earlier recount or purge has ended.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

impl Shards {
    pub(crate) async fn status(
        &self,
        shard: &Shard,
        request: StatusRequest,
        deadline: Instant,
    ) -> Result<StatusReply, Error> {
        boxed(async move {
            if self.is_own(shard) {
                return self.status_here(request, deadline).await;
            }
            reply_of!(
                self.call(&Context::of_node(deadline), shard, ShardCall::Status(request)).await?,
                Status
            )
        })
        .await
    }

    pub(crate) async fn status_here(
        &self,
        request: StatusRequest,
        deadline: Instant,
    ) -> Result<StatusReply, Error> {
        if request.is_confirmed {
            self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        }
        self.local_status(request.is_detailed)
    }

    pub(crate) fn local_status(&self, is_detailed: bool) -> Result<StatusReply, Error> {
        let crossings = self.cross_slot.recent();
        let cluster = self.node.identity().0;
        let feed_end = self.node.feed().end();
        let mut status = StatusReply {
            cluster: cluster.into(),
            leader: self.node.contact().leader().unwrap_or(0),
            feed_end: feed_end.index,
            feed_stamp: feed_end.history.stamp_in(cluster).unwrap_or_default().0,
            cross_slot_requests: crossings.iter().map(|(_, count)| count).sum(),
            epoch: self.node.shard().map_or(0, |state| state.catalog.epoch),
            ..StatusReply::default()
        };
        if is_detailed {
            status.crossings =
                crossings.iter().map(|(kind, count)| CrossingMessage::encode(kind, *count)).collect();
            status.members = self.node.peer_addresses().into_iter().collect();
        }
        let read = self.node.inspect(|store| {
            let (settings, hidden, state) = (store.settings(), store.hidden(), store.shard());
            (status.level, status.revision) = (store.level().0.into(), store.revision());
            (status.keys, status.bytes) =
                (store.len() - u64::from(hidden.keys), store.bytes() - hidden.bytes);
            (status.max_keys, status.max_bytes) = (settings.max_keys, settings.max_bytes);
            status.policy = Some(store.store_limits().policy as u32);
            status.has_default_policy = !store.is_policy_named();
            status.libraries = store.registry().libraries().hash();
            status.eviction_rules = store.registry().eviction_hash();
            status.fingerprint = store.globals().fingerprint();
            status.is_detached = state.is_some_and(|state| state.is_detached);
            let staged = state.and_then(|state| state.staged());
            status.staged_bytes =
                staged.map_or(0, |staged| store.tally(|slot| slot.is_in(&staged.slots)).bytes);
            if is_detailed {
                status.state = state.map(|state| encode_shard_state(state));
                (status.slot_bytes, status.slot_keys) =
                    store.tallies().map(|tally| (tally.bytes, tally.keys)).unzip();
            }
        });
        read.map(|()| status).ok_or_else(|| Outage::NoReads.into())
    }

    pub(crate) async fn change(
        &self,
        shard: &Shard,
        operation: Operation,
        deadline: Instant,
    ) -> Result<Outcome, Error> {
        boxed(async move {
            if self.is_own(shard) {
                return self.change_here(operation, deadline).await;
            }
            self.write(shard, &transaction(operation), deadline).await
        })
        .await
    }

    /// Applies a transaction in another shard, and returns its first outcome.
    pub(super) async fn write(
        &self,
        shard: &Shard,
        transaction: &Transaction,
        deadline: Instant,
    ) -> Result<Outcome, Error> {
        let call = ShardCall::Write(Work::encode(transaction, &[]));
        let reply = reply_of!(self.call(&Context::of_node(deadline), shard, call).await?, Reply)?.decode();
        reply.and_then(|reply| reply.outcomes.first().copied()).ok_or(Error::UnknownOutcome)
    }

    pub(crate) async fn change_here(
        &self,
        operation: Operation,
        deadline: Instant,
    ) -> Result<Outcome, Error> {
        boxed(async move {
            let outcomes = self.node.write(transaction(operation), deadline).await?;
            outcomes.first().copied().ok_or(Error::Internal)
        })
        .await
    }

    /// The number of keys of a shard that the proposal of `catalog` gives to other shards.
    pub(crate) async fn count_misplaced(
        &self,
        shard: &Shard,
        catalog: &Arc<Catalog>,
        deadline: Instant,
    ) -> Result<u64, Error> {
        if self.is_own(shard) {
            return self.count_misplaced_here(catalog, deadline).await;
        }
        reply_of!(
            self.call(&Context::of_node(deadline), shard, ShardCall::Misplaced(encode_catalog(catalog)))
                .await?,
            Count
        )
    }

    pub(crate) async fn count_misplaced_here(
        &self,
        catalog: &Catalog,
        deadline: Instant,
    ) -> Result<u64, Error> {
        let (rules, _) = catalog.proposal.as_ref().ok_or(Error::Internal)?;
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        // New rules could make the shard the owner of a key that waits for its purge.
        let is_at_rest = || {
            self.node.inspect(|store| {
                let state = store.shard().filter(|state| !state.is_detached && state.transfer.is_none());
                state.is_some_and(|state| !state.needs_recount() && store.hidden().keys == 0)
            })
        };
        while is_at_rest() != Some(true) {
            if Instant::now() + CHECK_INTERVAL >= deadline {
                return Err(Error::Conflict(
                    "a shard has not finished its last move or change of rules".into(),
                ));
            }
            sleep(CHECK_INTERVAL).await;
        }
        let (mut total, mut cursor) = (0, Some(Slot(0)));
        while let Some(from) = cursor {
            let count;
            (count, cursor) =
                self.node.inspect(|store| store.count_misplaced(rules, from)).ok_or(Error::NoLeader)?;
            total += count as u64;
            tokio::task::yield_now().await;
        }
        Ok(total)
    }
}

fn transaction(operation: Operation) -> Transaction {
    Transaction { principal: Principal::Node, ..Transaction::single(operation.into()) }
}
