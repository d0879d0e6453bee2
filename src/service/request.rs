//! Requests of front-ends, and their results.

use bytes::Bytes;

use crate::engine::store::KeyScan;
use crate::model::{Bookmark, Condition, Expiry, Item, Key, Kind, Timestamp, Ttl, Version};
use crate::raft::{Consistency, Gone};

/// Reads a value.
#[derive(Debug)]
pub struct Get {
    /// The key.
    pub key: Key,
    /// How fresh the answer must be.
    pub consistency: Consistency,
}

/// Asks for a key's deadline.
#[derive(Debug)]
pub(crate) struct Describe {
    /// The key.
    pub(crate) key: Key,
    /// How fresh the answer must be.
    pub(crate) consistency: Consistency,
}

/// A condition for a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Precondition {
    /// This condition.
    Is(Condition),
    /// The key has one of these versions; [`Version::ABSENT`] means no key. An empty list never holds.
    AnyOf(Vec<Version>),
}

impl Precondition {
    /// Always holds.
    pub const NONE: Precondition = Precondition::Is(Condition::Always);

    /// The condition to try first, and the remaining versions.
    pub(super) fn split(self) -> (Condition, Vec<Version>) {
        match self {
            Precondition::Is(condition) => (condition, Vec::new()),
            Precondition::AnyOf(mut versions) => {
                let first = versions.pop().unwrap_or(Version::NEVER);
                (Condition::Version(first), versions)
            }
        }
    }
}

/// Writes a value.
#[derive(Debug)]
pub struct Put {
    /// The key.
    pub key: Key,
    /// Its new value.
    pub value: Bytes,
    /// Its new deadline.
    pub expiry: Expiry,
    /// The precondition.
    pub condition: Precondition,
}

/// Removes a key.
#[derive(Debug)]
pub struct Delete {
    /// The key.
    pub key: Key,
    /// The precondition.
    pub condition: Precondition,
}

/// Adds to a number.
#[derive(Debug)]
pub struct Incr {
    /// The key. An absent one counts as 0.
    pub key: Key,
    /// The amount.
    pub by: i64,
    /// The time to live if this creates the key. An existing key keeps its deadline.
    pub ttl: Option<Ttl>,
    /// The precondition.
    pub condition: Precondition,
}

/// Changes a deadline.
#[derive(Debug)]
pub(crate) struct Expire {
    /// The key.
    pub(crate) key: Key,
    /// Its new deadline; [`Expiry::Never`] takes it away.
    pub(crate) expiry: Expiry,
    /// The precondition.
    pub(crate) condition: Precondition,
}

/// Reads a page of the keys of any database.
#[derive(Debug)]
pub(crate) struct ListKeys {
    pub(crate) scan: KeyScan,
    /// Only keys of this type.
    pub(crate) kind: Option<Kind>,
    /// With an order, the cursor of `scan` does not count.
    pub(crate) order: Option<Order>,
    pub(crate) consistency: Consistency,
}

/// Asks for keys in byte order.
#[derive(Debug)]
pub(crate) struct Order {
    /// Ends the name of a folder.
    pub(crate) delimiter: Option<String>,
    pub(crate) start_after: Option<Bytes>,
    /// Empty, or the [`PageCursor::Name`] of the page before.
    pub(crate) cursor: Bytes,
}

/// The start of the next page.
#[derive(Debug)]
pub(crate) enum PageCursor {
    Slot(u64),
    /// Of an ordered listing: the lowest name, without the prefix.
    Name(Bytes),
}

/// A value that was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The value.
    pub value: Bytes,
    /// Its version.
    pub version: Version,
    /// Milliseconds it has left, if it has a deadline.
    pub ttl_ms: Option<u64>,
}

/// The removal of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Removal {
    /// Why, and when by the wall clock.
    pub gone: Gone,
    /// Milliseconds since then.
    pub ago_ms: u64,
}

/// A key's deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Countdown {
    /// Milliseconds left, if it has a deadline.
    pub(crate) ttl_ms: Option<u64>,
    /// The deadline in cluster time, if it has one.
    pub(crate) expires_at: Option<Timestamp>,
    /// Its version.
    pub(crate) version: Version,
}

/// A value was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The key's version now.
    pub version: Version,
    /// Whether it was absent before.
    pub created: bool,
}

/// An addition's result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sum {
    /// The key's value now.
    pub value: i64,
    /// Its version now.
    pub version: Version,
}

/// A page of keys with their types.
#[derive(Debug)]
pub(crate) struct KeyPage {
    pub(crate) items: Vec<(Item, Kind)>,
    /// `None` unless the page is ordered.
    pub(crate) folders: Option<Vec<Bytes>>,
    /// `None` at the end.
    pub(crate) cursor: Option<PageCursor>,
    /// Cluster time from which remaining times to live count.
    pub(crate) now: Timestamp,
    /// A watch from here misses no change of this page or of later ones.
    pub(crate) position: Bookmark,
}

/// Milliseconds that are left at `now`.
pub(crate) fn remaining(deadline: Option<Timestamp>, now: Timestamp) -> Option<u64> {
    deadline.map(|deadline| deadline.millis_since(now))
}

/// The names of the consistency modes in every protocol and in the configuration.
#[derive(Debug)]
pub(crate) struct Consistencies;

impl Consistencies {
    /// Every mode with its name, the strongest first.
    pub(crate) const ALL: [(&'static str, Consistency); 3] = [
        ("linearizable", Consistency::Linearizable),
        ("lease", Consistency::Lease),
        ("stale", Consistency::Stale),
    ];

    /// The mode of this name.
    pub(crate) fn named(name: &str) -> Option<Consistency> {
        Consistencies::ALL.into_iter().find(|(known, _)| *known == name).map(|(_, mode)| mode)
    }
}
