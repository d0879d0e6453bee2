//! Listings in byte order, with folders.
//!
//! A key's *name* in a listing is its folder if it has one, and else the key. Pages and cursors order these names.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::limits::MAX_SCAN_BYTES;
use super::{Database, Item, Kind, Position, Timestamp};

/// Asks for a page of an ordered listing.
#[derive(Clone, Debug)]
pub(crate) struct OrderedScan {
    pub(crate) database: Database,
    pub(crate) prefix: Bytes,
    /// A key with this text after the prefix lies in the folder that ends there. Empty for no folders.
    pub(crate) delimiter: String,
    /// The page has no name below this.
    pub(crate) from: Bytes,
    pub(crate) limit: usize,
    /// Whether strings come with their values.
    pub(crate) values: bool,
}

/// The keys and the folders of a page, each in order.
#[derive(Debug, Default)]
pub(crate) struct OrderedPage {
    pub(crate) items: Vec<(Item, Kind)>,
    pub(crate) folders: Vec<Bytes>,
    /// The `from` of the next page, which is the shortest text between the two. `None` at the end.
    pub(crate) next: Option<Bytes>,
}

/// A page of one shard.
pub(crate) struct ShardPage {
    pub(crate) page: OrderedPage,
    pub(crate) position: Position,
    /// The time from which the times to live count.
    pub(crate) now: Timestamp,
}

/// The lowest names of a page among keys that come in any order.
pub(crate) struct Window<'a> {
    scan: &'a OrderedScan,
    names: BTreeSet<Bytes>,
    bytes: usize,
    /// The window has every name below this, and no other.
    end: Option<Bytes>,
}

impl OrderedScan {
    /// The folder of a key with the prefix.
    pub(crate) fn folder<'k>(&self, key: &'k [u8]) -> Option<&'k [u8]> {
        if self.delimiter.is_empty() {
            return None;
        }
        let delimiter = self.delimiter.as_bytes();
        let at = key.get(self.prefix.len()..)?.windows(delimiter.len()).position(|part| part == delimiter)?;
        Some(&key[..self.prefix.len() + at + delimiter.len()])
    }
}

impl OrderedPage {
    /// One page from the pages of all shards.
    pub(crate) fn merge(scan: &OrderedScan, parts: Vec<OrderedPage>) -> OrderedPage {
        let end = parts.iter().filter_map(|part| part.next.clone()).min();
        let mut window = Window { end, ..Window::new(scan) };
        let mut items = BTreeMap::new();
        for part in parts {
            part.folders.iter().for_each(|folder| window.add(folder));
            for found in part.items {
                window.add(found.0.key.as_bytes());
                items.insert(found.0.key.clone().into_bytes(), found);
            }
        }
        window.into_page(|key| items.remove(key))
    }

    /// The bytes of its keys, values and folders.
    pub(crate) fn bytes(&self) -> usize {
        let items: usize = self.items.iter().map(|(item, _)| item.bytes()).sum();
        items + self.folders.iter().map(Bytes::len).sum::<usize>()
    }
}

impl Window<'_> {
    pub(crate) fn new(scan: &OrderedScan) -> Window<'_> {
        Window { scan, names: BTreeSet::new(), bytes: 0, end: None }
    }

    /// Whether a further page follows.
    pub(crate) fn is_full(&self) -> bool {
        self.end.is_some()
    }

    /// Adds the name of a key with the prefix.
    pub(crate) fn add(&mut self, key: &[u8]) {
        let name = self.scan.folder(key).unwrap_or(key);
        let is_outside = name < &self.scan.from[..] || self.end.as_deref().is_some_and(|end| name >= end);
        if is_outside || self.names.contains(name) {
            return;
        }
        self.names.insert(Bytes::copy_from_slice(name));
        self.bytes += name.len();
        while (self.names.len() > self.scan.limit || self.bytes > MAX_SCAN_BYTES)
            && let Some(last) = self.names.pop_last()
        {
            self.bytes -= last.len();
            self.end = Some(last);
        }
    }

    /// The page with the keys that `find` has.
    pub(crate) fn into_page(self, mut find: impl FnMut(&Bytes) -> Option<(Item, Kind)>) -> OrderedPage {
        let (mut page, mut bytes) = (OrderedPage::default(), 0);
        let (mut last, mut end) = (None, self.end);
        for name in self.names {
            if bytes >= MAX_SCAN_BYTES {
                end = Some(name);
                break;
            }
            if self.scan.folder(&name).is_some() {
                bytes += name.len();
                page.folders.push(name.clone());
            } else if let Some(found) = find(&name) {
                bytes += found.0.bytes();
                page.items.push(found);
            }
            last = Some(name);
        }
        page.next = end.map(|mut end| {
            if let Some(last) = last {
                let shared = last.iter().zip(&end).take_while(|(ours, theirs)| ours == theirs).count();
                end.truncate(shared + 1);
            }
            end
        });
        page
    }
}
