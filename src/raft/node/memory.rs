//! The memory of this node: its limit, and the defragmentation of its store. Neither is replicated.

use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant};

use super::group::Group;
use super::handle::Node;
use crate::engine::store::Effects;
use crate::model::Transaction;
use crate::model::sizing::{Estimate, Load, MemoryUse, Sizing};
use crate::platform::allocator::without_thread_cache;
use crate::platform::clock::ticks;
use crate::raft::admission::MemoryLimit;

/// How often the node checks whether its store is fragmented.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The pause between two steps, in which reads and writes have the store.
const STEP_PAUSE: Duration = Duration::from_millis(1);

/// A new leader waits this long for the first report of a voter, which may be dead.
const FIRST_REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// The wait of a new leader for the memory of its voters. Only a leader gets their reports.
#[derive(Default)]
pub(super) struct FirstReports {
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
pub(super) struct Warnings {
    has_ceiling: bool,
    /// The member for which the leader rejects growth.
    short_member: Option<u64>,
}

/// The memory that this node has and uses.
#[derive(Clone, Copy)]
pub(crate) struct Memory<'a> {
    group: &'a Group,
}

impl Node {
    pub(crate) fn memory(&self) -> Memory<'_> {
        Memory { group: &self.group }
    }

    /// The limit of the store, where 0 is none. `None` while this node has no store.
    pub(crate) fn max_bytes(&self) -> Option<u64> {
        self.inspect(|store| store.is_initialized().then(|| store.settings().max_bytes)).flatten()
    }

    /// Waits until this node applies another entry.
    pub(crate) async fn next_entry(&self) {
        self.group.replica.reached(self.group.replica.applied_index() + 1).await;
    }
}

impl Memory<'_> {
    /// Takes the memory limits of the container from `sizing`.
    pub(crate) fn resize_container(self, sizing: &Sizing) {
        let Group { batcher, snapshots, sizer, .. } = self.group;
        sizer.resize_container(sizing.container_bytes);
        batcher.memory.resize(sizing);
        if sizing.container_bytes.is_none() {
            snapshots.observe_free_memory(u64::MAX);
        }
    }

    /// Whether the store exceeds the capacity of this node even without its normal keys.
    pub(crate) fn endangers_last_keys(self) -> bool {
        self.group.batcher.memory.endangers_last_keys()
    }

    /// Takes a sample of the memory of a process in a container, `elapsed` after the last one.
    pub(crate) fn observe_memory(self, used: MemoryUse, elapsed: Duration) {
        let Group { batcher, snapshots, sizer, replica, .. } = self.group;
        batcher.memory.observe(used, elapsed, snapshots.is_installing());
        // Slow writers have not helped, so the snapshot hangs. Giving it up frees the old values.
        if batcher.memory.is_critical()
            && replica.read().side_bytes() as u64 / 2 > snapshots.side_buffer_bytes()
        {
            let mut effects = Effects::new();
            replica.store.write().abandon_cut(&mut effects);
        }
        snapshots.observe_free_memory(
            sizer.sizing().container_bytes.unwrap_or(u64::MAX).saturating_sub(used.total_bytes()),
        );
    }

    pub(crate) fn sizing(self) -> Sizing {
        self.group.sizer.sizing()
    }

    /// The size at which the store is held below its limit, if it is.
    pub(crate) fn held_bytes(self) -> Option<u64> {
        self.group.batcher.memory.held_bytes()
    }

    /// The accounted bytes that this node has the memory for.
    pub(crate) fn free_bytes(self) -> u64 {
        self.group.batcher.memory.free_bytes()
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(self) -> u64 {
        self.group.batcher.memory.spare_bytes()
    }

    /// Whether this node has the memory to receive a long request of `bytes`. It may wait briefly for that.
    pub(crate) async fn has_memory_to_receive(self, bytes: usize) -> bool {
        self.group.batcher.memory.wait_for_spare(bytes, MemoryLimit::spare_bytes).await
    }

    /// The memory of writes on their way into the store, apart from that of this node's clients.
    pub(crate) fn transit_bytes(self) -> u64 {
        self.group.batcher.memory.transit_bytes()
    }

    /// Whether this node has the memory for a transaction. The leader checks a forwarded one again.
    pub(crate) fn has_memory_for(self, transaction: &Transaction) -> bool {
        self.group.batcher.has_memory_for(transaction)
    }

    /// The memory limit of the container, if it has one.
    pub(crate) fn container_bytes(self) -> Option<u64> {
        self.group.sizer.sizing().container_bytes
    }

    /// The state from which the sizes of this node follow.
    pub(crate) fn load(self) -> Load {
        self.group.load()
    }

    /// Whether further files would take a container past its limit.
    pub(crate) fn lacks_memory_for_files(self) -> bool {
        self.sizing().has_files_in_container()
            && self.group.batcher.memory.resident_bytes() >= self.sizing().throttle_bytes()
    }
}

impl Group {
    /// As leader: the estimates of the other voters, by id. A small read replica must not shrink the whole cache, and a
    /// silent voter is not short of memory.
    fn peer_estimates(&self) -> Option<Vec<(u64, Estimate)>> {
        self.batcher.term().filter(|_| self.replica.readings.is_cache())?;
        let membership = self.hard_state.membership()?;
        let estimate = |id| {
            let report = self.leader.roster.report(id).filter(|_| self.members.is_present(id))?;
            let bytes = report.capacity_bytes?;
            Some(Estimate { bytes, sole_bytes: report.sole_capacity_bytes.unwrap_or(bytes) })
        };
        let others = membership.voter_ids().filter(|id| *id != self.leader.node);
        Some(others.map(|id| (id, estimate(id).unwrap_or(Estimate::UNBOUNDED))).collect())
    }

    /// As leader: follows the least memory that another voter can spare for a write. Returns whether reports are awaited.
    pub(super) fn follow_spare_memory(&self, first_reports: &mut FirstReports) -> bool {
        let memory = &self.batcher.memory;
        let metrics = self.raft.server_metrics().borrow_watched().clone();
        if !metrics.state.is_leader() {
            memory.set_peer_spare_bytes(u64::MAX);
            return false;
        }
        let term = metrics.vote.leader_id.term;
        let voters = || metrics.membership_config.get_joint_config().iter().flatten().copied();
        let peers = || voters().filter(|id| *id != self.leader.node);
        let are_awaited = first_reports.are_awaited(term, || peers().all(|id| self.members.is_present(id)));
        let present = peers().filter(|id| self.members.is_present(*id));
        let least_bytes = present.filter_map(|id| self.leader.roster.report(id)?.spare_bytes).min();
        memory.set_peer_spare_bytes(least_bytes.unwrap_or(u64::MAX));
        if !are_awaited {
            memory.note_reports(term);
        }
        are_awaited
    }

    /// Follows the memory of the voters, and warns once of each shortage.
    pub(super) fn follow_voters(&self, warnings: &mut Warnings) {
        let memory = &self.batcher.memory;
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
        let voters = peers.into_iter().chain([(self.leader.node, memory.estimate())]);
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
    pub(super) async fn defragment(&self) {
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
