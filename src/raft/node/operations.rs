//! Cluster operations that an operator asks any node for. The leader carries them out.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::Instant;

use super::handle::Node;
use super::removal_watch::retire;
use crate::boxed::{boxed, spawn_blocking};
use crate::model::{Level, NodeId};
use crate::raft::cluster::{Cluster, Latencies, Members};
use crate::raft::datadir::Directory;
use crate::raft::log::sync_wal;
use crate::raft::peer::CallError;
use crate::raft::peer::message::{
    AdminTask, ClientsHandler, ClientsReply, ClientsRequest, PeerRequest, PeerResponse, Probe, ProbeHandler,
    StatsReply, StatsRequest, StatsSource,
};
use crate::raft::{ClusterError, OpenError, Retired};

impl Node {
    /// The cluster as its leader sees it. If the leader does not answer, the cluster as this node sees it.
    pub async fn cluster(&self) -> Cluster {
        self.cluster_with_latencies().await.0
    }

    pub(crate) async fn cluster_with_latencies(&self) -> (Cluster, Latencies) {
        boxed(self.group.members.cluster()).await
    }

    /// Starts to exchange addresses for Redis clients with the other members. `None`: this node serves no such
    /// clients. Call this once.
    pub(crate) fn announce_redis_address(&self, address: Option<String>) {
        let _runtime = self.host.runtime.enter();
        self.group.spawn("raft-redis-addresses", |group| async move {
            group.until_stopped(group.members.exchange_redis_addresses(address.unwrap_or_default())).await;
        });
    }

    /// The address of a member for Redis clients. Empty if it serves none, `None` if it has announced nothing.
    pub(crate) fn redis_address(&self, node: NodeId) -> Option<String> {
        self.group.members.redis_address(node.0)
    }

    /// Lets the only member start by itself after a power cut. Call this only for a node without a peer listener.
    pub(crate) fn mark_standalone(&self) -> Result<(), OpenError> {
        if self.peer_addresses().len() == 1 { self.host.directory.mark_standalone() } else { Ok(()) }
    }

    /// Sets the handler of other members' probes. Only the first call counts.
    pub(crate) fn set_probe_handler(&self, handler: ProbeHandler) {
        let _ = self.group.members.probe_handler.set(handler);
    }

    /// Sets the handler of other members' requests about clients. Only the first call counts.
    pub(crate) fn set_clients_handler(&self, handler: ClientsHandler) {
        let _ = self.group.members.clients_handler.set(handler);
    }

    /// Sends a request about clients to a member.
    pub(crate) async fn ask_about_clients(
        &self,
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

    /// Sends a probe to the handler of a member. `None` if the member does not respond.
    pub(crate) async fn probe(&self, node: u64, probe: Probe, timeout: Duration) -> Option<bool> {
        match self.group.leader.roster.handle(node)?.call(PeerRequest::Probe(probe), timeout).await {
            Ok(PeerResponse::Accepted(reply)) => Some(reply.is_accepted),
            _ => None,
        }
    }

    /// Waits for the time of a drain, and transfers leadership meanwhile. Clients that follow the leader need a new one
    /// before this node closes their connections.
    pub(crate) async fn drain(&self, time: Duration) {
        let end = Instant::now() + time;
        if !time.is_zero() {
            _ = tokio::time::timeout_at(end, boxed(self.transfer_before_close())).await;
        }
        tokio::time::sleep_until(end).await;
    }

    /// Makes a member sync the entries in its log. Returns whether it has done so in time.
    pub(crate) async fn sync_log(&self, node: u64, deadline: Instant) -> bool {
        if node == self.group.leader.node {
            return sync_wal(&self.host.wal).await;
        }
        let Some(handle) = self.group.leader.roster.handle(node) else { return false };
        let timeout = deadline.saturating_duration_since(Instant::now());
        let response = handle.call(PeerRequest::SyncLog(()), timeout).await;
        matches!(response, Ok(PeerResponse::Accepted(reply)) if reply.is_accepted)
    }

    /// Sets the source of this node's stats. Only the first call counts.
    pub(crate) fn set_stats_source(&self, source: StatsSource) {
        let _ = self.group.members.stats_source.set(source);
    }

    /// The stats of all members, or of `only`. The reply of a member that does not respond is empty.
    pub(crate) async fn member_stats(
        &self,
        request: StatsRequest,
        only: Option<NodeId>,
    ) -> Vec<(NodeId, StatsReply)> {
        self.group.members.stats(request, only).await
    }

    /// Adds the node that listens to peers at `address` and waits for a cluster. Returns its id.
    ///
    /// # Errors
    /// See [`ClusterError`]. The same holds for all operations here.
    pub async fn add_member(&self, address: String, deadline: Instant) -> Result<NodeId, ClusterError> {
        self.run_admin_task(AdminTask::Add(address), deadline).await
    }

    /// Removes a member for good. A leader transfers its role first.
    pub async fn remove_member(&self, node: NodeId, deadline: Instant) -> Result<NodeId, ClusterError> {
        self.run_admin_task(AdminTask::Remove(node.0), deadline).await
    }

    /// Makes a learner a voter.
    pub async fn promote_member(&self, node: NodeId, deadline: Instant) -> Result<NodeId, ClusterError> {
        self.run_admin_task(AdminTask::Promote(node.0), deadline).await
    }

    /// Transfers leadership to `to`, or to the most suitable voter. Returns the new leader.
    pub async fn transfer_leadership(
        &self,
        to: Option<NodeId>,
        deadline: Instant,
    ) -> Result<NodeId, ClusterError> {
        self.run_admin_task(AdminTask::Transfer(to.map_or(0, |to| to.0)), deadline).await
    }

    /// Raises the level. A level at or below the present one changes nothing.
    pub async fn raise_level(&self, level: Level, deadline: Instant) -> Result<(), ClusterError> {
        self.run_admin_task(AdminTask::Raise(u32::from(level.0)), deadline).await.map(|_| ())
    }

    /// Leaves the cluster for good. The node then ends with
    /// [`Failure::Retired`](crate::raft::Failure::Retired). At its next start it joins as a new member.
    pub async fn leave(&self, deadline: Instant) -> Result<(), ClusterError> {
        let host = Arc::clone(&self.host);
        let members = Arc::clone(&self.group.members);
        self.run_cluster_task(async move {
            on_disk(&host.directory, Directory::begin_leaving).await?;
            match members.administer(AdminTask::Remove(host.identity.node), deadline).await {
                Ok(_) | Err(ClusterError::NoSuchMember) => {
                    retire(&host, Retired::Left).await;
                    Ok(())
                }
                // The removal may still happen. The mark in the directory then shows that the node wanted to
                // leave.
                Err(error @ ClusterError::Unknown(_)) => Err(error),
                Err(error) => {
                    on_disk(&host.directory, Directory::cancel_leaving).await?;
                    Err(error)
                }
            }
        })
        .await
    }

    /// Asks whether the other members keep a quorum when this node stops. From now on they prefer others as
    /// leader. If this node leads, it transfers leadership once it may stop.
    pub async fn ask_to_stop(&self, deadline: Instant) -> Result<(), ClusterError> {
        let own = self.host.identity.node;
        let members = Arc::clone(&self.group.members);
        members.stopping.has_asked.store(true, Ordering::Relaxed);
        self.run_cluster_task(async move {
            let granted = members.administer(AdminTask::Stop(own), deadline).await;
            if let Err(ClusterError::Refused(reason)) = &granted
                && std::mem::replace(&mut *members.stopping.logged_rejection.lock(), reason.clone())
                    != *reason
            {
                tracing::info!(reason, "this node may not stop yet");
            }
            granted?;
            members.stopping.is_granted.store(true, Ordering::Relaxed);
            if members.leader.batcher.term().is_some()
                && let Err(error) = members.transfer_leader(None, deadline).await
            {
                tracing::info!(%error, "this node did not transfer leadership before stopping");
            }
            Ok(())
        })
        .await
    }

    pub(crate) fn has_asked_to_stop(&self) -> bool {
        self.group.members.stopping.has_asked.load(Ordering::Relaxed)
    }

    /// Shows in the status of the cluster why this member has not applied its files, or ends that.
    pub(crate) fn set_unapplied(&self, reason: Option<String>) {
        *self.group.members.unapplied.lock() = reason;
    }

    pub(crate) fn has_unapplied(&self) -> bool {
        self.group.members.unapplied.lock().is_some()
    }

    async fn run_admin_task(&self, task: AdminTask, deadline: Instant) -> Result<NodeId, ClusterError> {
        let members: Arc<Members> = Arc::clone(&self.group.members);
        // Boxed: else the futures of callers nest deeper than the compiler allows in an optimised build.
        let work = boxed(async move { members.administer(task, deadline).await });
        self.run_cluster_task(work).await.map(NodeId)
    }

    /// Runs `work` as a task of its own, so that a caller that goes away does not leave it half done.
    async fn run_cluster_task<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, ClusterError>> + Send + 'static,
    ) -> Result<T, ClusterError> {
        if self.host.is_ending() {
            return Err(ClusterError::Unavailable);
        }
        let done = self.host.runtime.spawn(work).await;
        done.unwrap_or_else(|error| Err(ClusterError::Unknown(error.to_string())))
    }
}

async fn on_disk(
    directory: &Directory,
    work: impl FnOnce(&Directory) -> Result<(), OpenError> + Send + 'static,
) -> Result<(), ClusterError> {
    let directory = directory.clone();
    let done = spawn_blocking(move || work(&directory)).await;
    let done = done.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()));
    done.map_err(|error| {
        tracing::error!(%error, "cannot write the node's marker file to the data directory");
        ClusterError::Unavailable
    })
}
