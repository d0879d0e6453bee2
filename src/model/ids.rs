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

/// The id of a member. A cluster never reuses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
