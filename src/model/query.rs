//! Queries and their answers.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use super::{Denial, Key, Kind, Slot, StreamId, Timestamp, Version};

/// A question to the store. Answering it never changes state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// The value of a key. `Answer::Value`, or `Answer::Collection`.
    Get(Key),
    /// Size, version and deadline of a key. `Answer::Item`.
    Describe(Key),
    /// A page of the keys of database 0, in slot order. `Answer::Page`.
    Scan {
        /// The start: 0, or the cursor of the page before.
        cursor: u64,
        /// Most items in the page, at most `MAX_SCAN_ITEMS`.
        limit: usize,
        /// Only keys that begin with this; empty for all.
        prefix: Bytes,
        /// Whether the items have their values.
        values: bool,
    },
    /// Several queries to one state. `Answer::Many`.
    Many(Vec<Query>),
}

impl Query {
    /// Whether `holds` is true of all its keys. It stops at the first key of which it is not.
    pub(crate) fn all_keys<'a>(&'a self, holds: &mut impl FnMut(&'a Key) -> bool) -> bool {
        match self {
            Query::Get(key) | Query::Describe(key) => holds(key),
            Query::Scan { .. } => true,
            Query::Many(queries) => queries.iter().all(|query| query.all_keys(holds)),
        }
    }
}

/// The answer to a [`Query`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The value, if the key is present.
    Value(Option<Found>),
    /// The key's description, if it is present.
    Item(Option<Item>),
    /// A page of a scan.
    Page(Page),
    /// One answer for each query, in order.
    Many(Vec<Answer>),
    /// Access denied.
    Denied(Denial),
    /// The key holds a collection, so the value here is empty.
    Collection(Found),
}

/// A value that was found. `Debug` prints its length only: values never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub struct Found {
    /// The value: a copy if small, a share of the stored buffer if large.
    pub value: Bytes,
    /// Its version.
    pub version: Version,
    /// Its deadline, if any.
    pub deadline: Option<Timestamp>,
    /// Its slot, for a touch.
    pub slot: Slot,
}

impl Found {
    /// The slot of a value that does not come from the store of this node.
    pub(crate) const ELSEWHERE: Slot = Slot(u32::MAX);
}

impl fmt::Debug for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Found { value, version, deadline, slot } = self;
        write!(f, "Found({} bytes, {version:?}, {deadline:?}, {slot:?})", value.len())
    }
}

/// A key and its properties. `Debug` prints lengths only: keys and values never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub struct Item {
    /// The key.
    pub key: Key,
    /// Length of a string, or the accounted bytes of the elements of a collection.
    pub size: u64,
    /// Its version.
    pub version: Version,
    /// Its deadline, if any.
    pub deadline: Option<Timestamp>,
    /// The value, if it is a string and was asked for: as in [`Found::value`].
    pub value: Option<Bytes>,
}

impl Item {
    /// The bytes of its key and its value.
    pub(crate) fn bytes(&self) -> usize {
        self.key.as_bytes().len() + self.value.as_ref().map_or(0, Bytes::len)
    }
}

impl fmt::Debug for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Item { key, size, version, deadline, value: _ } = self;
        write!(f, "Item({key:?}, {size} bytes, {version:?}, {deadline:?})")
    }
}

/// A page of a scan. It may be empty even before the end of the scan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The items found.
    pub items: Vec<Item>,
    /// The next page; `None` at the end.
    pub cursor: Option<u64>,
}

/// A page of a scan with the type of each key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Listing {
    pub(crate) items: Vec<(Item, Kind)>,
    /// The next page; `None` at the end.
    pub(crate) cursor: Option<u64>,
    /// The share of the slots that lie before the cursor.
    pub(crate) passed_percent: u8,
}

impl Listing {
    /// How far the scan has come. Only the last page has 100.
    pub(crate) fn progress_percent(&self) -> u8 {
        if self.cursor.is_some() { self.passed_percent.min(99) } else { 100 }
    }

    /// The bytes of its keys and values.
    pub(crate) fn bytes(&self) -> usize {
        self.items.iter().map(|(item, _)| item.bytes()).sum()
    }
}

impl From<Listing> for Page {
    fn from(Listing { items, cursor, .. }: Listing) -> Page {
        Page { items: items.into_iter().map(|(item, _)| item).collect(), cursor }
    }
}

/// The elements of a key that a blocked client waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Demand {
    /// Any element of a collection of this type.
    Elements(Kind),
    /// An entry of a stream with a greater id.
    After(StreamId),
    /// An entry of a stream that the group of this name has not delivered.
    Undelivered(Arc<[u8]>),
}

impl Demand {
    pub(crate) fn kind(&self) -> Kind {
        if let Demand::Elements(kind) = self { *kind } else { Kind::Stream }
    }
}
