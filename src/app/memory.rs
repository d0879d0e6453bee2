//! Keeps the process within the memory limit of its control group, and returns free memory to the system.

use std::hint::black_box;
use std::time::Duration;

use tokio::runtime::Handle;

use crate::clock::ticks;
use crate::config::{anonymous_bytes, memory_limit_bytes};
use crate::disk::Real;
use crate::raft::Node;
use crate::service::Gate;

/// How often resident memory is measured.
const INTERVAL: Duration = Duration::from_millis(100);

/// Intervals between two collections.
const COLLECT_EVERY: u64 = 20;

/// mimalloc collects the heap of a thread after this many allocations of more than 1 KiB (`generic_collect`).
const COLLECT_ALLOCATIONS: usize = 10_000;

/// Applies the limit at once. The returned task follows the resident memory until `stopped`.
pub(super) fn watch<F: Future<Output = ()>>(
    gate: &Gate,
    node: Node,
    raft: Handle,
    stopped: F,
) -> impl Future<Output = ()> + use<F> {
    let limit = memory_limit_bytes(&Real);
    let budget = gate.memory().clone();
    if let Some(limit) = limit {
        budget.fit(limit);
    }
    let observe = move || {
        if let Some(limit) = limit {
            let resident = anonymous_bytes(&Real);
            node.observe_memory(resident, limit);
            budget.observe(resident, limit);
        }
    };
    observe();
    async move {
        let mut stopped = std::pin::pin!(stopped);
        let mut ticks = ticks(INTERVAL);
        for tick in 1_u64.. {
            tokio::select! {
                () = &mut stopped => return,
                _ = ticks.tick() => {}
            }
            observe();
            if tick.is_multiple_of(COLLECT_EVERY) {
                collect_on(&raft);
                collect_on(&Handle::current());
            }
        }
    }
}

/// Collects on threads of a runtime. The runtime picks them, so it takes several calls to reach all.
fn collect_on(runtime: &Handle) {
    runtime.spawn_blocking(collect);
    for _ in 0..runtime.metrics().num_workers() {
        runtime.spawn(async { collect() });
    }
}

/// Makes mimalloc return the free pages of this thread to the system. It does so only while the thread allocates, and
/// its crate has no safe call for it.
fn collect() {
    for _ in 0..COLLECT_ALLOCATIONS {
        drop(black_box(Vec::<u8>::with_capacity(2 << 10)));
    }
}
