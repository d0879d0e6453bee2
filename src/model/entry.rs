//! One entry of the log.

use super::{Level, Slot, Timestamp, Transaction, Version};

/// A read of a key. Moves the key to the front of the LRU order, if `slot` still holds `version`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Touch {
    /// The entry's slot.
    pub slot: Slot,
    /// Its version.
    pub version: Version,
}

impl Touch {
    /// No entry has this slot. Its touch has the weight of a use in place of a version.
    const WEIGHT: Slot = Slot(u32::MAX);

    /// The touch that sets the weight of a use for the evictions of its log entry, under the policy `lfu`.
    pub(crate) fn of_weight(weight: u64) -> Touch {
        Touch { slot: Touch::WEIGHT, version: Version(weight) }
    }

    pub(crate) fn weight(&self) -> Option<u64> {
        (self.slot == Touch::WEIGHT).then_some(self.version.0)
    }
}

/// One entry of the log. Its encoding is in [`codec`](super::codec). An entry that is only to be encoded may share its
/// transactions: `T` is then `Arc<Transaction>`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry<T = Transaction> {
    /// The proposer's level. It tells how to decode the entry; apply uses the level in state.
    pub level: Level,
    /// Cluster time at the leader when it proposed.
    pub at: Timestamp,
    /// Recent reads, applied before the transactions.
    pub touches: Vec<Touch>,
    /// The transactions, applied in order.
    pub transactions: Vec<T>,
}
