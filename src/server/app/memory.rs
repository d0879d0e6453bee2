//! Follows the memory limit of the container and the memory in use, for the node and for the budget of its clients.

use std::sync::Arc;

use tokio::time::{Duration, Instant, sleep, timeout};

use super::setup::Setup;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::sizing::{MemoryUse, Sizing};
use crate::platform::allocator;
use crate::platform::clock::ticks;
use crate::platform::disk::Real;
use crate::raft::{Node, run_long};
use crate::server::config::{Anonymous, Container};
use crate::service::{Gate, Pressure};

/// How often resident memory is measured while entries arrive, and otherwise.
const BUSY_INTERVAL: Duration = Duration::from_millis(10);
const IDLE_INTERVAL: Duration = Duration::from_millis(100);

/// How often the limit and the other processes are read. The kernel sums up a group for each read.
const GROUP_INTERVAL: Duration = Duration::from_secs(1);

/// Other processes are a cause of a shortage if they use more than this fraction of what the node does.
const OTHERS_DIVISOR: u64 = 8;

pub(super) struct MemorySampler {
    gate: Arc<Gate>,
    node: Arc<Node>,
    sizing: Sizing,
    configured_bytes: Option<u64>,
    container: Option<Container>,
    /// The memory of all else in the group whose limit kills.
    group_other_bytes: u64,
    has_reported_others: bool,
    /// The highest [`MemoryUse::client_bytes`] since the last purge.
    client_peak: u64,
}

impl MemorySampler {
    /// Applies the limit at once.
    pub(super) fn start(gate: &Arc<Gate>, node: &Arc<Node>, setup: &Setup) -> MemorySampler {
        let mut sampler = MemorySampler {
            gate: Arc::clone(gate),
            node: node.clone(),
            sizing: setup.sizing,
            configured_bytes: setup.config.memory_bytes,
            container: None,
            group_other_bytes: 0,
            has_reported_others: false,
            client_peak: 0,
        };
        gate.fit_clients(sampler.sizing.client_bytes(), sampler.sizing.backlog_bytes());
        sampler.read_group();
        sampler.sample(Duration::ZERO);
        sampler
    }

    pub(super) async fn run(mut self, stopped: impl Future<Output = ()>) {
        let mut stopped = std::pin::pin!(stopped);
        let mut seconds = ticks(GROUP_INTERVAL);
        loop {
            let start = Instant::now();
            tokio::select! {
                () = &mut stopped => return,
                _ = seconds.tick() => self.read_group(),
                entry = timeout(IDLE_INTERVAL, self.node.next_entry()), if self.container.is_some() => {
                    if entry.is_ok() {
                        sleep(BUSY_INTERVAL).await;
                    }
                }
            }
            self.sample(start.elapsed());
        }
    }

    fn read_group(&mut self) {
        self.container = Container::read(&Real, self.configured_bytes);
        let old = self.sizing;
        self.sizing = Container::apply(self.container.as_ref(), old);
        if self.sizing.container_bytes != old.container_bytes || self.sizing.hard_bytes != old.hard_bytes {
            tracing::info!(
                limit_bytes = self.sizing.container_bytes,
                old_bytes = old.container_bytes,
                is_soft = self.sizing.hard_bytes.is_some(),
                "the memory limit of the container has changed"
            );
            self.node.memory().resize_container(&self.sizing);
            self.gate.fit_clients(self.sizing.client_bytes(), self.sizing.backlog_bytes());
            self.gate.set_pressure(Pressure::None);
        }
        let Some(container) = &self.container else { return };
        let group = container.used(&Real);
        let other_files_bytes = group.tmpfs_bytes.saturating_sub(self.file_bytes(container));
        self.group_other_bytes =
            group.process_bytes.saturating_sub(Anonymous::read(&Real).resident_bytes) + other_files_bytes;
    }

    /// The files of this node, if they are in memory.
    fn file_bytes(&self, container: &Container) -> u64 {
        if self.sizing.is_on_tmpfs { container.tmpfs_bytes(&Real) } else { 0 }
    }

    /// Warns once when other processes stop the writes, and again only after the group has had room.
    fn report_others(&mut self, used: MemoryUse) {
        let critical_bytes = self.sizing.critical_bytes(self.node.readings().is_cache());
        if used.total_bytes() < self.sizing.pressure_bytes() {
            self.has_reported_others = false;
        } else if let Some(container) = &self.container
            && used.total_bytes() >= critical_bytes
            && used.other_bytes > used.resident_bytes / OTHERS_DIVISOR
            && !std::mem::replace(&mut self.has_reported_others, true)
        {
            tracing::warn!(
                group = container.group().map(|path| path.display().to_string()),
                limit_bytes = container.hard_bytes,
                other_bytes = self.group_other_bytes,
                own_bytes = used.resident_bytes,
                "other processes fill the control group, so this node rejects writes of values before the kernel kills: raise the limit of the group, or move the node out of it"
            );
        }
    }

    fn sample(&mut self, elapsed: Duration) {
        let Some(container) = &self.container else { return };
        let file_bytes = self.file_bytes(container);
        let other_bytes = self.group_other_bytes.saturating_sub(container.hard_bytes - container.limit_bytes);
        let measure = || MemoryUse {
            resident_bytes: Anonymous::read(&Real).bytes() + file_bytes,
            client_bytes: self.gate.client_bytes() + self.node.memory().transit_bytes(),
            other_bytes,
        };
        let mut used = measure();
        // The free pages of a long write would count against the next one.
        let has_long_ended = self.client_peak > used.client_bytes + MAX_VALUE_BYTES;
        self.client_peak = self.client_peak.max(used.client_bytes);
        if has_long_ended || used.total_bytes() >= self.sizing.target_bytes() {
            if has_long_ended {
                run_long(allocator::purge)
            } else {
                allocator::purge()
            }
            used = measure();
            self.client_peak = used.client_bytes;
        }
        self.node.memory().observe_memory(used, elapsed);
        self.report_others(used);
        self.gate.set_pressure(self.pressure(used.total_bytes()));
    }

    fn pressure(&self, used_bytes: u64) -> Pressure {
        if used_bytes >= self.sizing.throttle_bytes() || self.node.memory().endangers_last_keys() {
            Pressure::Severe
        } else if used_bytes >= self.sizing.pressure_bytes() {
            Pressure::High
        } else {
            Pressure::None
        }
    }
}
