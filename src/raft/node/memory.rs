//! The memory of this node: its limit, and the defragmentation of its store. Neither is replicated.

use std::time::Duration;

use super::group::Group;
use super::handle::Node;
use crate::allocator::without_thread_cache;
use crate::clock::ticks;
use crate::model::Transaction;
use crate::sizing::{MemoryUse, Sizing};
use crate::store::Effects;

/// How often the node checks whether its store is fragmented.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The pause between two steps, in which reads and writes have the store.
const STEP_PAUSE: Duration = Duration::from_millis(1);

impl Node {
    /// Takes a sample of the memory of a process in a container, `elapsed` after the last one.
    pub(crate) fn observe_memory(&self, used: MemoryUse, elapsed: Duration) {
        let Group { batcher, snapshots, sizer, replica, .. } = &*self.group;
        batcher.memory.observe(used, elapsed, snapshots.is_installing());
        // Slow writers have not helped, so the snapshot hangs. Giving it up frees the old values.
        if batcher.memory.is_critical()
            && replica.read().side_bytes() as u64 / 2 > snapshots.side_buffer_bytes()
        {
            let mut effects = Effects::new();
            replica.store.write().abandon_cut(&mut effects);
        }
        snapshots.observe_free_memory(
            sizer.sizing().container_bytes.unwrap_or(u64::MAX).saturating_sub(used.resident_bytes),
        );
    }

    pub(crate) fn sizing(&self) -> Sizing {
        self.group.sizer.sizing()
    }

    /// Whether the store evicts when its container is full.
    pub(crate) fn is_cache(&self) -> bool {
        self.group.replica.readings.is_cache()
    }

    /// The size at which the store is held below its limit, if it is.
    pub(crate) fn held_bytes(&self) -> Option<u64> {
        self.group.batcher.memory.held_bytes()
    }

    /// Waits until this node applies another entry.
    pub(crate) async fn next_entry(&self) {
        self.group.replica.reached(self.group.replica.applied_index() + 1).await;
    }

    /// The accounted bytes that this node has the memory for.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.group.batcher.memory.free_bytes()
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.group.batcher.memory.spare_bytes()
    }

    /// Whether this node has the memory for a transaction. The leader checks a forwarded one again.
    pub(crate) fn has_memory_for(&self, transaction: &Transaction) -> bool {
        self.group.batcher.has_memory_for(transaction)
    }
}

impl Group {
    /// As leader: the lowest capacity of the other voters. A small read replica must not shrink the whole cache.
    pub(super) fn peer_capacity(&self) -> Option<u64> {
        self.batcher.term().filter(|_| self.replica.readings.is_cache())?;
        let membership = self.hard_state.membership()?;
        let present = membership.voter_ids().filter(|id| self.members.is_present(*id));
        present.filter_map(|id| self.leader.roster.report(id)?.capacity_bytes).min()
    }

    /// Returns whether there was a reason to warn.
    pub(super) fn warn_of_ceiling(&self) -> bool {
        let memory = &self.batcher.memory;
        let Some(held_bytes) =
            memory.held_bytes().filter(|_| memory.effective_limit() <= Some(self.replica.readings.bytes()))
        else {
            return false;
        };
        tracing::warn!(
            held_bytes,
            max_bytes = self.replica.readings.max_bytes(),
            "the store is held below its limit, and evicts earlier: raise the memory limit of the container or the size of its tmpfs, or lower the limit of the store"
        );
        true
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
