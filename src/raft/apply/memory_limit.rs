//! Decides whether this node has the memory for a write, before the write is proposed.
//!
//! Apply never asks: a committed entry has the same effect on every node, whatever its memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use super::replica::Replica;
use crate::model::{Answer, Command, Query, Transaction};
use crate::store::{Store, cost};

/// Memory for everything but the store: clients, the log, snapshots. At least a quarter and at most half of the limit.
const HEADROOM_BYTES: u64 = 384 << 20;

/// Resident memory, as a share of the limit, from which the node stores no value at all.
const CRITICAL_PERCENT: u64 = 90;

/// The memory limit of the process.
pub(crate) struct MemoryLimit {
    replica: Arc<Replica>,
    limit_bytes: u64,
    is_critical: AtomicBool,
    resident_bytes: AtomicU64,
}

impl MemoryLimit {
    pub(crate) fn new(replica: Arc<Replica>, limit_bytes: u64) -> MemoryLimit {
        MemoryLimit {
            replica,
            limit_bytes,
            is_critical: AtomicBool::new(false),
            resident_bytes: AtomicU64::new(0),
        }
    }

    /// Notes the resident memory of the process.
    pub(crate) fn observe(&self, resident_bytes: u64) {
        self.is_critical.store(resident_bytes >= self.limit_bytes / 100 * CRITICAL_PERCENT, Relaxed);
        self.resident_bytes.store(resident_bytes, Relaxed);
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.limit_bytes.saturating_sub(self.resident_bytes.load(Relaxed))
    }

    /// The accounted bytes that the store may still grow by.
    pub(crate) fn free_bytes(&self) -> u64 {
        if self.is_critical.load(Relaxed) {
            return 0;
        }
        let headroom = HEADROOM_BYTES.clamp(self.limit_bytes / 4, self.limit_bytes / 2);
        let stored = self.replica.unlimited_bytes();
        stored.map_or(u64::MAX, |stored| (self.limit_bytes - headroom).saturating_sub(stored))
    }

    /// Whether the transaction may be proposed. One that stores no value always may.
    pub(crate) fn admits(&self, transaction: &Transaction) -> bool {
        let mut stores = transaction.commands.iter().filter(|command| command.stores_value());
        if self.is_critical.load(Relaxed) {
            return stores.next().is_none();
        }
        let free = self.free_bytes();
        if free == u64::MAX {
            return true;
        }
        if stores.clone().map(|command| cost(0, command.size())).sum::<u64>() <= free {
            return true;
        }
        let store = self.replica.read();
        stores.map(|command| growth(&store, command)).sum::<u64>() <= free
    }
}

/// The accounted bytes that a command adds, apart from the digits of a counter.
fn growth(store: &Store, command: &Command) -> u64 {
    let old = match command.key().map(|key| store.read(store.now(), &Query::Describe(key.clone()))) {
        Some(Answer::Item(Some(item))) => cost(item.key.as_bytes().len(), item.size as usize),
        _ => 0,
    };
    cost(0, command.size()).saturating_sub(old)
}
