//! Reaches the Redis clients of the other members of this shard.

use tokio::time::Duration;

use super::members::Members;
use crate::boxed::join_all;
use crate::raft::message::{ClientsReply, ClientsRequest};
use crate::raft::{CallError, Rejection};

const TIMEOUT: Duration = Duration::from_secs(2);

/// Why a member has given no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NoReply {
    #[error("node {0} did not respond")]
    Unreachable(u64),
    #[error("node {0} runs a version before 0.6")]
    TooOld(u64),
}

impl Members {
    pub(crate) async fn ask_member(
        &self,
        node: u64,
        request: ClientsRequest,
    ) -> Result<ClientsReply, NoReply> {
        self.node.peers().ask_about_clients(node, request, TIMEOUT).await.map_err(|error| match error {
            CallError::Refused(Rejection::Malformed) => NoReply::TooOld(node),
            _ => NoReply::Unreachable(node),
        })
    }

    /// The replies of all other members, each with its id.
    pub(crate) async fn ask_others(
        &self,
        request: &ClientsRequest,
    ) -> Vec<Result<(u64, ClientsReply), NoReply>> {
        let own = self.own_id().0;
        let others = self.node.peer_addresses().into_iter().map(|(node, _)| node).filter(|node| *node != own);
        join_all(others.map(|node| async move { Ok((node, self.ask_member(node, request.clone()).await?)) }))
            .await
    }
}
