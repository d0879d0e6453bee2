//! Measures the memory of a process in a container, for the node and for the budget of its clients.

use std::path::PathBuf;
use std::sync::Arc;

use tokio::time::{Duration, Instant, sleep, timeout};

use crate::allocator;
use crate::config::{anonymous_bytes, memory_stat_file, tmpfs_bytes};
use crate::disk::Real;
use crate::raft::Node;
use crate::service::Gate;
use crate::sizing::{MemoryUse, Sizing};

/// How often resident memory is measured while entries arrive, and otherwise.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct MemorySampler {
    gate: Arc<Gate>,
    node: Node,
    sizing: Sizing,
    /// The statistics of the control group, if the files count as memory.
    stat_file: Option<PathBuf>,
}

impl MemorySampler {
    /// Applies the limit at once. `None` if there is none.
    pub(super) fn start(gate: &Arc<Gate>, node: &Node, sizing: Sizing) -> Option<MemorySampler> {
        sizing.container_bytes?;
        gate.memory().fit(sizing.client_bytes());
        gate.login_memory().fit(sizing.client_bytes());
        let stat_file = memory_stat_file(&Real).filter(|_| sizing.is_on_tmpfs);
        let sampler = MemorySampler { gate: Arc::clone(gate), node: node.clone(), sizing, stat_file };
        sampler.sample(Duration::ZERO);
        Some(sampler)
    }

    pub(super) async fn run(self, stopped: impl Future<Output = ()>) {
        let mut stopped = std::pin::pin!(stopped);
        loop {
            let start = Instant::now();
            tokio::select! {
                () = &mut stopped => return,
                entry = timeout(IDLE_INTERVAL, self.node.next_entry()) => if entry.is_ok() { sleep(BUSY_INTERVAL).await },
            }
            self.sample(start.elapsed());
        }
    }

    fn sample(&self, elapsed: Duration) {
        let file_bytes = self.stat_file.as_ref().map_or(0, |file| tmpfs_bytes(&Real, file));
        let mut resident_bytes = anonymous_bytes(&Real) + file_bytes;
        if resident_bytes >= self.sizing.target_bytes() {
            allocator::purge();
            resident_bytes = anonymous_bytes(&Real) + file_bytes;
        }
        self.node
            .observe_memory(MemoryUse { resident_bytes, client_bytes: self.gate.client_bytes() }, elapsed);
        self.gate.memory().set_pressure(resident_bytes >= self.sizing.pressure_bytes());
    }
}
