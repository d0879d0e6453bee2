//! The state of the members' disks, as far as the leader has to act on it.
//!
//! **Full disks.** The leader refuses writes that no quorum could store, and holds them back while the quorum frees space.
//!
//! **A slow disk of the leader** costs no vote and no term: heartbeats do not wait for it, and writes go on
//! with the disks of the others. But the leader applies an entry only once its own disk has it, so answers
//! come late. After a long time it transfers leadership to a voter whose disk is known to be fast. The bounds
//! for slow and fast are apart, so that two similar disks do not take turns. If all disks are slow, nothing
//! changes. The time counts anew in each term, so leadership moves for this reason at most once in that time.
//!
//! **A hung disk of the leader** stops all writes, so that leader hands over as soon as the others have committed without it.
//! If no majority can store a vote, it stays, and the followers go on serving reads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use openraft::Membership;
use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;

use super::members::Members;
use super::presence::PRESENCE_TIMEOUT;
use super::sync_latency::FAST_US;
use crate::model::member::Member;
use crate::raft::admission::QuorumDisks;
use crate::raft::consensus::outbound::Roster;
use crate::raft::log::{HardState, is_quorum};

/// The disks of the voters that have answered this leader lately.
pub(crate) struct VoterDisks {
    membership: Arc<Membership<u64, Member>>,
    own: u64,
    others: BTreeMap<u64, VoterDisk>,
}

struct VoterDisk {
    /// It can free no more space.
    is_full: bool,
    /// As in its report.
    room_bytes: Option<u64>,
    applied: u64,
}

impl VoterDisks {
    /// `None` before the first membership.
    pub(crate) fn of(hard_state: &HardState, roster: &Roster) -> Option<VoterDisks> {
        let membership = hard_state.membership()?;
        let own = roster.me().node;
        let disk = |id| {
            let is_full = roster.has_full_disk(id, PRESENCE_TIMEOUT)?;
            let report = roster.report(id).unwrap_or_default();
            let room_bytes = report.log_room_bytes.or((!is_full).then_some(u64::MAX));
            Some((id, VoterDisk { is_full, room_bytes, applied: report.applied }))
        };
        let others = membership.voter_ids().filter(|id| *id != own).filter_map(disk).collect();
        Some(VoterDisks { membership, own, others })
    }

    /// The state of the other members that this leader needs. If too few of them answer, that is another trouble.
    pub(crate) fn state(&self) -> QuorumDisks {
        if !self.has_quorum(|_| true)
            || self.has_quorum(|disk| !disk.is_full && disk.room_bytes == Some(u64::MAX))
        {
            QuorumDisks::Open
        } else if self.has_quorum(|disk| !disk.is_full) {
            QuorumDisks::MakeRoom
        } else {
            QuorumDisks::Full
        }
    }

    /// The space of the best quorum among the members that have applied the log up to `last_index`.
    pub(crate) fn room_bytes(&self, last_index: u64) -> Option<u64> {
        let has_quorum = |bytes: &u64| {
            self.has_quorum(|disk| disk.applied >= last_index && disk.room_bytes >= Some(*bytes))
        };
        self.others.values().filter_map(|disk| disk.room_bytes).chain([u64::MAX]).filter(has_quorum).max()
    }

    pub(crate) fn full_members(&self) -> BTreeSet<u64> {
        self.others_whose(|disk| disk.is_full)
    }

    /// Whether the other voters can elect a leader without this one.
    pub(crate) fn can_elect(&self) -> bool {
        is_quorum(&self.membership, &self.others_whose(|_| true))
    }

    /// Whether this node and the others with such a disk are a quorum.
    fn has_quorum(&self, is_counted: impl Fn(&VoterDisk) -> bool) -> bool {
        let mut voters = self.others_whose(is_counted);
        voters.insert(self.own);
        is_quorum(&self.membership, &voters)
    }

    fn others_whose(&self, is_counted: impl Fn(&VoterDisk) -> bool) -> BTreeSet<u64> {
        self.others.iter().filter(|(_, disk)| is_counted(disk)).map(|(id, _)| *id).collect()
    }
}

impl Members {
    /// Transfers leadership if this node's disk hangs while those of a quorum work.
    pub(crate) async fn transfer_from_hung_disk(&self) {
        if self.config.hand_over_after.is_some()
            && self.local.sync_latency().is_outrun(self.hard_state.committed())
            && self.pick_successor(None, &self.working_voters()).is_some()
        {
            tracing::warn!("the disk of this leader hangs: it transfers leadership");
            if let Err(error) = self.transfer_leader(None, Instant::now()).await {
                tracing::info!(%error, "no voter has confirmed that it leads in place of this one");
            }
        }
    }

    /// Transfers leadership if this node's disk has been slow for long and another voter has a fast one.
    pub(crate) async fn transfer_from_slow_disk(&self) {
        let Some(after) =
            self.config.hand_over_after.filter(|after| self.local.sync_latency().is_slow_for(*after))
        else {
            return;
        };
        let Some(to) = self.fast_voter().await else { return };
        let p99_ms = self.local.sync_latency().p99_us().map(|us| us / 1_000);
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
        self.local.sync_latency().restart_slow_time();
    }

    /// The voter with the fastest disk, if that disk is known to be fast and the voter could lead at once.
    async fn fast_voter(&self) -> Option<u64> {
        let effective = self.effective().await.ok()?;
        let metrics = self.raft.metrics().borrow_watched().clone();
        // Reports come with heartbeats. A member that misses those may still be present.
        let reporting = self.roster.followers(metrics.current_term, PRESENCE_TIMEOUT);
        let speed = |node: u64| {
            let report = self.roster.report(node).filter(|_| reporting.contains(&node))?;
            let p99_us = report.fsync_p99_us.filter(|us| *us <= FAST_US)?;
            let stays = !report.asks_to_stop && !report.may_stop && self.has_caught_up(&metrics, node);
            stays.then_some((p99_us, node))
        };
        let others = effective.voter_ids().filter(|node| *node != self.node);
        others.filter_map(speed).min().map(|(_, node)| node)
    }

    /// Transfers leadership to a voter with space. Returns whether there was one.
    pub(crate) async fn transfer_from_full_disk(&self) -> bool {
        let voter = self.voter_with_space().filter(|_| self.batcher.term().is_some());
        let Some(to) = voter else { return false };
        tracing::warn!(to, "the disk of this leader is full: it transfers leadership");
        if let Err(error) = self.transfer_leader(Some(to), Instant::now()).await {
            tracing::info!(%error, "no voter took over leadership from the leader with a full disk");
        }
        true
    }

    fn voter_with_space(&self) -> Option<u64> {
        let membership = self.hard_state.membership()?;
        membership.voter_ids().filter(|id| *id != self.node && self.presence(*id).is_present()).find(|id| {
            let report = self.roster.report(*id);
            report.is_some_and(|report| !report.out_of_disk && !report.asks_to_stop && !report.may_stop)
        })
    }
}
