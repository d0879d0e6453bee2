//! The memory of this node: its limit, and the defragmentation of its store. Neither is replicated.

use std::sync::Arc;
use std::time::Duration;

use super::group::Group;
use super::handle::Node;
use crate::clock::ticks;
use crate::model::Transaction;
use crate::raft::apply::MemoryLimit;

/// How often the node checks whether its store is fragmented.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The pause between two steps, in which reads and writes have the store.
const STEP_PAUSE: Duration = Duration::from_millis(1);

impl Node {
    /// Reports the resident memory of the process, and its limit. Only the first limit counts.
    pub(crate) fn observe_memory(&self, resident_bytes: u64, limit_bytes: u64) {
        let new = || MemoryLimit::new(Arc::clone(&self.group.replica), limit_bytes);
        self.group.batcher.memory.get_or_init(new).observe(resident_bytes);
        self.group.snapshots.observe_free_memory(limit_bytes.saturating_sub(resident_bytes));
    }

    /// The accounted bytes that this node has the memory for.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.group.batcher.free_bytes()
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.group.batcher.spare_bytes()
    }

    /// Whether this node has the memory for a transaction. The leader checks a forwarded one again.
    pub(crate) fn has_memory_for(&self, transaction: &Transaction) -> bool {
        self.group.batcher.has_memory_for(transaction)
    }
}

impl Group {
    /// Defragments the store whenever that is due. Never returns.
    pub(super) async fn defragment(&self) {
        let mut ticks = ticks(CHECK_INTERVAL);
        loop {
            ticks.tick().await;
            while self.replica.read().is_fragmented() {
                self.replica.store.write().defragment();
                tokio::time::sleep(STEP_PAUSE).await;
            }
        }
    }
}
