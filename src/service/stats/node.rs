//! Figures of a node, for every protocol that shows them.

use std::time::Duration;

use super::counters::Operations;
use crate::raft::{Status, StoreStatus};

/// The figures of a node.
#[derive(Debug)]
pub(crate) struct Stats {
    /// Raft and identity.
    pub(crate) node: Status,
    /// The log on disk.
    pub(crate) log: Log,
    /// The store.
    pub(crate) store: StoreStatus,
    /// Operations since the start.
    pub(crate) operations: Operations,
    /// The service's uptime.
    pub(crate) uptime: Duration,
}

/// The log on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Log {
    /// Bytes of records; preallocated room does not count.
    pub(crate) bytes: u64,
    /// Segments.
    pub(crate) segments: u64,
    /// Times that it was synced to disk since the node started.
    pub(crate) syncs: u64,
    /// Index of the first entry, if there is one.
    pub(crate) first_index: Option<u64>,
    /// Index of the last entry, if there is one.
    pub(crate) last_index: Option<u64>,
    /// The name of the durability mode, as in the configuration.
    pub(crate) durability: String,
}

impl Log {
    pub(crate) fn of(node: &Status) -> Log {
        // There is one raft group today.
        let span = node.wal.spans.first();
        Log {
            bytes: node.wal.bytes,
            segments: node.wal.segments,
            syncs: node.wal.fsync_us.count(),
            first_index: span.map(|span| span.first_index),
            last_index: span.map(|span| span.last_index),
            // This floor cannot name the log's type, but its variants have the names of the modes.
            durability: format!("{:?}", node.wal.durability).to_lowercase(),
        }
    }
}
