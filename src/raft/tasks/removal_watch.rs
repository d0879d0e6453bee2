//! [`RemovalWatch`]: ends a node that is no longer a member of the cluster.
//!
//! The leader sends nothing to a removed member, so the member has to ask. A node that has not heard
//! a leader for a while asks every member that it knows. Only a leader that a quorum has just confirmed gives
//! a certain answer. The node then marks its data directory and stops.

use std::sync::Arc;

use openraft::async_runtime::WatchReceiver;
use tokio::time::Duration;

use crate::platform::boxed::{join_all, spawn_blocking};
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::Roster;
use crate::raft::health::Health;
use crate::raft::parts::Parts;
use crate::raft::peer::message::{MembershipQuery, MembershipReply, PeerRequest, PeerResponse};
use crate::raft::write::Batcher;
use crate::raft::{Failure, OpenError, Retired};
use crate::storage::directory::Directory;

/// A node asks for its membership after this time without a sign of life from the leader.
const ASK_AFTER: Duration = Duration::from_secs(2);

/// How long a member may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// How often the node checks when it last heard the leader.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct RemovalWatch {
    raft: Raft,
    roster: Roster,
    batcher: Arc<Batcher>,
    directory: Directory,
    health: Arc<Health>,
    advertise: String,
    seeds: Vec<String>,
}

impl RemovalWatch {
    pub(crate) fn new(parts: &Parts, seeds: Vec<String>) -> RemovalWatch {
        RemovalWatch {
            raft: parts.core.raft.clone(),
            roster: parts.core.roster.clone(),
            batcher: parts.batcher.clone(),
            directory: parts.directory.clone(),
            health: parts.health.clone(),
            advertise: parts.advertise.clone(),
            seeds,
        }
    }

    /// Watches the membership of this node. Ends the node when it is no longer a member.
    pub(crate) async fn run(self) {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if self.is_cut_off()
                && let Some(reason) = self.ask_members().await
            {
                retire(&self.directory, &self.health, reason).await;
                return;
            }
        }
    }

    /// Whether this node has heard no leader for a while.
    fn is_cut_off(&self) -> bool {
        if self.batcher.term().is_some() {
            return false;
        }
        let known = self.raft.server_metrics().borrow_watched().current_leader;
        let heard = known.and_then(|id| self.roster.last_heard(id));
        heard.is_none_or(|heard| heard.elapsed() > ASK_AFTER)
    }

    /// Asks all known members. Returns why this node is no longer a member, if the leader is certain.
    async fn ask_members(&self) -> Option<Retired> {
        let me = self.roster.me();
        let query = || MembershipQuery {
            cluster: me.cluster.into(),
            node: me.node,
            incarnation: me.incarnation.into(),
            name: self.advertise.clone(),
        };
        let asking = self.roster.others(&self.seeds).into_iter().map(|handle| async move {
            match handle.call(PeerRequest::MembershipQuery(query()), ANSWER_TIMEOUT).await {
                Ok(PeerResponse::MembershipReply(MembershipReply { gone: true, replaced })) => {
                    Some(if replaced { Retired::Replaced } else { Retired::Removed })
                }
                _ => None,
            }
        });
        join_all(asking).await.into_iter().flatten().next()
    }
}

/// Marks the data directory with the reason, and ends the node.
pub(crate) async fn retire(directory: &Directory, health: &Health, reason: Retired) {
    let directory = directory.clone();
    let marked = spawn_blocking(move || -> Result<Retired, OpenError> {
        // This node asked to leave, and the answer was lost. So it has left.
        let reason = if directory.is_leaving()? { Retired::Left } else { reason };
        directory.retire(reason)?;
        Ok(reason)
    });
    let reason = match marked.await {
        Ok(Ok(reason)) => reason,
        Ok(Err(error)) => {
            tracing::error!(%error, "the node cannot mark its data directory as retired");
            reason
        }
        Err(panic) => std::panic::resume_unwind(panic.into_panic()),
    };
    tracing::warn!(reason = reason.name(), "this node is no longer a member of the cluster");
    health.fail(Failure::Retired(reason));
}
