//! Small numbers with a meaning of their own.

use std::fmt;
use std::ops::Range;

/// The times that a clock which is set can show, in microseconds: the years 2001 to 2223. They are below 2^53, so a client
/// that reads a version as a double gets all its digits.
const PLAUSIBLE_TIMES_US: Range<u64> = 1_000_000_000_000_000..8_000_000_000_000_000;

/// The store's revision at an entry's last change. 0 stands for an absent key and is never given to an entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version(pub u64);

impl Version {
    /// Marks an absent key.
    pub const ABSENT: Version = Version(0);
    /// A version that no key has, present or absent.
    pub(crate) const NEVER: Version = Version(u64::MAX);

    /// The result of [`Version::restore_step`] if the clock is not set, or is behind the revision.
    pub(crate) const FALLBACK_STEP: u64 = 1 << 32;

    /// The number that a restore at this Unix time adds to this revision, to get above every version that a client may still hold.
    ///
    /// A backup cannot tell how far earlier restores of it have counted. So the revision rises to the time in microseconds,
    /// which counts faster than a store. It rises no further, because the next restore must pass it.
    pub(crate) fn restore_step(self, now_ms: u64) -> u64 {
        let now_us = now_ms.saturating_mul(1_000);
        if PLAUSIBLE_TIMES_US.contains(&now_us) && now_us > self.0 {
            now_us - self.0
        } else {
            Version::FALLBACK_STEP
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Where an entry lives in the slab; equal on all replicas and constant for the entry's life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Slot(pub u32);

/// Position in the total LRU order: larger is more recent. Unique per write or touch. Under the policy `lfu` the top
/// three bits count the uses of the entry, and are no part of the position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Recency(pub u64);

impl Recency {
    /// The count of uses stops here.
    pub(crate) const MAX_USES: u64 = 7;

    const USES_SHIFT: u32 = 61;

    /// From level 6 on, the two bits below the uses are the code of the eviction class.
    const CLASS_SHIFT: u32 = 59;

    pub(crate) fn new(position: u64, uses: u64, class_code: u8) -> Recency {
        Recency(
            position
                | u64::from(class_code) << Recency::CLASS_SHIFT
                | uses.min(Recency::MAX_USES) << Recency::USES_SHIFT,
        )
    }

    pub(crate) fn position(self) -> u64 {
        self.0 & ((1 << Recency::CLASS_SHIFT) - 1)
    }

    pub(crate) fn class_code(self) -> u8 {
        (self.0 >> Recency::CLASS_SHIFT) as u8 & 3
    }

    pub(crate) fn uses(self) -> u64 {
        self.0 >> Recency::USES_SHIFT
    }
}

/// Version of everything on which replicas must agree: command set, cost constants, bounds, hashes, formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Level(pub u16);

impl Level {
    /// The lowest.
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
    /// Adds the setting `announce-cluster`.
    pub(crate) const ANNOUNCE: Level = Level(8);
    /// Adds the eviction for a container that spares `last` keys.
    pub(crate) const LAST_RESORT: Level = Level(8);
    /// Adds values and commands that exceed a transaction of the log.
    pub(crate) const LONG_VALUES: Level = Level(8);
    /// Adds keys above 4,096 bytes.
    pub(crate) const LONG_KEYS: Level = Level(9);
    /// This binary's highest level.
    pub const LATEST: Level = Level::LONG_KEYS;

    /// The error text for a `subject` that needs this level in a cluster that is below it.
    pub(crate) fn requirement(self, subject: &str) -> String {
        format!(
            "{subject} needs feature level {self}: upgrade all members, then run `kvorum cluster level raise`"
        )
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The id of a member. A cluster never reuses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
