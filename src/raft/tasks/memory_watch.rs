//! [`MemoryWatch`]: follows the memory of this node and of the voters, sizes the buffers, and defragments the store.
//!
//! Nothing of this is replicated.

use std::sync::Arc;

use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::SECOND;
use super::compactor::Compactor;
use crate::engine::store::Effects;
use crate::model::Transaction;
use crate::model::sizing::{Estimate, Load, MemoryUse, Sizing};
use crate::platform::allocator::without_thread_cache;
use crate::platform::clock::ticks;
use crate::raft::admission::{MemoryLimit, Sizer};
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::Roster;
use crate::raft::listing::Listings;
use crate::raft::log::HardState;
use crate::raft::membership::Members;
use crate::raft::parts::Parts;
use crate::raft::read::LeaderTracker;
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::raft::write::Batcher;
use crate::storage::wal::Wal;

/// How often the sizes follow the load while entries arrive. A small store takes its size in writes within a few of these.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);

/// How often the node checks whether its store is fragmented.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The pause between two steps, in which reads and writes have the store.
const STEP_PAUSE: Duration = Duration::from_millis(1);

/// A new leader waits this long for the first report of a voter, which may be dead.
const FIRST_REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// The memory that this node has and uses.
pub(crate) struct MemoryWatch {
    node: u64,
    raft: Raft,
    roster: Roster,
    hard_state: Arc<HardState>,
    wal: Wal,
    replica: Arc<Replica>,
    snapshots: Snapshots,
    leader: Arc<LeaderTracker>,
    batcher: Arc<Batcher>,
    memory: Arc<MemoryLimit>,
    sizer: Arc<Sizer>,
    members: Arc<Members>,
    compactor: Arc<Compactor>,
    listings: Arc<Listings>,
}

impl MemoryWatch {
    pub(crate) fn new(parts: &Parts, compactor: Arc<Compactor>, listings: Arc<Listings>) -> MemoryWatch {
        MemoryWatch {
            node: parts.core.node,
            raft: parts.core.raft.clone(),
            roster: parts.core.roster.clone(),
            hard_state: parts.core.hard_state.clone(),
            wal: parts.wal.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            leader: parts.leader.clone(),
            batcher: parts.batcher.clone(),
            memory: parts.memory.clone(),
            sizer: parts.sizer.clone(),
            members: parts.members.clone(),
            compactor,
            listings,
        }
    }

    /// Takes the memory limits of the container from `sizing`.
    pub(crate) fn resize_container(&self, sizing: &Sizing) {
        self.sizer.resize_container(sizing.container_bytes);
        self.memory.resize(sizing);
        if sizing.container_bytes.is_none() {
            self.snapshots.observe_free_memory(u64::MAX);
        }
    }

    /// Whether the store exceeds the capacity of this node even without its normal keys.
    pub(crate) fn endangers_last_keys(&self) -> bool {
        self.memory.endangers_last_keys()
    }

    /// Takes a sample of the memory of a process in a container, `elapsed` after the last one.
    pub(crate) fn observe_memory(&self, used: MemoryUse, elapsed: Duration) {
        self.memory.observe(used, elapsed, self.snapshots.is_installing());
        // Slow writers have not helped, so the snapshot hangs. Giving it up frees the old values.
        if self.memory.is_critical()
            && self.replica.read().side_bytes() as u64 / 2 > self.snapshots.side_buffer_bytes()
        {
            let mut effects = Effects::new();
            self.replica.store.write().abandon_cut(&mut effects);
        }
        self.snapshots.observe_free_memory(
            self.sizer.sizing().container_bytes.unwrap_or(u64::MAX).saturating_sub(used.total_bytes()),
        );
    }

    pub(crate) fn sizing(&self) -> Sizing {
        self.sizer.sizing()
    }

    /// The size at which the store is held below its limit, if it is.
    pub(crate) fn held_bytes(&self) -> Option<u64> {
        self.memory.held_bytes()
    }

    /// The accounted bytes that this node has the memory for.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.memory.free_bytes()
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.memory.spare_bytes()
    }

    /// Whether this node has the memory to receive a long request of `bytes`. It may wait briefly for that.
    pub(crate) async fn has_memory_to_receive(&self, bytes: usize) -> bool {
        self.memory.wait_for_spare(bytes, MemoryLimit::spare_bytes).await
    }

    /// The memory of writes on their way into the store, apart from that of this node's clients.
    pub(crate) fn transit_bytes(&self) -> u64 {
        self.memory.transit_bytes()
    }

    /// Whether this node has the memory for a transaction. The leader checks a forwarded one again.
    pub(crate) fn has_memory_for(&self, transaction: &Transaction) -> bool {
        self.batcher.has_memory_for(transaction)
    }

    /// The memory limit of the container, if it has one.
    pub(crate) fn container_bytes(&self) -> Option<u64> {
        self.sizer.sizing().container_bytes
    }

    /// The state from which the sizes of this node follow.
    pub(crate) fn load(&self) -> Load {
        self.sizer.load()
    }

    /// Whether further files would take a container past its limit.
    pub(crate) fn lacks_memory_for_files(&self) -> bool {
        self.sizing().has_files_in_container()
            && self.memory.resident_bytes() >= self.sizing().throttle_bytes()
    }

    /// Keeps the sizes up to date. Never returns.
    pub(crate) async fn follow_load(self: Arc<Self>) {
        self.sizer.note_replayed_peak();
        let mut warnings = Warnings::default();
        let mut first_reports = FirstReports::default();
        loop {
            let index = self.replica.applied_index();
            let load = self.sizer.load();
            let sizing = self.sizer.sizing();
            let disk = sizing.disk_sizes(&load);
            let memory = sizing.memory_sizes(&load);
            self.wal.resize(disk.segment_bytes, memory.cache_bytes);
            self.replica.feed.resize(memory.feed_bytes, memory.unread_feed_bytes);
            self.listings.drop_idle_indexes();
            self.snapshots.resize_side_buffer(memory.side_buffer_bytes);
            self.compactor.bound_log(&disk, load.log_bytes);
            self.follow_voters(&mut warnings);
            let awaits_reports = self.follow_spare_memory(&mut first_reports);
            sleep(BUSY_INTERVAL).await;
            if !awaits_reports {
                _ = timeout(SECOND, self.replica.reached(index + 1)).await;
            }
        }
    }

    /// As leader: the estimates of the other voters, by id. A small read replica must not shrink the whole cache, and a
    /// silent voter is not short of memory.
    fn peer_estimates(&self) -> Option<Vec<(u64, Estimate)>> {
        self.batcher.term().filter(|_| self.replica.readings.is_cache())?;
        let membership = self.hard_state.membership()?;
        let estimate = |id| {
            let report = self.roster.report(id).filter(|_| self.members.presence(id).is_present())?;
            let bytes = report.capacity_bytes?;
            Some(Estimate { bytes, sole_bytes: report.sole_capacity_bytes.unwrap_or(bytes) })
        };
        let others = membership.voter_ids().filter(|id| *id != self.node);
        Some(others.map(|id| (id, estimate(id).unwrap_or(Estimate::UNBOUNDED))).collect())
    }

    /// As leader: follows the least memory that another voter can spare for a write. Returns whether reports are awaited.
    fn follow_spare_memory(&self, first_reports: &mut FirstReports) -> bool {
        let memory = &self.memory;
        let metrics = self.raft.server_metrics().borrow_watched().clone();
        if !metrics.state.is_leader() {
            memory.set_peer_spare_bytes(u64::MAX);
            return false;
        }
        let term = metrics.vote.leader_id.term;
        let voters = || metrics.membership_config.get_joint_config().iter().flatten().copied();
        let peers = || voters().filter(|id| *id != self.node);
        let are_awaited =
            first_reports.are_awaited(term, || peers().all(|id| self.members.presence(id).is_present()));
        let present = peers().filter(|id| self.members.presence(*id).is_present());
        let least_bytes = present.filter_map(|id| self.roster.report(id)?.spare_bytes).min();
        memory.set_peer_spare_bytes(least_bytes.unwrap_or(u64::MAX));
        if !are_awaited {
            memory.note_reports(term);
        }
        are_awaited
    }

    /// Follows the memory of the voters, and warns once of each shortage.
    fn follow_voters(&self, warnings: &mut Warnings) {
        let memory = &self.memory;
        let peers = self.peer_estimates();
        memory.set_peers(peers.as_ref().map(|peers| peers.iter().map(|(_, estimate)| *estimate).collect()));
        let (Some(held_bytes), Some(limits)) = (memory.held_bytes(), memory.effective_limits()) else {
            warnings.short_member = None;
            return;
        };
        if self.replica.readings.bytes() >= limits.normal_bytes
            && !std::mem::replace(&mut warnings.has_ceiling, true)
        {
            tracing::warn!(
                held_bytes,
                max_bytes = self.replica.readings.max_bytes(),
                "the store is held below its limit, and evicts earlier: raise the memory limit of the container or the size of its tmpfs, or lower the limit of the store"
            );
        }
        let Some(peers) = peers.filter(|_| !limits.lets_last_keys_go() && warnings.short_member.is_none())
        else {
            return;
        };
        let voters = peers.into_iter().chain([(self.node, memory.estimate())]);
        warnings.short_member = voters.min_by_key(|(_, estimate)| estimate.bytes).map(|(id, _)| id);
        let membership = self.leader.membership();
        tracing::warn!(
            member = warnings.short_member,
            address = warnings.short_member.and_then(|id| Some(&*membership.get_node(&id)?.advertise)),
            held_bytes,
            "a member is short of memory: the store evicts only normal keys for it, and then rejects writes that add data"
        );
    }

    /// Defragments the store whenever that is due. Never returns.
    pub(crate) async fn defragment(self: Arc<Self>) {
        let mut ticks = ticks(CHECK_INTERVAL);
        loop {
            ticks.tick().await;
            while self.replica.read().is_fragmented() {
                without_thread_cache(|| self.replica.store.write().defragment());
                tokio::time::sleep(STEP_PAUSE).await;
            }
        }
    }
}

/// The wait of a new leader for the memory of its voters. Only a leader gets their reports.
#[derive(Default)]
struct FirstReports {
    term: u64,
    /// `None` once the wait has ended.
    deadline: Option<Instant>,
}

impl FirstReports {
    /// Whether the leader of `term` still waits.
    fn are_awaited(&mut self, term: u64, have_all_come: impl FnOnce() -> bool) -> bool {
        if self.term != term {
            *self = FirstReports { term, deadline: Some(Instant::now() + FIRST_REPORT_TIMEOUT) };
        }
        self.deadline.take_if(|deadline| *deadline <= Instant::now() || have_all_come());
        self.deadline.is_some()
    }
}

/// The shortages that the log has named.
#[derive(Default)]
struct Warnings {
    has_ceiling: bool,
    /// The member for which the leader rejects growth.
    short_member: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each new leader waits for the reports of its voters, but not for ever, and only once.
    #[tokio::test(start_paused = true)]
    async fn a_new_leader_waits_for_the_memory_of_its_voters() {
        let mut reports = FirstReports::default();
        assert_eq!(
            [false, true, false].map(|have_come| reports.are_awaited(1, || have_come)),
            [true, false, false]
        );
        assert!(reports.are_awaited(3, || false));
        tokio::time::advance(FIRST_REPORT_TIMEOUT).await;
        assert!(!reports.are_awaited(3, || false));
    }
}
