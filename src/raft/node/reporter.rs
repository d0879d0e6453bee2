//! [`Reporter`]: collects the status and the metrics of a node from its parts.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use super::peer_setup::PeerSetup;
use super::writes::Writes;
use crate::model::{ClockOffset, Level, NodeId};
use crate::raft::admission::DiskSpace;
use crate::raft::consensus::outbound::Roster;
use crate::raft::consensus::{Committer, Raft};
use crate::raft::health::Health;
use crate::raft::inbound::Dispatcher;
use crate::raft::log::{GroupLog, HardState};
use crate::raft::membership::{Members, matched};
use crate::raft::parts::Parts;
use crate::raft::peer::Tls;
use crate::raft::read::{Contact, LeaderTracker, ReadBarrier};
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::raft::status::{Figures, LeaderFigures, Status};
use crate::raft::tasks::{Backups, Readiness};
use crate::raft::time::ClusterTime;
use crate::raft::types::LogId;
use crate::raft::write::Batcher;
use crate::storage::directory::Directory;
use crate::storage::wal::{Identity, Wal};

pub(super) struct Reporter {
    identity: Identity,
    advertise: String,
    raft: Raft,
    committer: Committer,
    roster: Roster,
    hard_state: Arc<HardState>,
    log: GroupLog,
    wal: Wal,
    directory: Directory,
    replica: Arc<Replica>,
    snapshots: Snapshots,
    time: Arc<ClusterTime>,
    leader: Arc<LeaderTracker>,
    contact: Arc<Contact>,
    barrier: Arc<ReadBarrier>,
    batcher: Arc<Batcher>,
    disks: Arc<DiskSpace>,
    members: Arc<Members>,
    health: Arc<Health>,
    dispatcher: Arc<Dispatcher>,
    tls: Option<Arc<Tls>>,
    readiness: Arc<Readiness>,
    writes: Arc<Writes>,
    backups: Arc<Backups>,
}

impl Reporter {
    pub(super) fn new(
        parts: &Parts,
        peers: &PeerSetup,
        readiness: Arc<Readiness>,
        writes: Arc<Writes>,
        backups: Arc<Backups>,
    ) -> Reporter {
        Reporter {
            identity: parts.identity,
            advertise: parts.advertise.clone(),
            raft: parts.core.raft.clone(),
            committer: parts.committer.clone(),
            roster: parts.core.roster.clone(),
            hard_state: parts.core.hard_state.clone(),
            log: parts.core.log.clone(),
            wal: parts.wal.clone(),
            directory: parts.directory.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            time: parts.core.time.clone(),
            leader: parts.leader.clone(),
            contact: parts.contact.clone(),
            barrier: parts.barrier.clone(),
            batcher: parts.batcher.clone(),
            disks: parts.disks.clone(),
            members: parts.members.clone(),
            health: parts.health.clone(),
            dispatcher: peers.dispatcher.clone(),
            tls: peers.tls.clone(),
            readiness,
            writes,
            backups,
        }
    }

    pub(super) fn status(&self) -> Status {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index);
        let applied_index = self.replica.applied_index();
        let state = self.log.state();
        let heard = self.contact.sample();
        // A small lag is no proof of data: the store may be waiting for its first entry or for a snapshot.
        let has_data = self.replica.readable().is_some_and(|store| store.is_initialized());
        Status {
            node: NodeId(self.identity.node),
            cluster: self.identity.cluster,
            role: match metrics.state {
                // Without a quorum behind it a leader can decide nothing, so it reports itself as a
                // candidate.
                openraft::ServerState::Leader if heard.is_none() => "candidate",
                openraft::ServerState::Leader => "leader",
                openraft::ServerState::Follower => "follower",
                openraft::ServerState::Candidate => "candidate",
                _ => "learner",
            },
            term: metrics.current_term,
            leader: heard.map(NodeId),
            last_log_index: state.last.map_or(0, |id| id.index),
            commit_index: index(metrics.local_committed).max(applied_index),
            applied_index,
            snapshot_index: self.committer.snapshot_index(),
            purged_index: state.purged.map_or(0, |id| id.index),
            level: self.replica.store.read().level(),
            max_level: self.roster.max_level(),
            clock_offset_ms: self.time.offset_ms(),
            voters_clock_offset_ms: self.time.agreed_offset().map(ClockOffset::millis),
            ready: self.readiness.has_leader()
                && !self.leader.is_blocked()
                && has_data
                && self.replica.level() >= Level::FLOOR
                // The entry that admits a node may be the last that it gets. Only then does it know its namesake.
                && self.leader.membership().get_node(&self.identity.node).is_some()
                && !self.awaits_replacement()
                && !self.readiness.is_behind(Duration::ZERO)
                && !self.replica.diverged.load(Ordering::Relaxed)
                && !self.health.is_ending(),
            is_out_of_disk: self.disks.is_out_of_disk(),
            wal: self.wal.stats(),
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.advertise
    }

    pub(super) fn awaits_replacement(&self) -> bool {
        let membership = self.leader.membership();
        let own = self.identity.node;
        let is_namesake = |id| membership.get_node(&id).is_some_and(|voter| *voter.advertise == *self.name());
        membership.get_joint_config().iter().any(|voters| !voters.contains(&own))
            && membership.voter_ids().any(|id| id != own && is_namesake(id))
    }

    pub(super) fn figures(&self) -> Figures {
        let voters = self.leader.membership().voter_ids().count();
        Figures {
            voters: voters as u64,
            of_leader: self.leader_figures(),
            elections: self.hard_state.votes_for(self.identity.node),
            leader_changes: self.hard_state.leader_changes(),
            pending: self.batcher.pending(),
            forwarded: self.writes.forwarded(),
            barrier_rounds: self.barrier.rounds_run(),
            mismatches: self.members.mismatches(),
            refused_messages: self.dispatcher.refused(),
            is_poisoned: self.wal.poisoned().is_some(),
            space: self.directory.space().ok(),
            snapshots_ms: self.snapshots.durations_ms(),
            last_backup: self.backups.last_finished(),
            certificate_expires_at: self.tls.as_ref().map(|tls| tls.expires_at()),
        }
    }

    /// Figures that only a leader has; `None` if this node does not lead.
    fn leader_figures(&self) -> Option<LeaderFigures> {
        self.batcher.term()?;
        let membership = self.hard_state.membership()?;
        let metrics = self.raft.metrics().borrow_watched().clone();
        let last_index = metrics.last_log_index.unwrap_or(0);
        let own = self.identity.node;
        let lags = membership
            .nodes()
            .filter(|(id, _)| **id != own)
            .map(|(id, _)| (NodeId(*id), last_index.saturating_sub(matched(&metrics, *id).unwrap_or(0))));
        let reachable = membership.voter_ids().filter(|id| self.members.presence(*id).responds()).count();
        Some(LeaderFigures { reachable_voters: reachable as u64, lags: lags.collect() })
    }
}
