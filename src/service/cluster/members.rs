//! Operations on the cluster: members, leadership and the feature level.

use std::net::IpAddr;
use std::sync::Arc;

use tokio::time::Instant;

use super::condition::outage;
use super::probes::Probes;
use crate::model::member::check_address;
use crate::model::{Level, NodeId, Principal};
use crate::platform::boxed::boxed;
use crate::raft::{Cluster, Latencies, Node, Status};
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::config::Config;
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::shards::Shards;

/// A node's place in its cluster, and the cluster as the leader sees it.
#[derive(Debug)]
pub(crate) struct ClusterView {
    /// The node that was asked.
    pub(crate) node: Status,
    /// The cluster.
    pub(crate) cluster: Cluster,
}

impl ClusterView {
    /// The voters that stop all writes although a majority responds. `name` gives the name of a member.
    pub(crate) fn outage(&self, name: impl Fn(NodeId) -> String) -> Option<String> {
        outage(&self.cluster, name)
    }
}

/// The members of this node's cluster.
pub(crate) struct Members {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) probes: Arc<Probes>,
}

impl Members {
    /// The leader's view of the cluster; this node's view if no leader answers.
    pub(crate) async fn cluster(&self, principal: &Principal) -> Result<ClusterView, Error> {
        Ok(self.cluster_with_latencies(principal).await?.0)
    }

    pub(crate) async fn cluster_with_latencies(
        &self,
        principal: &Principal,
    ) -> Result<(ClusterView, Latencies), Error> {
        boxed(async move {
            self.access.knows(principal)?;
            let (cluster, latencies) = self.node.cluster_with_latencies().await;
            Ok((ClusterView { node: self.node.status(), cluster }, latencies))
        })
        .await
    }

    /// The leader's view of the cluster, for a task of the node itself. `None` if no leader responds.
    pub(crate) async fn leader_view(&self) -> Option<ClusterView> {
        let cluster = self.node.cluster().await;
        cluster.is_of_leader.then(|| ClusterView { node: self.node.status(), cluster })
    }

    pub(crate) fn own_id(&self) -> NodeId {
        NodeId(self.node.identity().1)
    }

    /// The live leader, as this node knows it.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.node.contact().leader().map(NodeId)
    }

    /// The id and the address for peers of each member.
    pub(crate) fn peer_addresses(&self) -> Vec<(u64, String)> {
        self.node.peer_addresses()
    }

    /// The address of a member for Redis clients. Empty if it serves none, `None` if it has announced nothing.
    pub(crate) fn redis_address(&self, node: NodeId) -> Option<String> {
        self.node.peers().redis_address(node)
    }

    /// Notes that a client asks for this node's role. Returns the leader if the client asks all members at once, and this
    /// node does not lead.
    pub(crate) async fn leader_for_probe(&self, client: IpAddr) -> Option<NodeId> {
        self.probes.leader_for(client, &self.node).await
    }

    /// Makes a member sync the entries in its log. Returns whether it has done so in time.
    pub(crate) async fn sync_log(&self, node: NodeId, deadline: Instant) -> bool {
        self.node.peers().sync_log(node.0, deadline).await
    }

    /// Admits the node that listens to peers at `address` and waits for a cluster. Returns its id.
    pub(crate) async fn add_member(&self, caller: &Requester, address: String) -> Result<NodeId, Error> {
        let add = async {
            check_address(&address).map_err(|what| Error::InvalidArgument(format!("{address} {what}")))?;
            self.node.add_member(address.clone(), self.config.deadline()).await.map_err(Error::from)
        };
        self.audit.as_admin(caller, "member-add", &address, add).await
    }

    /// Removes a member for good.
    pub(crate) async fn remove_member(&self, caller: &Requester, node: NodeId) -> Result<(), Error> {
        let remove = async { self.node.remove_member(node, self.config.deadline()).await };
        self.audit.as_admin(caller, "member-remove", &node.to_string(), remove).await?;
        Ok(())
    }

    /// Makes a learner a voter.
    pub(crate) async fn promote_member(&self, caller: &Requester, node: NodeId) -> Result<NodeId, Error> {
        let promote = async { self.node.promote_member(node, self.config.deadline()).await };
        self.audit.as_admin(caller, "member-promote", &node.to_string(), promote).await
    }

    /// Transfers leadership to `to`, or to the most suitable voter. Returns the new leader.
    pub(crate) async fn transfer_leadership(
        &self,
        caller: &Requester,
        to: Option<NodeId>,
    ) -> Result<NodeId, Error> {
        let about = to.map(|to| to.to_string()).unwrap_or_default();
        let transfer = async { self.node.transfer_leadership(to, self.config.deadline()).await };
        self.audit.as_admin(caller, "transfer", &about, transfer).await
    }

    /// This node leaves the cluster and stops, whatever its clients do: see [`Gate::leave`](crate::service::Gate::leave).
    pub(crate) async fn leave(&self, caller: &Requester) -> Result<NodeId, Error> {
        let leave = async { self.node.leave(self.config.deadline()).await };
        self.audit.as_admin(caller, "leave", "", leave).await?;
        Ok(self.node.status().node)
    }

    /// Asks whether this node may stop without the others losing their quorum. A removed shard needs none.
    pub(crate) async fn ask_to_stop(&self, caller: &Requester) -> Result<NodeId, Error> {
        let stop = async {
            if self.shards.is_removed_shard() {
                Ok(())
            } else {
                self.node.ask_to_stop(self.config.deadline()).await
            }
        };
        if self.node.report().stop_request().has_asked() {
            // A node may ask for hours, which must not flood the audit trail.
            self.access.administers(&caller.principal).await?;
            stop.await?;
            self.audit.note(caller, "stop", "");
        } else {
            self.audit.as_admin(caller, "stop", "", stop).await?;
        }
        Ok(self.node.status().node)
    }

    /// Raises the level.
    pub(crate) async fn raise_level(&self, caller: &Requester, level: Level) -> Result<(), Error> {
        let raise = async { self.node.raise_level(level, self.config.deadline()).await };
        self.audit.as_admin(caller, "level", &level.to_string(), raise).await
    }
}
