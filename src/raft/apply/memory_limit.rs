//! Decides whether this node has the memory for a write, and whether a cache must evict below its limit.
//!
//! Apply never asks: a committed entry has the same effect on every node, whatever its memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;

use super::replica::Replica;
use crate::model::{Answer, Command, Query, Transaction, User};
use crate::sizing::{Capacity, MemoryUse, Sizing};
use crate::store::{Store, cost};

/// A value is copied this many times after its request: into the entry, the buffer of the log, and the store.
const VALUE_COPIES: u64 = 3;

/// An eviction goes this fraction below the ceiling, so that not every entry needs one.
const EVICTION_DIVISOR: u64 = 256;

/// A cache within this fraction of its ceiling counts as full. Further above it, writers slow down.
const TOLERANCE_DIVISOR: u64 = 16;

/// Each sample looks at no more users than this.
const MAX_CHECKED_USERS: usize = 64;

/// The memory limit of the process, which may have none.
pub(crate) struct MemoryLimit {
    replica: Arc<Replica>,
    sizing: Sizing,
    /// The largest store without a limit, and the largest one with its files in the container.
    max_unlimited_bytes: u64,
    max_with_files_bytes: u64,
    resident_bytes: AtomicU64,
    /// The accounted bytes at the time of `resident_bytes`.
    sampled_bytes: AtomicU64,
    estimator: Mutex<Capacity>,
    capacity_bytes: AtomicU64,
    /// The lowest capacity of the other voters, while this node leads.
    peer_capacity_bytes: AtomicU64,
}

impl MemoryLimit {
    pub(crate) fn new(replica: Arc<Replica>, sizing: Sizing) -> MemoryLimit {
        MemoryLimit {
            replica,
            sizing,
            max_unlimited_bytes: sizing.unlimited_store_bytes(),
            max_with_files_bytes: sizing.max_store_with_files_bytes(),
            resident_bytes: AtomicU64::new(0),
            sampled_bytes: AtomicU64::new(0),
            estimator: Mutex::default(),
            capacity_bytes: AtomicU64::new(Capacity::max_bytes(&sizing)),
            peer_capacity_bytes: AtomicU64::new(u64::MAX),
        }
    }

    /// Takes a sample, `elapsed` after the last one. During the install of a snapshot, it tells nothing about the store.
    pub(crate) fn observe(&self, used: MemoryUse, elapsed: Duration, is_installing: bool) {
        let bytes = self.replica.readings.bytes();
        self.sampled_bytes.store(bytes, Relaxed);
        self.resident_bytes.store(used.resident_bytes, Relaxed);
        let mut estimator = self.estimator.lock();
        if is_installing {
            *estimator = Capacity::default();
        } else {
            let sizing = Sizing { has_password_hashes: self.has_password_hashes(), ..self.sizing };
            let estimate = estimator.observe(&sizing, used, bytes, elapsed);
            self.capacity_bytes.store(estimate.min(Capacity::max_bytes(&self.sizing)), Relaxed);
        }
    }

    fn has_password_hashes(&self) -> bool {
        let has_hash = |user: &Arc<User>| user.password.as_ref().is_some_and(|hash| !hash.is_placeholder());
        self.replica.has_users()
            && self.replica.read().accounts().users_after(None).take(MAX_CHECKED_USERS).any(has_hash)
    }

    /// The last sample, and the growth of the store since then.
    pub(crate) fn resident_bytes(&self) -> u64 {
        self.resident_bytes.load(Relaxed)
            + self.replica.readings.bytes().saturating_sub(self.sampled_bytes.load(Relaxed))
    }

    /// The accounted bytes that fit into this node, if there is a bound.
    pub(crate) fn capacity_bytes(&self) -> Option<u64> {
        Some(self.capacity_bytes.load(Relaxed)).filter(|bytes| *bytes < u64::MAX)
    }

    pub(crate) fn set_peer_capacity(&self, bytes: Option<u64>) {
        self.peer_capacity_bytes.store(bytes.unwrap_or(u64::MAX), Relaxed);
    }

    /// The size at which a cache evicts, if that is below its limit.
    fn ceiling_bytes(&self) -> Option<u64> {
        let readings = &self.replica.readings;
        let bytes = self.capacity_bytes.load(Relaxed).min(self.peer_capacity_bytes.load(Relaxed));
        (bytes < readings.max_bytes() && readings.is_cache()).then_some(bytes)
    }

    /// The limit that writes must fit into, if that is below the configured one.
    pub(crate) fn effective_limit(&self) -> Option<u64> {
        self.ceiling_bytes().map(below)
    }

    /// The ceiling, if the store has reached it.
    pub(crate) fn held_bytes(&self) -> Option<u64> {
        self.ceiling_bytes()
            .filter(|ceiling| self.replica.readings.bytes() >= ceiling - ceiling / TOLERANCE_DIVISOR)
    }

    /// The size to which the store must evict now.
    pub(crate) fn eviction_target(&self) -> Option<u64> {
        let ceiling = self.ceiling_bytes().filter(|ceiling| self.replica.readings.bytes() > *ceiling)?;
        self.replica.read().has_victims().then_some(below(ceiling))
    }

    /// Whether writes take memory faster than the node frees it.
    pub(crate) fn is_behind(&self) -> bool {
        let is_far_above = |target| self.replica.readings.bytes() > target + target / TOLERANCE_DIVISOR;
        self.resident_bytes() >= self.sizing.throttle_bytes()
            || self.eviction_target().is_some_and(is_far_above)
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.sizing.spare_bytes(self.resident_bytes())
    }

    pub(crate) fn is_critical(&self) -> bool {
        self.resident_bytes() >= self.sizing.critical_bytes(self.replica.readings.is_cache())
    }

    /// The accounted bytes that the store may still grow by.
    pub(crate) fn free_bytes(&self) -> u64 {
        let readings = &self.replica.readings;
        let max_bytes = match self.max_with_files_bytes {
            _ if self.sizing.container_bytes.is_none() => return u64::MAX,
            _ if self.is_critical() => return 0,
            bytes if readings.max_bytes() == 0 => bytes.min(self.max_unlimited_bytes),
            bytes if readings.max_bytes() <= bytes || readings.is_cache() => {
                return u64::MAX;
            }
            bytes => bytes,
        };
        max_bytes.saturating_sub(readings.bytes())
    }

    /// Whether the transaction may be proposed after others of `queued_bytes`. One that stores no value always may.
    pub(crate) fn admits(&self, transaction: &Transaction, queued_bytes: impl FnOnce() -> u64) -> bool {
        let ceiling = self.effective_limit();
        if self.sizing.container_bytes.is_none() && ceiling.is_none() {
            return true;
        }
        let stores = transaction.commands.iter().filter(|command| command.stores_value());
        let bytes: u64 = stores.clone().map(|command| cost(0, command.size())).sum();
        if self.is_critical() || VALUE_COPIES * bytes > self.spare_bytes() {
            return bytes == 0;
        }
        let free = match ceiling.filter(|ceiling| self.replica.readings.bytes() + bytes > *ceiling) {
            // The next eviction would take a write that does not fit beside the keys that stay.
            Some(ceiling) => ceiling.saturating_sub(self.replica.read().kept_bytes()),
            None => self.free_bytes().saturating_sub(queued_bytes()),
        };
        bytes <= free || {
            let store = self.replica.read();
            stores.map(|command| growth(&store, command)).sum::<u64>() <= free
        }
    }
}

/// The size of a store after an eviction.
fn below(ceiling: u64) -> u64 {
    ceiling - ceiling / EVICTION_DIVISOR
}

/// The accounted bytes that a command adds, apart from the digits of a counter.
fn growth(store: &Store, command: &Command) -> u64 {
    let old = match command.key().map(|key| store.read(store.now(), &Query::Describe(key.clone()))) {
        Some(Answer::Item(Some(item))) => cost(item.key.as_bytes().len(), item.size as usize),
        _ => 0,
    };
    cost(0, command.size()).saturating_sub(old)
}
