//! [`FloorRaise`]: brings a follower with older data to [`Level::FLOOR`].
//!
//! A leader of this version raises the level before it takes any write (`leadership`). It asks nobody, because its election
//! was the check: every message names at least the floor, and a member that does not support it rejects them all. A leader of
//! the previous release raises only on request, and only if all nodes of all shards support the level. So a follower asks it.
//!
//! Until then the follower replicates, votes and reads. It is not ready, and its writes wait.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;

use crate::model::Level;
use crate::raft::ClusterError;
use crate::raft::consensus::outbound::PeerHandle;
use crate::raft::log::HardState;
use crate::raft::membership::admin_outcome;
use crate::raft::parts::Parts;
use crate::raft::peer::message::{AdminRequest, AdminTask, PeerRequest, PeerResponse};
use crate::raft::peer::{CallError, Rejection};
use crate::raft::read::{LeaderTracker, Route};
use crate::raft::replica::Replica;

/// How often a node below the floor looks for a leader.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// How long the leader may take to ask the members and to commit the raise.
const RAISE_TIMEOUT: Duration = Duration::from_secs(3);

/// The delay after a request that has failed.
const RETRY_DELAY: Duration = Duration::from_secs(1);

pub(crate) struct FloorRaise {
    hard_state: Arc<HardState>,
    replica: Arc<Replica>,
    leader: Arc<LeaderTracker>,
    obstacle: Mutex<Option<String>>,
}

impl FloorRaise {
    pub(crate) fn new(parts: &Parts) -> FloorRaise {
        FloorRaise {
            hard_state: parts.core.hard_state.clone(),
            replica: parts.core.replica.clone(),
            leader: parts.leader.clone(),
            obstacle: Mutex::default(),
        }
    }

    /// Why the level stays below the floor, if the leader has named a cause.
    pub(crate) fn obstacle(&self) -> Option<String> {
        self.obstacle.lock().clone()
    }

    /// Returns once this node has applied the floor.
    pub(crate) async fn run(self: Arc<Self>) {
        while self.replica.level() < Level::FLOOR {
            sleep(LEADER_CHECK_INTERVAL).await;
            let Some(Route::There(leader, handle)) = self.leader.route() else { continue };
            // The raise may be among the entries that this node still lacks.
            self.replica.reached(self.hard_state.committed()).await;
            let from = self.replica.level();
            if from >= Level::FLOOR || !self.replica.readable().is_some_and(|store| store.is_initialized()) {
                continue;
            }
            match request_raise(leader, &handle).await {
                Ok(()) => {
                    tracing::warn!(%from, to = %Level::FLOOR, "{}", Level::RAISED_TO_FLOOR);
                    self.replica.wait_until(|replica| replica.level() >= Level::FLOOR).await;
                }
                Err(ClusterError::NoLeader) => {}
                Err(cause) => {
                    self.note_obstacle(from, &cause);
                    sleep(RETRY_DELAY).await;
                }
            }
        }
        *self.obstacle.lock() = None;
    }

    fn note_obstacle(&self, level: Level, cause: &ClusterError) {
        let obstacle = format!(
            "the cluster is at feature level {level}, and this version needs {}: {cause}",
            Level::FLOOR
        );
        if self.obstacle.lock().replace(obstacle.clone()).as_ref() != Some(&obstacle) {
            tracing::error!(reason = obstacle, "the node is not ready");
        }
    }
}

async fn request_raise(leader: u64, handle: &PeerHandle) -> Result<(), ClusterError> {
    let task = Some(AdminTask::Raise(Level::FLOOR.0.into()));
    let request = PeerRequest::AdminRequest(AdminRequest { task, left_ms: RAISE_TIMEOUT.as_millis() as u64 });
    match handle.ask(request, RAISE_TIMEOUT + RETRY_DELAY).await {
        Ok(PeerResponse::AdminReply(reply)) => admin_outcome(reply).map(drop),
        Ok(_) => Err(ClusterError::Unknown("unexpected response from the leader".into())),
        Err(CallError::Refused(Rejection::Level)) => Err(ClusterError::Refused(format!(
            "member {leader}, the leader, does not support it: run version 0.7 there, without cluster.max_level"
        ))),
        Err(error) => Err(ClusterError::Unreachable(format!("member {leader}, the leader: {error}"))),
    }
}
