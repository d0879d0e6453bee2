//! Members ask each other for their stats.
//!
//! Raft only carries the samples: the service layer produces and decodes them. No leader is needed.

use tokio::time::Duration;

use super::members::Members;
use crate::model::NodeId;
use crate::platform::boxed::join_all;
use crate::raft::peer::message::{PeerRequest, PeerResponse, StatsReply, StatsRequest};

/// Timeout of a request for stats. A page waits this long for a member that has just begun to hang.
const STATS_TIMEOUT: Duration = Duration::from_secs(1);

impl Members {
    /// The stats of this node. Empty until a source is set.
    pub(crate) async fn local_stats(&self, request: StatsRequest) -> StatsReply {
        match self.stats_source.get() {
            Some(source) => source(request).await,
            None => StatsReply::default(),
        }
    }

    /// The stats of all members, or of `only`. The reply of a member that does not respond is empty.
    pub(crate) async fn stats(
        &self,
        request: StatsRequest,
        only: Option<NodeId>,
    ) -> Vec<(NodeId, StatsReply)> {
        let nodes = match only {
            Some(node) => vec![node],
            None => self.leader.membership().nodes().map(|(node, _)| NodeId(*node)).collect(),
        };
        let request = &request;
        join_all(
            nodes
                .into_iter()
                .map(|node| async move { (node, self.member_stats(node, request.clone()).await) }),
        )
        .await
    }

    async fn member_stats(&self, node: NodeId, request: StatsRequest) -> StatsReply {
        if node.0 == self.leader.node {
            return self.local_stats(request).await;
        }
        let Some(peer) = self.leader.roster.handle(node.0) else { return StatsReply::default() };
        match self.unless_absent(node.0, peer.call(PeerRequest::StatsRequest(request), STATS_TIMEOUT)).await {
            Some(Ok(PeerResponse::StatsReply(reply))) => reply,
            _ => StatsReply::default(),
        }
    }
}
