//! [`Readings`]: single facts about the store of this node.

use std::sync::atomic::Ordering;

use super::handle::Node;
use crate::model::{Database, Parameter, Policy, StoreLimits};
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;

/// Facts about the store of this node, without a barrier.
#[derive(Clone, Copy)]
pub(crate) struct Readings<'a> {
    replica: &'a Replica,
    time: &'a ClusterTime,
}

impl Node {
    pub(crate) fn readings(&self) -> Readings<'_> {
        Readings { replica: &self.replica, time: &self.time }
    }
}

impl Readings<'_> {
    /// Each database that has keys, with their number and the number of those with a deadline.
    pub(crate) fn databases(self) -> Vec<(Database, u64, u64)> {
        self.replica.store.read().databases().collect()
    }

    /// An estimate of the mean time to live in a database, of the keys that have one.
    pub(crate) fn mean_ttl_ms(self, database: Database) -> u64 {
        let now = self.time.now();
        self.replica.store.read().mean_ttl_ms(database, now)
    }

    /// A parameter as this node has applied it. Takes no lock.
    pub(crate) fn parameter(self, parameter: Parameter) -> Option<i64> {
        self.replica.readings.parameter(parameter)
    }

    /// The most accounted bytes after any entry since the start, or since [`Readings::reset_peak_bytes`].
    pub(crate) fn peak_bytes(self) -> u64 {
        self.replica.readings.peak_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn reset_peak_bytes(self) {
        self.replica.readings.peak_bytes.store(0, Ordering::Relaxed);
    }

    /// The index of the last swap of a database that this node has applied, or 0.
    pub(crate) fn last_swap(self, database: Database) -> u64 {
        self.replica.removals.last_swap(database)
    }

    pub(crate) fn eviction_policy(self) -> Policy {
        self.store_limits().policy
    }

    pub(crate) fn store_limits(self) -> StoreLimits {
        self.replica.store.read().store_limits()
    }

    pub(crate) fn is_policy_named(self) -> bool {
        self.replica.store.read().is_policy_named()
    }

    /// Whether the store evicts when its container is full.
    pub(crate) fn is_cache(self) -> bool {
        self.replica.readings.is_cache()
    }
}
