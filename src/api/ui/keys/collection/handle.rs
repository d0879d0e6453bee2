//! The element that an address names.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::window::{Pair, Window};
use crate::api::ui::fields::Fields;
use crate::model::{Kind, Score};
use crate::service::{Collection, CollectionEntry};

/// Longest name in the link of a row.
const LINKED_BYTES: usize = 256;

/// Finds an element again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::api::ui::keys) enum Handle {
    Name(Vec<u8>),
    /// A position in the window's run: for elements of lists, and for names that a link cannot hold.
    Index(usize),
}

/// An element of a collection.
#[derive(Clone, Copy)]
pub(in crate::api::ui::keys) struct Element<'a> {
    entry: &'a CollectionEntry,
    /// The field, the member, or the element of a list.
    pub(in crate::api::ui::keys) name: &'a [u8],
    value: &'a [u8],
}

impl Handle {
    pub(in crate::api::ui::keys) fn of(query: &Fields) -> Option<Handle> {
        let index = || query.number("index").map(|index| Handle::Index(index as usize));
        query.bytes("element").map(|name| Handle::Name(name.to_owned())).or_else(index)
    }

    /// The handle of the element with this name at a position of the run.
    pub(super) fn of_row(kind: Kind, at: usize, name: &[u8]) -> Handle {
        let is_linked = kind != Kind::List && (1..=LINKED_BYTES).contains(&name.len());
        if is_linked { Handle::Name(name.to_owned()) } else { Handle::Index(at) }
    }

    /// Its field in an address.
    pub(super) fn field(&self) -> (&'static str, Vec<u8>) {
        match self {
            Handle::Name(name) => ("element", name.clone()),
            Handle::Index(index) => ("index", index.to_string().into_bytes()),
        }
    }

    pub(in crate::api::ui::keys) fn find<'a>(
        &'a self,
        entry: &'a CollectionEntry,
        window: &Window,
    ) -> Option<Element<'a>> {
        let elements: &Collection = &entry.elements;
        let pair = match self {
            // The entries of a stream cannot be edited.
            _ if elements.kind() == Kind::Stream => return None,
            Handle::Name(name) => (name.as_slice(), elements.get(name)?),
            Handle::Index(index) => window.element(elements, *index)?,
        };
        Some(Element::new(entry, pair))
    }
}

impl<'a> Element<'a> {
    pub(super) fn new(entry: &'a CollectionEntry, (name, value): Pair<'a>) -> Element<'a> {
        Element { entry, name, value }
    }

    fn kind(&self) -> Kind {
        self.entry.elements.kind()
    }

    /// The bytes that the text field edits.
    pub(in crate::api::ui::keys) fn text(&self) -> &'a [u8] {
        if self.kind() == Kind::Hash { self.value } else { self.name }
    }

    /// The score as the shortest text that reads back the same. Empty for other types.
    pub(super) fn score(&self) -> String {
        let score = Score::decode(self.value).filter(|_| self.kind() == Kind::SortedSet);
        match score.map(Score::number) {
            None => String::new(),
            Some(score) if score == 0.0 || (1e-6..1e21).contains(&score.abs()) => score.to_string(),
            Some(score) => format!("{score:e}"),
        }
    }

    /// Identifies the state that a form was filled from. Equal elements of a list differ only in their position,
    /// and any write may shift it, so there the stamp is the version of the list.
    pub(in crate::api::ui::keys) fn stamp(&self) -> u64 {
        if self.kind() == Kind::List {
            return self.entry.version.0;
        }
        let mut hasher = DefaultHasher::new();
        (self.name, self.value).hash(&mut hasher);
        hasher.finish()
    }
}
