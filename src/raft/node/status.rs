//! The figures that a node reports: its state, its store, and its metrics.

use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use super::handle::Node;
use crate::model::{Answer, ClockOffset, Key, Level, NodeId, Principal, Query};
use crate::raft::membership::matched;
use crate::raft::read::Contact;
use crate::raft::status::{Figures, LeaderFigures, Status, StoreStatus};
use crate::raft::types::LogId;

impl Node {
    /// The role of this node in the cluster, and its position in the log.
    pub fn status(&self) -> Status {
        let metrics = self.group.raft.metrics().borrow_watched().clone();
        let index = |id: Option<LogId>| id.map_or(0, |id| id.index);
        let applied_index = self.group.replica.applied_index();
        let state = self.group.log.state();
        let heard = self.group.contact.sample();
        // A small lag is no proof of data: the store may be waiting for its first entry or for a snapshot.
        let has_data = self.group.replica.readable().is_some_and(|store| store.is_initialized());
        Status {
            node: NodeId(self.host.identity.node),
            cluster: self.host.identity.cluster,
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
            snapshot_index: self.group.committer.snapshot_index(),
            purged_index: state.purged.map_or(0, |id| id.index),
            level: self.group.replica.store.read().level(),
            max_level: self.group.leader.roster.max_level(),
            clock_offset_ms: self.group.time.offset_ms(),
            voters_clock_offset_ms: self.group.time.agreed_offset().map(ClockOffset::millis),
            ready: self.group.has_leader()
                && !self.group.leader.is_blocked()
                && has_data
                && self.level() >= Level::FLOOR
                // The entry that admits a node may be the last that it gets. Only then does it know its namesake.
                && self.group.leader.membership().get_node(&self.host.identity.node).is_some()
                && !self.awaits_replacement()
                && !self.group.is_behind(Duration::ZERO)
                && !self.group.replica.diverged.load(Ordering::Relaxed)
                && !self.host.is_ending(),
            is_out_of_disk: self.group.batcher.disks.is_out_of_disk(),
            wal: self.host.wal.stats(),
        }
    }

    /// The name of this member: its address for peers. Empty if it listens to none.
    pub(crate) fn name(&self) -> &str {
        &self.group.members.config.advertise
    }

    /// Whether this node waits to replace a lost voter of its name. If it counted as ready, a disruption budget would let
    /// a second voter stop.
    pub(crate) fn awaits_replacement(&self) -> bool {
        let membership = self.group.leader.membership();
        let own = self.group.leader.node;
        let is_namesake = |id| membership.get_node(&id).is_some_and(|voter| *voter.advertise == *self.name());
        membership.get_joint_config().iter().any(|voters| !voters.contains(&own))
            && membership.voter_ids().any(|id| id != own && is_namesake(id))
    }

    /// Whether the cluster has no other voter.
    pub(crate) fn is_sole_voter(&self) -> bool {
        self.group.leader.membership().voter_ids().count() == 1
    }

    /// The contact of this node with its leader.
    pub(crate) fn contact(&self) -> &Contact {
        &self.group.contact
    }

    /// The longest value that the store takes. Takes no lock: every write asks.
    pub fn max_value_bytes(&self) -> u64 {
        self.group.replica.max_value_bytes()
    }

    /// The level that this node has applied. Takes no lock.
    pub fn level(&self) -> Level {
        self.group.replica.level()
    }

    /// The length of a value in this node's copy, without a barrier. 0 if `principal` sees no such key.
    pub(crate) fn known_length(&self, principal: &Principal, key: &Key) -> u64 {
        let store = self.group.replica.store.read();
        match store.read_for(principal, store.now(), &Query::Describe(key.clone())) {
            Answer::Item(Some(item)) => item.size,
            _ => 0,
        }
    }

    /// The store's replicated figures.
    pub fn store_status(&self) -> StoreStatus {
        let store = self.group.replica.store.read();
        let settings = store.settings();
        let counters = store.counters();
        StoreStatus {
            is_initialized: store.is_initialized(),
            keys: store.len(),
            expiring: store.expiring(),
            bytes: store.bytes(),
            max_bytes: settings.max_bytes,
            max_keys: settings.max_keys,
            eviction: settings.eviction,
            max_value_bytes: settings.max_value_bytes,
            voters: settings.voters,
            revision: store.revision(),
            evictions: counters.evictions,
            expirations: counters.expirations,
        }
    }

    /// Counters and measurements for metrics, besides [`Node::status`] and [`Node::store_status`]. Asks the
    /// file system, so it may block.
    pub fn figures(&self) -> Figures {
        let host = &self.host;
        let group = &self.group;
        let voters = group.leader.membership().voter_ids().count();
        Figures {
            voters: voters as u64,
            of_leader: self.leader_figures(),
            elections: group.hard_state.votes_for(host.identity.node),
            leader_changes: group.hard_state.leader_changes(),
            pending: group.batcher.pending(),
            forwarded: group.forwarder.forwarded() + group.batch_forwarder.forwarded(),
            barrier_rounds: group.barrier.rounds_run(),
            mismatches: group.members.mismatches.load(Ordering::Relaxed),
            refused_messages: host.dispatcher.refused(),
            is_poisoned: host.wal.poisoned().is_some(),
            space: host.directory.space().ok(),
            snapshots_ms: group.snapshots.durations_ms(),
            last_backup: host.backup_slots.last_finished(),
            certificate_expires_at: host.tls.as_ref().map(|tls| tls.expires_at()),
        }
    }

    /// Figures that only a leader has; `None` if this node does not lead.
    fn leader_figures(&self) -> Option<LeaderFigures> {
        let group = &self.group;
        group.batcher.term()?;
        let membership = group.hard_state.membership()?;
        let metrics = group.raft.metrics().borrow_watched().clone();
        let last_index = metrics.last_log_index.unwrap_or(0);
        let own = self.host.identity.node;
        let lags = membership
            .nodes()
            .filter(|(id, _)| **id != own)
            .map(|(id, _)| (NodeId(*id), last_index.saturating_sub(matched(&metrics, *id).unwrap_or(0))));
        let reachable = membership.voter_ids().filter(|id| group.members.responds(*id)).count();
        Some(LeaderFigures { reachable_voters: reachable as u64, lags: lags.collect() })
    }
}
