//! [`Peers`]: the calls to other nodes that bypass the log, and the reports that they get from this one.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use super::group::Group;
use super::handle::Node;
use crate::model::NodeId;
use crate::raft::inbound::ShardHandler;
use crate::raft::log::sync_wal;
use crate::raft::peer::message::{
    ClientsHandler, ClientsReply, ClientsRequest, PeerRequest, PeerResponse, Probe, ProbeHandler, StatsReply,
    StatsRequest, StatsSource, SyncLog,
};
use crate::raft::peer::{CallError, Link};

/// The calls between this node and other members or shards, beside raft.
#[derive(Clone, Copy)]
pub(crate) struct Peers<'a> {
    group: &'a Arc<Group>,
}

impl Node {
    pub(crate) fn peers(&self) -> Peers<'_> {
        Peers { group: &self.group }
    }
}

impl Peers<'_> {
    /// Starts to exchange addresses for Redis clients with the other members. `None`: this node serves no such
    /// clients. Call this once.
    pub(crate) fn announce_redis_address(self, address: Option<String>) {
        let _runtime = self.group.host.runtime.enter();
        self.group.spawn("raft-redis-addresses", |group| async move {
            group.until_stopped(group.members.exchange_redis_addresses(address.unwrap_or_default())).await;
        });
    }

    /// The address of a member for Redis clients. Empty if it serves none, `None` if it has announced nothing.
    pub(crate) fn redis_address(self, node: NodeId) -> Option<String> {
        self.group.members.redis_address(node.0)
    }

    /// Sets the handler of other members' probes. Only the first call counts.
    pub(crate) fn set_probe_handler(self, handler: ProbeHandler) {
        let _ = self.group.members.probe_handler.set(handler);
    }

    /// Sets the handler of other members' requests about clients. Only the first call counts.
    pub(crate) fn set_clients_handler(self, handler: ClientsHandler) {
        let _ = self.group.members.clients_handler.set(handler);
    }

    /// Sends a request about clients to a member.
    pub(crate) async fn ask_about_clients(
        self,
        node: u64,
        request: ClientsRequest,
        timeout: Duration,
    ) -> Result<ClientsReply, CallError> {
        let leader = &self.group.leader;
        // A follower's roster learns of a new member only within a second.
        let from_membership = || leader.roster.handle_to(node, leader.membership().get_node(&node)?);
        let peer = leader.roster.handle(node).or_else(from_membership);
        let peer = peer.ok_or_else(|| CallError::Unsent("no such member".into()))?;
        // A long list of clients stays off the stream that carries heartbeats.
        let response = match request.invalidations {
            Some(_) => peer.ask(PeerRequest::ClientsRequest(request), timeout).await?,
            None => peer.call(PeerRequest::ClientsRequest(request), timeout).await?,
        };
        match response {
            PeerResponse::ClientsReply(reply) => Ok(reply),
            _ => Err(CallError::Lost("unknown reply".into())),
        }
    }

    /// Waits for a call to a member. `None` if it is given up early, because the member is known to be absent.
    pub(crate) async fn unless_absent<T>(self, node: u64, call: impl Future<Output = T>) -> Option<T> {
        self.group.members.unless_absent(node, call).await
    }

    /// Sends a probe to the handler of a member. `None` if the member does not respond.
    pub(crate) async fn probe(self, node: u64, probe: Probe, timeout: Duration) -> Option<bool> {
        let peer = self.group.leader.roster.handle(node)?;
        match self.unless_absent(node, peer.call(PeerRequest::Probe(probe), timeout)).await? {
            Ok(PeerResponse::Accepted(reply)) => Some(reply.is_accepted),
            _ => None,
        }
    }

    /// Makes a member sync the entries in its log. Returns whether it has done so in time.
    pub(crate) async fn sync_log(self, node: u64, deadline: Instant) -> bool {
        if node == self.group.leader.node {
            return sync_wal(&self.group.host.wal).await;
        }
        let Some(handle) = self.group.leader.roster.handle(node) else { return false };
        let timeout = deadline.saturating_duration_since(Instant::now());
        let response = handle.call(PeerRequest::SyncLog(SyncLog::default()), timeout).await;
        matches!(response, Ok(PeerResponse::Accepted(reply)) if reply.is_accepted)
    }

    /// Sets the source of this node's stats. Only the first call counts.
    pub(crate) fn set_stats_source(self, source: StatsSource) {
        let _ = self.group.members.stats_source.set(source);
    }

    /// The stats of all members, or of `only`. The reply of a member that does not respond is empty.
    pub(crate) async fn member_stats(
        self,
        request: StatsRequest,
        only: Option<NodeId>,
    ) -> Vec<(NodeId, StatsReply)> {
        self.group.members.stats(request, only).await
    }

    /// Shows in the status of the cluster why this member has not applied its files, or ends that.
    pub(crate) fn set_unapplied(self, reason: Option<String>) {
        *self.group.members.unapplied.lock() = reason;
    }

    pub(crate) fn has_unapplied(self) -> bool {
        self.group.members.unapplied.lock().is_some()
    }

    /// While this is set, a request to stop is rejected.
    pub(crate) fn hold_stop(self, is_held: bool) {
        self.group.members.stopping.is_held.store(is_held, Ordering::Relaxed);
    }

    pub(crate) fn is_stop_held(self) -> bool {
        self.group.members.stopping.is_held.load(Ordering::Relaxed)
    }

    pub(crate) fn has_asked_to_stop(self) -> bool {
        self.group.members.stopping.has_asked.load(Ordering::Relaxed)
    }

    /// Shows in the status of the cluster that this member has files of Redis from elsewhere.
    pub(crate) fn note_foreign_files(self) {
        self.group.members.has_foreign_files.store(true, Ordering::Relaxed);
    }

    /// The round trip to each member that responds. Only the leader knows them.
    pub(crate) fn round_trips(self) -> Vec<(NodeId, Duration)> {
        let Group { batcher, leader, members, .. } = &**self.group;
        let membership = leader.membership();
        let present = membership.nodes().filter(|(id, _)| batcher.term().is_some() && members.responds(**id));
        present.filter_map(|(id, _)| Some((NodeId(*id), leader.roster.round_trip(*id)?))).collect()
    }

    /// Connections to a node of another shard, with the secret and the certificates of peers.
    pub(crate) fn shard_link(self, address: &str) -> Result<Link, CallError> {
        self.group.leader.roster.link_to(address)
    }

    /// Starts to answer other shards. Only the first call counts.
    pub(crate) fn answer_shards(self, handler: ShardHandler) {
        let _ = self.group.host.dispatcher.shards.set(handler);
    }
}
