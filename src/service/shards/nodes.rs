//! Lists the nodes of the other shards, whose versions raft checks before it raises the feature level.
//!
//! The catalog learns of a new member late, so each shard reports its own.

use std::sync::Arc;

use futures_util::FutureExt;
use tokio::time::Instant;

use super::directory::Shards;
use crate::boxed::try_join_all;
use crate::model::Shard;
use crate::raft::ShardNode;
use crate::raft::message::StatusRequest;

impl Shards {
    /// Lets raft ask for the nodes of the other shards.
    pub(crate) fn report_nodes(self: &Arc<Shards>) {
        // Weak, because the shards own the node.
        let shards = Arc::downgrade(self);
        self.node.peers().set_shard_nodes_source(Box::new(move |deadline| {
            let shards = shards.upgrade();
            async move { shards.ok_or("this node is stopping")?.other_nodes(deadline).await }.boxed()
        }));
    }

    async fn other_nodes(&self, deadline: Instant) -> Result<Vec<ShardNode>, String> {
        // A restored shard takes the place of its former self, which is gone.
        let former = self.node.shard().filter(|state| state.is_detached).map(|state| state.id);
        let is_other = |shard: &&Shard| !self.is_own(shard) && Some(shard.id) != former;
        while let Some(map) = self.known() {
            let others = map.catalog.shards.iter().filter(is_other);
            let nodes = try_join_all(others.map(|shard| self.nodes_of(shard, deadline))).await?;
            // The responses may have brought a catalog with a further shard.
            if self.known().is_some_and(|now| now.catalog.epoch == map.catalog.epoch) {
                return Ok(nodes.concat());
            }
        }
        Ok(Vec::new())
    }

    async fn nodes_of(&self, shard: &Shard, deadline: Instant) -> Result<Vec<ShardNode>, String> {
        let request = StatusRequest { is_confirmed: true, is_detailed: true };
        let status = self.status(shard, request, deadline).await;
        let status = status.map_err(|error| format!("shard {} does not respond ({error})", shard.id))?;
        Ok(status.members.into_values().map(|address| (shard.id, address)).collect())
    }
}
