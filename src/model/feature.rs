//! [`Feature`]: the table of what each feature level allows.
//!
//! Code asks [`Level::has`]. Only the codecs, and the tables of commands and settings, name a level themselves.

use super::ids::Level;

/// Something that all members must agree on before one of them uses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Feature {
    /// Users, sessions and tokens.
    Accounts,
    /// Lists, hashes, sets, sorted sets and streams.
    Collections,
    /// Databases other than 0.
    Databases,
    /// The leader evaluates commands.
    Rounds,
    /// A command of a pipeline protects only its own key from eviction.
    SingleKeyGuards,
    /// A node settles its writes from the log after a failover.
    WriteTags,
    /// Streams between members use frames instead of gRPC.
    FramedLinks,
    /// A follower serves reads under a lease.
    ReadLeases,
    /// The store holds a popped element until its client has it.
    HeldPops,
    /// A round may take several entries.
    StagedRounds,
    /// Hash fields expire.
    FieldTtls,
    /// Libraries of Lua functions.
    Functions,
    /// Numbers in the registry, such as the threshold of the slow log.
    Parameters,
    /// The reply of a round counts the commands of its scripts.
    ScriptStats,
    /// `LREM` is one mutation, however many elements it removes.
    ListFilters,
    /// One value that is too large rejects all of a `MULTI`.
    MultiSizeCheck,
    /// A page of keys reports how far its scan has come.
    ScanProgress,
    /// The state hash uses the unbound sums of the databases, so that two of them can be swapped.
    DatabaseSwaps,
    /// A shard reports its stats to other shards.
    ShardStats,
    /// Rules pin keys to a shard.
    PlacementRules,
    /// Members tell each other which client probes them.
    Probes,
    /// ACL rules beyond a role and key prefixes.
    AclRules,
    /// Eviction classes, and the rules that assign them.
    EvictionRules,
    /// A round may begin before the last one is applied.
    OverlappingRounds,
    /// A follower acknowledges the receipt of entries before it has synced them.
    AppendReceipts,
    /// A long string is hashed in blocks.
    BlockHashes,
    /// The registry records the line of scheduled backups.
    BackupLines,
    /// A transaction changes the registry, also in a cluster without shards.
    RegistryOperations,
    /// A write that leaves its key as it is may count as a use of that key.
    UseWithoutChange,
    /// The recount of placed keys skips free slots.
    SparseRecounts,
    /// ACL rules with exact keys or password hashes, and the `user` directive.
    ExactAclRules,
    /// Evictions below the store's limit, for a full container or an undo.
    Ceiling,
    /// A member syncs its log at the request of another.
    LogSync,
    /// The eviction for a container spares `last` keys.
    LastResort,
    /// Values and commands that exceed a transaction of the log.
    LongValues,
    /// Keys above 4,096 bytes.
    LongKeys,
}

impl Feature {
    /// The lowest level that has it.
    #[inline]
    pub(crate) const fn since(self) -> Level {
        use Feature::*;
        match self {
            Accounts => Level::ACCOUNTS,
            Collections | Databases | Rounds | SingleKeyGuards => Level::TYPES,
            WriteTags | FramedLinks | ReadLeases | HeldPops | StagedRounds | FieldTtls | Functions
            | Parameters | ScriptStats | ListFilters | MultiSizeCheck | ScanProgress | DatabaseSwaps
            | ShardStats | PlacementRules | Probes | AclRules => Level::TAGS,
            EvictionRules | OverlappingRounds | AppendReceipts | BlockHashes | BackupLines
            | RegistryOperations | UseWithoutChange | SparseRecounts | ExactAclRules => Level::CLASSES,
            Ceiling | LogSync => Level::CEILING,
            LastResort => Level::LAST_RESORT,
            LongValues => Level::LONG_VALUES,
            LongKeys => Level::LONG_KEYS,
        }
    }

    /// Whether a level that a peer has sent has it.
    pub(crate) fn is_in(self, level: u32) -> bool {
        level >= u32::from(self.since().0)
    }

    /// The error text for a `subject` that needs it in a cluster that lacks it.
    pub(crate) fn requirement(self, subject: &str) -> String {
        self.since().requirement(subject)
    }
}

impl Level {
    #[inline]
    pub(crate) const fn has(self, feature: Feature) -> bool {
        self.0 >= feature.since().0
    }
}
