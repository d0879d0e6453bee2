//! Reaches the Redis clients of the other members of this shard.

use std::collections::BTreeMap;

use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::time::Duration;

use super::members::Members;
use crate::platform::boxed::boxed;
use crate::raft::message::Topic;
use crate::service::message::{ClientsReply, ClientsRequest};

const TIMEOUT: Duration = Duration::from_secs(2);

/// A member has given no reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("node {0} did not respond")]
pub(crate) struct NoReply(pub(crate) u64);

impl Members {
    pub(crate) async fn ask_member(
        &self,
        node: u64,
        request: ClientsRequest,
    ) -> Result<ClientsReply, NoReply> {
        let peers = self.node.peers();
        let reply = match request.invalidations {
            Some(_) => peers.ask(node, Topic::Clients, &request, TIMEOUT).await,
            None => peers.call(node, Topic::Clients, &request, TIMEOUT).await,
        };
        reply.ok_or(NoReply(node))
    }

    /// The replies of the other members, in the order of their ids. A request for a `wanted` number of clients ends once
    /// the replies have counted that many.
    pub(crate) async fn ask_others(
        &self,
        request: &ClientsRequest,
        wanted: Option<u64>,
    ) -> Vec<Result<(u64, ClientsReply), NoReply>> {
        let own = self.own_id().0;
        let ask = |node: u64| {
            boxed(async move {
                let reply =
                    self.node.peers().unless_absent(node, self.ask_member(node, request.clone())).await;
                (node, reply.unwrap_or(Err(NoReply(node))))
            })
        };
        let others = self.node.peer_addresses().into_iter().map(|(node, _)| node).filter(|node| *node != own);
        let mut open: FuturesUnordered<_> = others.map(ask).collect();
        let (mut replies, mut found) = (BTreeMap::new(), 0);
        while wanted.is_none_or(|wanted| found < wanted)
            && let Some((node, reply)) = open.next().await
        {
            found += reply.as_ref().map_or(0, |reply| reply.count);
            replies.insert(node, reply.map(|reply| (node, reply)));
        }
        replies.into_values().collect()
    }
}
