//! [`Peers`]: the calls to other nodes that bypass the log, and the reports that they get from this one.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use prost::Message;
use tokio::time::Instant;

use super::group::Group;
use super::handle::Node;
use crate::model::NodeId;
use crate::raft::Service;
use crate::raft::consensus::outbound::PeerHandle;
use crate::raft::log::sync_wal;
use crate::raft::peer::message::{PeerRequest, PeerResponse, SyncLog, Topic};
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

    /// Connects the service to the calls of other nodes. Only the first call counts.
    pub(crate) fn connect(self, service: Box<dyn Service>) {
        let upcalls = Arc::clone(&self.group.host.dispatcher.upcalls);
        upcalls.connect(service);
        _ = self
            .group
            .batcher
            .scripts
            .info
            .set(Arc::new(move |request| upcalls.service()?.script_info(request)));
    }

    /// Calls the service of a member, which may be this node. A long response delays no heartbeat.
    pub(crate) async fn call<R: Message + Default>(
        self,
        node: u64,
        topic: Topic,
        request: &impl Message,
        timeout: Duration,
    ) -> Option<R> {
        let request = request.encode_to_vec().into();
        let response = if node == self.group.leader.node {
            self.group.host.dispatcher.upcalls.service()?.handle_member(topic, request)?.await
        } else {
            topic.bytes_of(self.handle(node)?.call(topic.request(request), timeout).await.ok()?)?
        };
        R::decode(response).ok()
    }

    /// As [`Peers::call`], for frequent and short calls to another member. They share the stream of the heartbeats.
    pub(crate) async fn ask<R: Message + Default>(
        self,
        node: u64,
        topic: Topic,
        request: &impl Message,
        timeout: Duration,
    ) -> Option<R> {
        let request = topic.request(request.encode_to_vec().into());
        R::decode(topic.bytes_of(self.handle(node)?.ask(request, timeout).await.ok()?)?).ok()
    }

    fn handle(self, node: u64) -> Option<PeerHandle> {
        let leader = &self.group.leader;
        // A follower's roster learns of a new member only within a second.
        let from_membership = || leader.roster.handle_to(node, leader.membership().get_node(&node)?);
        leader.roster.handle(node).or_else(from_membership)
    }

    /// Waits for a call to a member. `None` if it is given up early, because the member is known to be absent.
    pub(crate) async fn unless_absent<T>(self, node: u64, call: impl Future<Output = T>) -> Option<T> {
        self.group.members.unless_absent(node, call).await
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
}
