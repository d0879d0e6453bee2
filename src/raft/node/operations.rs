//! Cluster operations that an operator asks any node for. The leader carries them out.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::handle::Node;
use crate::model::{Level, NodeId};
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::membership::{Cluster, Latencies};
use crate::raft::peer::message::AdminTask;
use crate::raft::tasks::retire;
use crate::raft::{ClusterError, OpenError, Retired};
use crate::storage::directory::Directory;

impl Node {
    /// The cluster as its leader sees it. If the leader does not answer, the cluster as this node sees it.
    pub async fn cluster(&self) -> Cluster {
        self.cluster_with_latencies().await.0
    }

    pub(crate) async fn cluster_with_latencies(&self) -> (Cluster, Latencies) {
        boxed(self.members.cluster()).await
    }

    /// Lets the only member start by itself after a power cut. Call this only for a node without a peer listener.
    pub(crate) fn mark_standalone(&self) -> Result<(), OpenError> {
        if self.peer_addresses().len() == 1 { self.directory.mark_standalone() } else { Ok(()) }
    }

    /// Waits for the time of a drain, and transfers leadership meanwhile. Clients that follow the leader need a new one
    /// before this node closes their connections.
    pub(crate) async fn drain(&self, time: Duration) {
        let end = Instant::now() + time;
        if !time.is_zero() {
            _ = tokio::time::timeout_at(end, boxed(self.shutdown.transfer_before_close())).await;
        }
        tokio::time::sleep_until(end).await;
    }

    /// Adds the node that listens to peers at `address` and waits for a cluster. Returns its id.
    ///
    /// # Errors
    /// See [`ClusterError`]. The same holds for all operations here.
    pub(crate) async fn add_member(
        &self,
        address: String,
        deadline: Instant,
    ) -> Result<NodeId, ClusterError> {
        self.run_admin_task(AdminTask::Add(address), deadline).await
    }

    /// Removes a member for good. A leader transfers its role first.
    pub async fn remove_member(&self, node: NodeId, deadline: Instant) -> Result<NodeId, ClusterError> {
        self.run_admin_task(AdminTask::Remove(node.0), deadline).await
    }

    /// Makes a learner a voter.
    pub(crate) async fn promote_member(
        &self,
        node: NodeId,
        deadline: Instant,
    ) -> Result<NodeId, ClusterError> {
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
        let own = self.identity.node;
        let directory = self.directory.clone();
        let health = Arc::clone(&self.health);
        let members = Arc::clone(&self.members);
        self.run_cluster_task(async move {
            on_disk(&directory, Directory::begin_leaving).await?;
            match members.administer(AdminTask::Remove(own), deadline).await {
                Ok(_) | Err(ClusterError::NoSuchMember) => {
                    retire(&directory, &health, Retired::Left).await;
                    Ok(())
                }
                // The removal may still happen. The mark in the directory then shows that the node wanted to
                // leave.
                Err(error @ ClusterError::Unknown(_)) => Err(error),
                Err(error) => {
                    on_disk(&directory, Directory::cancel_leaving).await?;
                    Err(error)
                }
            }
        })
        .await
    }

    /// Asks whether the other members keep a quorum when this node stops. From now on they prefer others as
    /// leader. If this node leads, it transfers leadership once it may stop.
    pub async fn ask_to_stop(&self, deadline: Instant) -> Result<(), ClusterError> {
        let own = self.identity.node;
        let members = Arc::clone(&self.members);
        let leader = Arc::clone(&self.leader);
        let report = Arc::clone(&self.report);
        report.stop_request().note_asked();
        let work = self.work_before_stop();
        self.run_cluster_task(async move {
            let granted = match work {
                Some(work) => Err(ClusterError::Refused(work.to_owned())),
                None => members.administer(AdminTask::Stop(own), deadline).await,
            };
            if let Err(ClusterError::Refused(reason)) = &granted {
                report.stop_request().log_rejection(reason);
            }
            granted?;
            report.stop_request().note_granted();
            if leader.leading_term().is_some()
                && let Err(error) = members.transfer_leader(None, deadline).await
            {
                tracing::info!(%error, "this node did not transfer leadership before stopping");
            }
            Ok(())
        })
        .await
    }

    /// The work that must end before a stop, because the next container may be smaller. All of it needs a leader.
    fn work_before_stop(&self) -> Option<&'static str> {
        self.contact().leader()?;
        if self.report.stop_request().is_held() {
            return Some("this node first applies the settings of its next pod");
        }
        let readings = &self.replica.readings;
        let (bytes, max_bytes) = (readings.bytes(), readings.max_bytes());
        let is_shrinking = self.report.stop_request().is_shrinking(bytes);
        if max_bytes > 0 && bytes > max_bytes && is_shrinking {
            return Some("the store is shrinking to its limit");
        }
        self.compactor
            .needs_smaller_snapshot()
            .then_some("this node first takes a snapshot of its smaller store")
    }

    async fn run_admin_task(&self, task: AdminTask, deadline: Instant) -> Result<NodeId, ClusterError> {
        let members = Arc::clone(&self.members);
        // Boxed: else the futures of callers nest deeper than the compiler allows in an optimised build.
        let work = boxed(async move { members.administer(task, deadline).await });
        self.run_cluster_task(work).await.map(NodeId)
    }

    /// Runs `work` as a task of its own, so that a caller that goes away does not leave it half done.
    async fn run_cluster_task<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, ClusterError>> + Send + 'static,
    ) -> Result<T, ClusterError> {
        if self.health.is_ending() {
            return Err(ClusterError::Unavailable);
        }
        let done = self.runtime.spawn(work).await;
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
