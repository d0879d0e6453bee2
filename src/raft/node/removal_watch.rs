//! Ends a node that is no longer a member of the cluster.
//!
//! The leader sends nothing to a removed member, so the member has to ask. A node that has not heard
//! a leader for a while asks every member that it knows. Only a leader that a quorum has just confirmed gives
//! a certain answer. The node then marks its data directory and stops.

use openraft::async_runtime::WatchReceiver;
use tokio::time::Duration;

use super::host::Host;
use crate::platform::boxed::{join_all, spawn_blocking};
use crate::raft::membership::Members;
use crate::raft::peer::message::{MembershipQuery, MembershipReply, PeerRequest, PeerResponse};
use crate::raft::read::LeaderTracker;
use crate::raft::{Failure, OpenError, Retired};

/// A node asks for its membership after this time without a sign of life from the leader.
const ASK_AFTER: Duration = Duration::from_secs(2);

/// How long a member may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// How often the node checks when it last heard the leader.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Watches the membership of this node. Ends the node when it is no longer a member.
pub(super) async fn watch(members: &Members, host: &Host) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        if is_cut_off(&members.leader)
            && let Some(reason) = ask_members(members).await
        {
            retire(host, reason).await;
            return;
        }
    }
}

/// Marks the data directory with the reason, and ends the node.
pub(super) async fn retire(host: &Host, reason: Retired) {
    let directory = host.directory.clone();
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
    host.health.fail(Failure::Retired(reason));
}

/// Whether this node has heard no leader for a while.
fn is_cut_off(leader: &LeaderTracker) -> bool {
    if leader.batcher.term().is_some() {
        return false;
    }
    let known = leader.raft.server_metrics().borrow_watched().current_leader;
    let heard = known.and_then(|id| leader.roster.last_heard(id));
    heard.is_none_or(|heard| heard.elapsed() > ASK_AFTER)
}

/// Asks all known members. Returns why this node is no longer a member, if the leader is certain.
async fn ask_members(members: &Members) -> Option<Retired> {
    let leader = &members.leader;
    let name = &members.config.advertise;
    let me = leader.roster.me();
    let query = || MembershipQuery {
        cluster: me.cluster.into(),
        node: me.node,
        incarnation: me.incarnation.into(),
        name: name.clone(),
    };
    let asking = leader.roster.others(&members.config.seeds).into_iter().map(|handle| async move {
        match handle.call(PeerRequest::MembershipQuery(query()), ANSWER_TIMEOUT).await {
            Ok(PeerResponse::MembershipReply(MembershipReply { gone: true, replaced })) => {
                Some(if replaced { Retired::Replaced } else { Retired::Removed })
            }
            _ => None,
        }
    });
    join_all(asking).await.into_iter().flatten().next()
}
