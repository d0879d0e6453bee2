//! [`Footprint`]: the part of the store that a log entry can change.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::model::{Key, Mutation, Timestamp, codec};

/// A reader does not decode a larger entry.
const MAX_ENTRY_BYTES: usize = 64 << 10;

/// An upper bound for the accounted bytes that one byte of an entry adds. A key or an element costs far less overhead.
const MAX_GROWTH_FACTOR: u64 = 256;

pub(super) struct Footprint {
    /// The keys that the entry names.
    pub(super) keys: BTreeSet<Key>,
    /// Other keys expire at this time.
    pub(super) at: Timestamp,
    /// Other keys may be evicted for this many bytes.
    pub(super) growth_bytes: u64,
}

impl Footprint {
    /// `None` if the entry may change anything.
    pub(super) fn of(bytes: &Bytes) -> Option<Footprint> {
        if bytes.len() > MAX_ENTRY_BYTES {
            return None;
        }
        let (entry, round) = codec::decode_any(bytes).ok()?;
        let mut keys = BTreeSet::new();
        for command in entry.transactions.iter().flat_map(|transaction| &transaction.commands) {
            keys.insert(command.key()?.clone());
        }
        for mutation in round.iter().flat_map(|round| &round.mutations) {
            match mutation {
                Mutation::Command(command) => _ = keys.insert(command.key()?.clone()),
                Mutation::Edit { .. }
                | Mutation::Store { .. }
                | Mutation::Move { .. }
                | Mutation::Signal(_) => {
                    keys.extend(mutation.keys().cloned());
                }
                // The size of the entry does not bound the growth of the first two.
                Mutation::Splice { .. }
                | Mutation::Copy { .. }
                | Mutation::Clear(_)
                | Mutation::Swap(_)
                | Mutation::Registry(_) => return None,
            }
        }
        Some(Footprint { keys, at: entry.at, growth_bytes: bytes.len() as u64 * MAX_GROWTH_FACTOR })
    }
}
