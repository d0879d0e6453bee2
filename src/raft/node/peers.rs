//! [`Peers`]: the calls to other nodes that bypass the log.

use std::sync::Arc;
use std::time::Duration;

use prost::Message;
use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::model::NodeId;
use crate::platform::boxed::boxed;
use crate::platform::shutdown::Tasks;
use crate::raft::Service;
use crate::raft::consensus::outbound::{PeerHandle, Roster};
use crate::raft::log::sync_wal;
use crate::raft::membership::Members;
use crate::raft::parts::Parts;
use crate::raft::peer::message::{KillScript, PeerRequest, PeerResponse, Subscribers, SyncLog, Topic};
use crate::raft::peer::{CallError, Link};
use crate::raft::read::{LeaderTracker, Route};
use crate::raft::upcalls::Upcalls;
use crate::raft::write::{Batcher, Rounds};
use crate::storage::wal::Wal;

/// The calls between this node and other members or shards, beside raft.
pub(crate) struct Peers {
    node: u64,
    roster: Roster,
    wal: Wal,
    leader: Arc<LeaderTracker>,
    batcher: Arc<Batcher>,
    rounds: Arc<Rounds>,
    members: Arc<Members>,
    upcalls: Arc<Upcalls>,
    tasks: Tasks,
    runtime: Handle,
}

impl Peers {
    pub(crate) fn new(parts: &Parts) -> Peers {
        Peers {
            node: parts.core.node,
            roster: parts.core.roster.clone(),
            wal: parts.wal.clone(),
            leader: parts.leader.clone(),
            batcher: parts.batcher.clone(),
            rounds: parts.rounds.clone(),
            members: parts.members.clone(),
            upcalls: parts.upcalls.clone(),
            tasks: parts.tasks.clone(),
            runtime: parts.runtime.clone(),
        }
    }

    /// Starts to exchange addresses for Redis clients with the other members. `None`: this node serves no such
    /// clients. Call this once.
    pub(crate) fn announce_redis_address(&self, address: Option<String>) {
        let _runtime = self.runtime.enter();
        let members = Arc::clone(&self.members);
        let exchange = async move { members.exchange_redis_addresses(address.unwrap_or_default()).await };
        self.tasks.spawn_cancellable("raft-redis-addresses", boxed(exchange));
    }

    /// The address of a member for Redis clients. Empty if it serves none, `None` if it has announced nothing.
    pub(crate) fn redis_address(&self, node: NodeId) -> Option<String> {
        self.members.redis_address(node.0)
    }

    /// Connects the service to the calls of other nodes. Only the first call counts.
    pub(crate) fn connect(&self, service: Box<dyn Service>) {
        self.upcalls.connect(service);
    }

    /// Calls the service of a member, which may be this node. A long response delays no heartbeat.
    pub(crate) async fn call<R: Message + Default>(
        &self,
        node: u64,
        topic: Topic,
        request: &impl Message,
        timeout: Duration,
    ) -> Option<R> {
        let request = request.encode_to_vec().into();
        let response = if node == self.node {
            self.upcalls.service()?.handle_member(topic, request)?.await
        } else {
            topic.bytes_of(self.handle(node)?.call(topic.request(request), timeout).await.ok()?)?
        };
        R::decode(response).ok()
    }

    /// As [`Peers::call`], for frequent and short calls to another member. They share the stream of the heartbeats.
    pub(crate) async fn ask<R: Message + Default>(
        &self,
        node: u64,
        topic: Topic,
        request: &impl Message,
        timeout: Duration,
    ) -> Option<R> {
        let request = topic.request(request.encode_to_vec().into());
        R::decode(topic.bytes_of(self.handle(node)?.ask(request, timeout).await.ok()?)?).ok()
    }

    fn handle(&self, node: u64) -> Option<PeerHandle> {
        // A follower's roster learns of a new member only within a second.
        let from_membership = || self.roster.handle_to(node, self.leader.membership().get_node(&node)?);
        self.roster.handle(node).or_else(from_membership)
    }

    /// Waits for a call to a member. `None` if it is given up early, because the member is known to be absent.
    pub(crate) async fn unless_absent<T>(&self, node: u64, call: impl Future<Output = T>) -> Option<T> {
        self.members.unless_absent(node, call).await
    }

    /// Makes a member sync the entries in its log. Returns whether it has done so in time.
    pub(crate) async fn sync_log(&self, node: u64, deadline: Instant) -> bool {
        if node == self.node {
            return sync_wal(&self.wal).await;
        }
        let Some(handle) = self.roster.handle(node) else { return false };
        let timeout = deadline.saturating_duration_since(Instant::now());
        let response = handle.call(PeerRequest::SyncLog(SyncLog::default()), timeout).await;
        matches!(response, Ok(PeerResponse::Accepted(reply)) if reply.is_accepted)
    }

    /// The round trip to each member that responds. Only the leader knows them.
    pub(crate) fn round_trips(&self) -> Vec<(NodeId, Duration)> {
        let Peers { batcher, leader, members, roster, .. } = self;
        let membership = leader.membership();
        let present = membership
            .nodes()
            .filter(|(id, _)| batcher.term().is_some() && members.presence(**id).responds());
        present.filter_map(|(id, _)| Some((NodeId(*id), roster.round_trip(*id)?))).collect()
    }

    /// Connections to a node of another shard, with the secret and the certificates of peers.
    pub(crate) fn shard_link(&self, address: &str) -> Result<Link, CallError> {
        self.roster.link_to(address)
    }

    /// Reports the subscribers of a node. Returns whether the leader has taken the report.
    pub(crate) async fn report_subscribers(&self, report: Subscribers, deadline: Instant) -> bool {
        let node = if report.reporter == 0 { self.node } else { report.reporter };
        match self.leader.find(deadline).await {
            None => false,
            Some(Route::Here(_)) => self.rounds.record_subscribers(node, &report.into()),
            Some(there) => {
                self.ask_leader(there, PeerRequest::Subscribers(report), deadline).await == Some(true)
            }
        }
    }

    /// Stops the script that runs on the leader. Returns whether there was one; `None` without an answer.
    pub(crate) async fn kill_script(&self, deadline: Instant) -> Option<bool> {
        match self.leader.find(deadline).await? {
            Route::Here(_) => Some(self.rounds.kill_script()),
            there => self.ask_leader(there, PeerRequest::KillScript(KillScript {}), deadline).await,
        }
    }

    async fn ask_leader(&self, route: Route, request: PeerRequest, deadline: Instant) -> Option<bool> {
        let Route::There(_, leader) = route else { return None };
        let call = leader.call(request, deadline.saturating_duration_since(Instant::now()));
        match self.leader.unless_deposed(call).await? {
            Ok(PeerResponse::Accepted(accepted)) => Some(accepted.is_accepted),
            _ => None,
        }
    }
}
