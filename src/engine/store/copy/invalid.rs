//! The errors of loading a store.

use crate::model::Level;

/// Why records do not make a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    /// The state is of a level that this binary does not know.
    #[error("feature level {0} is newer than this binary")]
    Level(Level),
    /// A record with a length, number or deadline that no entry can have.
    #[error("a record is out of bounds")]
    Record,
    /// Two records have the same slot.
    #[error("duplicate slot")]
    Slot,
    /// Two records have the same key.
    #[error("duplicate key")]
    Key,
    /// Two records have the same place in the LRU order.
    #[error("two records have the same LRU position")]
    Recency,
    /// The number of keys differs from the one recorded.
    #[error("key count mismatch")]
    Count,
    /// The accounted bytes differ from those recorded.
    #[error("accounted bytes mismatch")]
    Bytes,
    /// An account that cannot stand beside the others, or accounts that differ from those recorded.
    #[error("accounts mismatch")]
    Accounts,
    /// The state hash differs from the one recorded.
    #[error("state hash mismatch")]
    StateHash,
}
