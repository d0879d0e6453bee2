//! Elects the successor of a leader whose process is gone, as soon as its lease has ended.
//!
//! openraft adds a random timeout to the lease, because a silent leader may only be slow. A port that accepts no
//! connection leaves no such doubt. The voters then stand in the order of their ids, so that they do not split the vote.
//!
//! This only moves a pre-vote forward. openraft neither begins nor grants one during a lease.

use std::sync::atomic::Ordering;

use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use crate::raft::peer::CallError;
use crate::raft::peer::message::{Notes, PeerRequest};
use crate::raft::read::{LeaderTracker, ReadBarrier};

/// One voter's turn is this part of the lease.
const TURNS_PER_LEASE: u32 = 16;

/// Watches the leader for as long as the node runs.
pub(super) async fn watch(barrier: &ReadBarrier) {
    let ReadBarrier { leader: tracker, replica, lease, .. } = barrier;
    let lease = *lease;
    loop {
        let Some(silence @ (leader, heard)) =
            last_heard(tracker).filter(|(_, heard)| heard.elapsed() < lease)
        else {
            sleep(lease / 2).await;
            continue;
        };
        sleep_until(heard + lease * 3 / 4).await;
        if last_heard(tracker) != Some(silence) {
            continue;
        }
        let is_gone = is_gone(tracker, leader, lease / 4).await;
        let before =
            tracker.membership().voter_ids().filter(|id| *id != leader && *id < tracker.node).count();
        // The first turn stays free: the last message may have reached the others later.
        sleep_until(heard + lease + lease / TURNS_PER_LEASE * (1 + before as u32)).await;
        let may_stand = is_gone && !replica.diverged.load(Ordering::SeqCst);
        if may_stand && last_heard(tracker) == Some(silence) {
            tracing::info!(leader, "the leader accepts no connections: this node stands for election");
            if tracker.raft.trigger().elect(true).await.is_err() {
                return;
            }
        }
    }
}

/// The leader that this node follows, and when its last message came.
fn last_heard(tracker: &LeaderTracker) -> Option<(u64, Instant)> {
    let leader = tracker.raft.server_metrics().borrow_watched().current_leader;
    let leader = leader.filter(|leader| *leader != tracker.node)?;
    Some((leader, tracker.roster.last_heard(leader)?))
}

async fn is_gone(tracker: &LeaderTracker, leader: u64, timeout: Duration) -> bool {
    let Some(handle) = tracker.roster.handle(leader) else { return false };
    let probe = handle.call(PeerRequest::Notes(Notes::default()), timeout).await;
    matches!(probe, Err(CallError::Unsent(_)))
}
