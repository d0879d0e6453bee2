//! [`Level`]: the feature levels, and the floor from which a node serves.
//!
//! A node replays the data of every level, but proposes and evaluates only from [`Level::FLOOR`] on. So only the codecs and
//! the store's rules of apply name a lower level.

use std::fmt;

use super::limits::{MAX_KEY_BYTES, MAX_LONG_KEY_BYTES, MAX_LONG_VALUE_BYTES, MAX_VALUE_BYTES};

/// Version of everything on which replicas must agree: command set, cost constants, bounds, hashes, formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Level(pub u16);

impl Level {
    /// The lowest, and that of an empty store.
    pub const FIRST: Level = Level(1);
    /// Adds the setting `voters`.
    pub const VOTERS: Level = Level(2);
    /// Adds accounts, principals of transactions, and conditions on deadlines.
    pub const ACCOUNTS: Level = Level(3);
    /// Adds collections, databases, and rounds in which the leader evaluates commands.
    pub const TYPES: Level = Level(4);
    /// Adds the tags by which a node settles its writes after a failover, and the redelivery of pops.
    pub(crate) const TAGS: Level = Level(5);
    /// Adds eviction rules, rounds that overlap, and the hashing of long strings in blocks.
    pub(crate) const CLASSES: Level = Level(6);
    /// Adds evictions below the store's limit, for a full container or an undo, and the redelivery of pops by prefix.
    pub(crate) const CEILING: Level = Level(7);
    /// Adds values and commands that exceed a transaction of the log.
    pub(crate) const LONG_VALUES: Level = Level(8);
    /// Adds keys above 4,096 bytes.
    pub(crate) const LONG_KEYS: Level = Level(9);
    /// Adds the patterns of Redis's ACL rules, checks of a value, and the raise of a shard's revision. Members no longer
    /// send the secret.
    pub const ACCESS: Level = Level(10);
    /// Adds the epochs of a store that has lost writes, and the clock's offset in backups.
    pub const EPOCHS: Level = Level(11);

    /// The lowest level at which a node takes writes: that of the previous release. A node raises older data to it.
    pub const FLOOR: Level = Level::ACCESS;
    /// This binary's highest level.
    pub const LATEST: Level = Level::EPOCHS;

    /// The log message for a raise to the floor.
    pub(crate) const RAISED_TO_FLOOR: &str = "the data was raised to the feature level of version 0.7: version 0.6 and \
                                              earlier can no longer open it, so the way back to them needs a backup";

    /// The longest key that data of this level can have.
    pub(crate) fn max_key_bytes(self) -> usize {
        if self >= Level::LONG_KEYS { MAX_LONG_KEY_BYTES } else { MAX_KEY_BYTES }
    }

    /// The longest value that data of this level can have.
    pub(crate) fn max_value_bytes(self) -> u64 {
        if self >= Level::LONG_VALUES { MAX_LONG_VALUE_BYTES } else { MAX_VALUE_BYTES }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
