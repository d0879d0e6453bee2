//! [`Feature`]: the rules of apply and the forms of the state hash that depend on the level.
//!
//! A round carries the hash of the state that it was evaluated on, and is skipped if replay computes another one. So every
//! branch on a feature stays for as long as a log of a lower level must open. Views and the layers above the store have none.

use crate::model::Level;

/// A rule that the logs and snapshots of lower levels do not follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Feature {
    /// The state hash covers users, sessions and tokens.
    Accounts,
    /// Lists, hashes, sets, sorted sets and streams.
    Collections,
    /// Databases other than 0.
    Databases,
    /// A command of a pipeline protects only its own key from eviction.
    SingleKeyGuards,
    /// Hash fields expire.
    FieldTtls,
    /// One value that is too large rejects all of a `MULTI`.
    MultiSizeCheck,
    /// The state hash uses the unbound sums of the databases, so that two of them can be swapped.
    DatabaseSwaps,
    /// Eviction classes, and the rules that assign them.
    EvictionRules,
    /// A round may begin before the last one is applied.
    OverlappingRounds,
    /// A long string is hashed in blocks.
    BlockHashes,
    /// A transaction changes the registry, also in a cluster without shards.
    RegistryOperations,
    /// A write that leaves its key as it is may count as a use of that key.
    UseWithoutChange,
    /// The recount of placed keys skips free slots.
    SparseRecounts,
    /// Evictions below the store's limit, for a full container or an undo.
    Ceiling,
    /// Values that exceed a transaction of the log.
    LongValues,
    /// A round names the principal of its removals.
    Authors,
}

impl Feature {
    /// The lowest level that has it.
    #[inline]
    const fn since(self) -> Level {
        use Feature::*;
        match self {
            Accounts => Level::ACCOUNTS,
            Collections | Databases | SingleKeyGuards => Level::TYPES,
            FieldTtls | MultiSizeCheck | DatabaseSwaps => Level::TAGS,
            EvictionRules | OverlappingRounds | BlockHashes | RegistryOperations | UseWithoutChange
            | SparseRecounts => Level::CLASSES,
            Ceiling => Level::CEILING,
            LongValues => Level::LONG_VALUES,
            Authors => Level::ACCESS,
        }
    }
}

impl Level {
    #[inline]
    pub(super) const fn has(self, feature: Feature) -> bool {
        self.0 >= feature.since().0
    }
}
