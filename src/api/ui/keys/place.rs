//! The browser's place in the list of keys.

use crate::api::ui::fields::{Fields, link_in};
use crate::model::{Database, Key, Kind};
use crate::service::{Error, Search};

/// Most earlier pages that a link remembers.
const TRAIL: usize = 20;

/// Maximum number of opened folders that a link remembers, and of closed ones.
const MAX_FOLDERS: usize = 8;

/// The fields of the list's cursor in an address.
const CURSOR: [&str; 2] = ["from", "trail"];

/// A page of a scan, and the way back from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Cursor {
    /// The cursor of the page, 0 for the first.
    pub(super) from: u64,
    /// The cursors of the pages before it.
    trail: Vec<u64>,
}

/// A database, a search and a page of its keys.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) database: Database,
    /// Its text is the field `prefix` of an address.
    pub(super) search: Search,
    pub(super) cursor: Cursor,
    pub(super) tree: TreeState,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TreeState {
    pub(super) opened: Vec<Vec<u8>>,
    pub(super) closed: Vec<Vec<u8>>,
    /// The last entry of the previous page.
    pub(super) after: Vec<u8>,
    pub(super) counts_all: bool,
}

impl Cursor {
    /// Reads the fields with these names.
    pub(super) fn of(query: &Fields, [from, trail]: [&str; 2]) -> Cursor {
        let trail = query.shown(trail).split(',').filter_map(|cursor| cursor.parse().ok());
        Cursor { from: query.number(from).unwrap_or(0), trail: trail.collect() }
    }

    /// Its fields under these names.
    pub(super) fn fields(&self, [from, trail]: [&'static str; 2]) -> [(&'static str, String); 2] {
        [
            (from, if self.from == 0 { String::new() } else { self.from.to_string() }),
            (trail, self.trail.iter().map(u64::to_string).collect::<Vec<_>>().join(",")),
        ]
    }

    /// The page that begins at `from`, seen from this one.
    pub(super) fn next(&self, from: u64) -> Cursor {
        let mut trail = self.trail.clone();
        trail.push(self.from);
        let surplus = trail.len().saturating_sub(TRAIL);
        Cursor { from, trail: trail.split_off(surplus) }
    }

    /// The page before this one; `None` on the first.
    pub(super) fn previous(&self) -> Option<Cursor> {
        let mut trail = self.trail.clone();
        // The trail is empty after a link from elsewhere, but there are earlier pages.
        let from = trail.pop().or_else(|| (self.from > 0).then_some(0))?;
        Some(Cursor { from, trail })
    }
}

impl Place {
    /// Reads the place in an address.
    pub(super) fn of(query: &Fields) -> Result<Place, Error> {
        let text = query.bytes("prefix").unwrap_or_default().to_owned();
        let kind = query.bytes("type").filter(|name| !name.is_empty()).map(|name| {
            let names = || Kind::ALL.map(Kind::name).join(", ");
            Kind::named(name)
                .ok_or_else(|| Error::InvalidArgument(format!("the type must be one of {}", names())))
        });
        let search = Search { text, kind: kind.transpose()?, is_literal: query.bytes("literal").is_some() };
        let tree = TreeState {
            opened: query.all("opened").take(MAX_FOLDERS).collect(),
            closed: query.all("closed").take(MAX_FOLDERS).collect(),
            after: query.bytes("past").unwrap_or_default().to_owned(),
            counts_all: query.bytes("whole").is_some(),
        };
        Ok(Place { database: query.database()?, search, tree, cursor: Cursor::of(query, CURSOR) })
    }

    /// The key of this name in the database.
    pub(super) fn named(&self, name: &[u8]) -> Result<Key, Error> {
        Ok(Key::new(name.to_owned())?.in_database(self.database))
    }

    /// The first page of all keys of the database.
    pub(super) fn all(&self) -> Place {
        Place { database: self.database, ..Place::default() }
    }

    /// The first page of all keys with the prefix that every match has.
    pub(super) fn widened(&self) -> Place {
        self.within(self.search.prefix())
    }

    pub(super) fn within(&self, prefix: &[u8]) -> Place {
        Place { search: Search::of_prefix(prefix), ..self.all() }
    }

    /// A pattern or a type gets a plain list, which need not scan all keys.
    pub(super) fn is_tree(&self) -> bool {
        self.search.is_prefix() && self.cursor.from == 0
    }

    pub(super) fn is_all(&self) -> bool {
        self.search == Search::default() && self.cursor.from == 0 && self.tree.after.is_empty()
    }

    /// The page of the tree behind this entry.
    pub(super) fn after(&self, name: &[u8]) -> Place {
        Place { tree: TreeState { after: name.to_vec(), ..self.tree.clone() }, ..self.clone() }
    }

    pub(super) fn counting_all(&self) -> Place {
        Place { tree: TreeState { counts_all: true, ..self.tree.clone() }, ..self.clone() }
    }

    /// Opens or closes a folder. Beyond the maximum, the oldest choice outside its path is forgotten.
    pub(super) fn with_folder(&self, name: &[u8], is_open: bool) -> Place {
        let mut tree = self.tree.clone();
        tree.opened.retain(|other| !other.starts_with(name));
        tree.closed.retain(|other| other != name);
        let chosen = if is_open { &mut tree.opened } else { &mut tree.closed };
        if chosen.len() == MAX_FOLDERS {
            chosen.remove(chosen.iter().position(|other| !name.starts_with(other)).unwrap_or(0));
        }
        chosen.push(name.to_vec());
        Place { tree, ..self.clone() }
    }

    /// The first page of the same keys.
    pub(super) fn first(&self) -> Place {
        Place { cursor: Cursor::default(), ..self.clone() }
    }

    /// The page that begins at `cursor`, seen from this one.
    pub(super) fn next(&self, cursor: u64) -> Place {
        Place { cursor: self.cursor.next(cursor), ..self.clone() }
    }

    /// The page before this one; `None` on the first.
    pub(super) fn previous(&self) -> Option<Place> {
        Some(Place { cursor: self.cursor.previous()?, ..self.clone() })
    }

    /// The address of the list.
    pub(super) fn list(&self) -> String {
        self.link("/keys", &[])
    }

    /// The address of a key beside the list.
    pub(super) fn key(&self, key: &[u8]) -> String {
        self.link("/keys", &[("key", key)])
    }

    /// An address that keeps the place.
    pub(super) fn link(&self, path: &str, more: &[(&str, &[u8])]) -> String {
        let cursor = self.cursor.fields(CURSOR);
        let kind = self.search.kind.map_or("", Kind::name);
        let mut fields: Vec<(&str, &[u8])> = vec![("prefix", &self.search.text), ("type", kind.as_bytes())];
        fields.extend(cursor.iter().map(|(name, value)| (*name, value.as_bytes())));
        fields.extend(self.tree.opened.iter().map(|name| ("opened", name.as_slice())));
        fields.extend(self.tree.closed.iter().map(|name| ("closed", name.as_slice())));
        fields.push(("literal", if self.search.is_literal { b"1" } else { b"" }));
        fields.push(("past", &self.tree.after));
        fields.push(("whole", if self.tree.counts_all { b"1" } else { b"" }));
        fields.extend(more);
        link_in(self.database, path, &fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn followed(link: &str) -> Place {
        Place::of(&Fields::parse(link.split_once('?').map_or("", |(_, query)| query).as_bytes()))
            .expect("a place")
    }

    /// Goal: links alone lead through the pages and back again.
    #[test]
    fn the_way_back_is_kept() {
        let database = Database::new(3).expect("a database");
        let search = Search { text: b"a b".to_vec(), kind: Some(Kind::Hash), is_literal: true };
        let first = Place { database, search, ..Place::default() };
        let second = followed(&first.next(7).list());
        let third = followed(&second.next(99).key(b"x&y"));
        assert_eq!((third.cursor.from, &third.search), (99, &first.search));
        let back = third.previous().expect("a page before");
        assert_eq!(back, second);
        assert_eq!(back.previous().expect("a page before"), first);
        assert_eq!(first.previous(), None);
        let far = (1..100).fold(first, |place, cursor| place.next(cursor));
        assert_eq!(far.cursor.trail.len(), TRAIL);
    }
}
