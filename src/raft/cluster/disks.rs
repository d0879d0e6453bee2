//! The state of the members' disks, as far as the leader has to act on it.
//!
//! **Full disks.** The leader refuses writes that no quorum could store.
//!
//! **A slow disk of the leader** costs no vote and no term: heartbeats do not wait for it, and writes go on
//! with the disks of the others. But the leader applies an entry only once its own disk has it, so answers
//! come late. After a long time it transfers leadership to a voter whose disk is known to be fast. The bounds
//! for slow and fast are apart, so that two similar disks do not take turns. If all disks are slow, nothing
//! changes. The time counts anew in each term, so leadership moves for this reason at most once in that time.

use std::collections::BTreeSet;

use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;

use super::membership::{Members, PRESENCE_TIMEOUT};
use super::sync_latency::FAST_US;
use crate::raft::log::{HardState, is_quorum};
use crate::raft::outbound::Roster;

/// The voters with full disks, if the others that have answered lately are too few for a quorum. `None` also
/// if too few voters answer at all: that is another trouble.
pub(crate) fn full_disks(
    hard_state: &HardState,
    roster: &Roster,
    (own, own_is_full): (u64, bool),
) -> Option<BTreeSet<u64>> {
    let membership = hard_state.membership()?;
    let voters: Vec<u64> = membership.voter_ids().collect();
    let state =
        |id: u64| if id == own { Some(own_is_full) } else { roster.has_full_disk(id, PRESENCE_TIMEOUT) };
    let voters_whose = |state_is: fn(bool) -> bool| -> BTreeSet<u64> {
        voters.iter().copied().filter(|id| state(*id).is_some_and(state_is)).collect()
    };
    let answering = voters_whose(|_| true);
    let with_space = voters_whose(|is_full| !is_full);
    let is_blocked = is_quorum(&membership, &answering) && !is_quorum(&membership, &with_space);
    is_blocked.then(|| voters_whose(|is_full| is_full))
}

impl Members {
    /// Transfers leadership if this node's disk has been slow for long and another voter has a fast one.
    pub(crate) async fn transfer_from_slow_disk(&self) {
        let Some(after) = self.config.hand_over_after.filter(|after| self.sync_latency.is_slow_for(*after))
        else {
            return;
        };
        let Some(to) = self.fast_voter().await else { return };
        let p99_ms = self.sync_latency.p99_us().map(|us| us / 1_000);
        tracing::warn!(
            p99_ms,
            after_s = after.as_secs(),
            to,
            "the disk of this leader stays slow: it transfers leadership"
        );
        if let Err(error) = self.transfer_leader(Some(to), Instant::now()).await {
            tracing::info!(%error, "no voter took over leadership from the leader with a slow disk");
        }
        // If the transfer failed, the next attempt follows after the same time.
        self.sync_latency.restart_slow_time();
    }

    /// The voter with the fastest disk, if that disk is known to be fast and the voter could lead at once.
    async fn fast_voter(&self) -> Option<u64> {
        let effective = self.effective().await.ok()?;
        let metrics = self.raft.metrics().borrow_watched().clone();
        // Reports come with heartbeats. A member of an older version misses those on a slow disk, and stays present.
        let reporting = self.leader.roster.followers(metrics.current_term, PRESENCE_TIMEOUT);
        let speed = |node: u64| {
            let report = self.leader.roster.report(node).filter(|_| reporting.contains(&node))?;
            let p99_us = report.fsync_p99_us.filter(|us| *us <= FAST_US)?;
            let stays = !report.asks_to_stop && !report.may_stop && self.has_caught_up(&metrics, node);
            stays.then_some((p99_us, node))
        };
        let others = effective.voter_ids().filter(|node| *node != self.leader.node);
        others.filter_map(speed).min().map(|(_, node)| node)
    }
}
