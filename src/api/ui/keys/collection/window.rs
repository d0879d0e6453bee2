//! The page of elements that an address names.
//!
//! Lists, sorted sets and streams have one run of elements, in which a page starts at a rank. Hashes and sets have a
//! run for each scan cursor. A run is longer than a page if the collection is small, because a scan then returns all
//! of it. With a pattern, a run has the matches of a longer scan, also in a sorted set.

use std::ops::Range;

use crate::api::ui::fields::Fields;
use crate::api::ui::keys::order::Natural;
use crate::api::ui::keys::place::Cursor;
use crate::model::{Kind, glob};
use crate::service::{Collection, Stream};

/// Most elements on a page.
pub(super) const ROWS: usize = 25;

/// Bytes of a name that decide its place in a run.
const SORTED_BYTES: usize = 256;

/// A search scans this many elements at a time. Until a page is full, it goes on for up to [`MAX_SEARCH_STEPS`].
const SEARCHED_ELEMENTS: usize = 2_000;
const MAX_SEARCH_STEPS: usize = 100;

/// The fields of the cursor in an address.
const CURSOR: [&str; 2] = ["cursor", "cursors"];

/// The name and the value of an element. Lists and sets have only names.
pub(super) type Pair<'a> = (&'a [u8], &'a [u8]);

/// The start of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::api::ui::keys) struct Window {
    cursor: Cursor,
    /// The position in the run.
    pub(super) at: usize,
    /// The names to show, as for `SCAN MATCH`. Empty for all.
    pub(in crate::api::ui::keys) pattern: String,
}

/// The elements of a page, and its neighbours.
pub(super) struct Page<'a> {
    pub(super) window: Window,
    pub(super) elements: Vec<Pair<'a>>,
    pub(super) previous: Option<Window>,
    pub(super) next: Option<Window>,
    /// Only where pages start at ranks.
    pub(super) last: Option<Window>,
}

/// A part of a run.
struct Slice<'a> {
    elements: Vec<Pair<'a>>,
    /// The length of the whole run.
    length: usize,
    /// The cursor of the next run, or 0.
    next: u64,
}

impl Window {
    pub(in crate::api::ui::keys) fn of(query: &Fields) -> Window {
        Window {
            cursor: Cursor::of(query, CURSOR),
            at: query.number("at").unwrap_or(0) as usize,
            pattern: query.shown("names").to_owned(),
        }
    }

    /// The first page of the names that match.
    pub(in crate::api::ui::keys) fn matching(pattern: &str) -> Window {
        Window { pattern: pattern.to_owned(), ..Window::default() }
    }

    /// Whether its pages start at ranks.
    pub(super) fn is_ranked(&self, kind: Kind) -> bool {
        matches!(kind, Kind::List | Kind::Stream) || kind == Kind::SortedSet && self.pattern.is_empty()
    }

    /// The page that holds a rank.
    pub(in crate::api::ui::keys) fn around(rank: usize) -> Window {
        Window { at: rank - rank % ROWS, ..Window::default() }
    }

    pub(super) fn fields(&self) -> Vec<(&'static str, String)> {
        let at = if self.at == 0 { String::new() } else { self.at.to_string() };
        self.cursor.fields(CURSOR).into_iter().chain([("at", at), ("names", self.pattern.clone())]).collect()
    }

    /// Reads the page. If the run ends before it, reads the last page of the run.
    pub(super) fn page<'a>(&self, collection: &'a Collection) -> Page<'a> {
        let Slice { elements, length, next } = self.slice(collection, self.at..self.at.saturating_add(ROWS));
        let moved = |at| Window { at, ..self.clone() };
        let last = moved(Window::around(length.saturating_sub(1)).at);
        if elements.is_empty() && self.at > 0 {
            return last.page(collection);
        }
        let run = |cursor| Window { cursor, ..Window::matching(&self.pattern) };
        let has_more = self.at + ROWS < length;
        Page {
            window: self.clone(),
            elements,
            previous: match self.at {
                0 => self.cursor.previous().map(run),
                at => Some(moved(at.saturating_sub(ROWS))),
            },
            next: match has_more {
                true => Some(moved(self.at + ROWS)),
                false => (next != 0).then(|| run(self.cursor.next(next))),
            },
            last: (has_more && self.is_ranked(collection.kind())).then_some(last),
        }
    }

    /// The element at a position of the run.
    pub(super) fn element<'a>(&self, collection: &'a Collection, at: usize) -> Option<Pair<'a>> {
        self.slice(collection, at..at.saturating_add(1)).elements.pop()
    }

    fn slice<'a>(&self, collection: &'a Collection, range: Range<usize>) -> Slice<'a> {
        if self.is_ranked(collection.kind()) {
            let run = ranks(collection);
            let range = run.start.saturating_add(range.start)..run.start.saturating_add(range.end);
            return Slice { elements: collection.range(range).collect(), length: run.len(), next: 0 };
        }
        let (mut run, next) = self.scan(collection);
        run.sort_by_key(|(name, _)| Natural(name.get(..SORTED_BYTES).unwrap_or(name)));
        let length = run.len();
        Slice { elements: run.into_iter().skip(range.start).take(range.len()).collect(), length, next }
    }

    /// The elements of the run, and the cursor of the next one.
    fn scan<'a>(&self, collection: &'a Collection) -> (Vec<Pair<'a>>, u64) {
        let mut cursor = self.cursor.from;
        if self.pattern.is_empty() {
            let (run, next) = collection.scan(cursor, ROWS);
            return (run.collect(), next);
        }
        let mut matches = Vec::new();
        for _ in 0..MAX_SEARCH_STEPS {
            let (part, next) = collection.scan(cursor, SEARCHED_ELEMENTS);
            matches.extend(part.filter(|(name, _)| glob::matches(self.pattern.as_bytes(), name)));
            cursor = next;
            if cursor == 0 || matches.len() >= ROWS {
                break;
            }
        }
        (matches, cursor)
    }
}

/// The ranks of the elements that pages show. Those of a stream are its entries, which come last.
pub(super) fn ranks(collection: &Collection) -> Range<usize> {
    if collection.kind() == Kind::Stream {
        Stream::new(collection.clone()).all()
    } else {
        0..collection.len()
    }
}
