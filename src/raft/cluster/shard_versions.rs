//! Checks the nodes of the other shards before a raise to [`Level::ACCESS`].
//!
//! From that level on a member never sends the secret, so it cannot call a node of version 0.6 in any shard.

use tokio::time::{Duration, Instant};

use super::membership::{Members, ShardNode};
use crate::boxed::join_all;
use crate::model::Level;
use crate::raft::ClusterError;
use crate::raft::peer::message::{Hello, PeerRequest, PeerResponse};

/// How long the shards may take to list their nodes, and each node to respond.
const SHARD_TIMEOUT: Duration = Duration::from_secs(3);

impl Members {
    /// Fails unless every node of every other shard responds and supports the level.
    pub(super) async fn check_other_shards(&self, deadline: Instant) -> Result<(), ClusterError> {
        let own = self.leader.roster.me().cluster;
        let state = self.replica.shard.borrow().clone();
        if state.is_none_or(|state| state.catalog.shards.iter().all(|shard| shard.cluster == own)) {
            return Ok(());
        }
        let source = self.shard_nodes.get().ok_or(ClusterError::Unavailable)?;
        let nodes = source(deadline.min(Instant::now() + SHARD_TIMEOUT)).await;
        let nodes = nodes.map_err(|obstacle| ClusterError::Unreachable(with_rule(&obstacle)))?;
        join_all(nodes.iter().map(|node| self.check_shard_node(node, deadline))).await.into_iter().collect()
    }

    async fn check_shard_node(&self, node: &ShardNode, deadline: Instant) -> Result<(), ClusterError> {
        let (shard, address) = node;
        let obstacle = |what: &str| with_rule(&format!("node {address} of shard {shard} {what}"));
        let roster = &self.leader.roster;
        let envelope = roster.me().to(0, 0, self.replica.level().0);
        let timeout = SHARD_TIMEOUT.min(deadline.saturating_duration_since(Instant::now()));
        let hello = PeerRequest::Hello(Hello::default());
        let response = async { roster.link_to(address)?.call(&envelope, hello, timeout).await };
        match response.await {
            Ok(PeerResponse::HelloReply(hello)) if hello.max_level >= Level::ACCESS.0.into() => Ok(()),
            Ok(PeerResponse::HelloReply(hello)) => Err(ClusterError::Refused(obstacle(&format!(
                "supports feature levels up to {} (by its version or its cluster.max_level)",
                hello.max_level
            )))),
            Ok(_) => Err(ClusterError::Unreachable(obstacle("gives an unexpected response"))),
            Err(error) => Err(ClusterError::Unreachable(obstacle(&format!("does not respond ({error})")))),
        }
    }
}

fn with_rule(obstacle: &str) -> String {
    format!(
        "{obstacle}: every node of every shard must be reachable and support feature level {}",
        Level::ACCESS
    )
}
