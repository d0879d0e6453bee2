//! The list: one page of the keys that match a search.

use std::time::Duration;

use tokio::time::Instant;

use super::order::Natural;
use super::place::Place;
use crate::api::ui::words::{Moment, beginning, count, line, number, size, span};
use crate::model::{Database, Item, Key, Kind, Principal, Timestamp};
use crate::service::{Consistency, Error, Kv, Requester, entry_bytes, remaining};

/// Most keys on a page.
const ROWS: usize = 50;

/// Longest search for the keys of a page. In a large store few may match.
const LOOKING: Duration = Duration::from_secs(2);

/// A list that took more pages of a scan is too costly to read again each second.
const MAX_LIVE_SCANS: usize = 12;

/// Longest key in the list, in letters.
const SHOWN_LETTERS: usize = 200;

/// The list marks keys that expire sooner than this, in milliseconds.
const SOON_MS: u64 = 60_000;

/// The remaining time to live of a key.
#[derive(Clone, Debug)]
pub(super) struct Left {
    pub(super) ms: u64,
    pub(super) text: String,
    pub(super) is_soon: bool,
}

impl Left {
    pub(super) fn new(ms: u64) -> Left {
        Left { ms, text: span(ms), is_soon: ms < SOON_MS }
    }
}

/// A key of the list.
pub(super) struct Row {
    pub(super) name: String,
    pub(super) href: String,
    pub(super) kind: &'static str,
    pub(super) size: String,
    pub(super) version: String,
    pub(super) left: Option<Left>,
    /// Whether the panel beside the list shows it.
    pub(super) is_open: bool,
}

/// A prefix of the tree.
pub(super) struct FolderRow {
    pub(super) name: String,
    /// The address that opens or closes it.
    pub(super) href: String,
    pub(super) keys: String,
    pub(super) size: String,
    /// Its share of the size of the tree.
    pub(super) percent: u64,
    pub(super) is_open: bool,
}

pub(super) enum Line {
    Key(Row),
    Folder(FolderRow),
    /// Leads to the rest of an open folder.
    More {
        text: String,
        href: String,
    },
}

/// A page of keys.
pub(super) struct List {
    /// Each with its depth in the tree.
    pub(super) rows: Vec<(usize, Line)>,
    /// The number of keys on the page.
    pub(super) summary: String,
    /// Whether other pages have more keys.
    pub(super) is_partial: bool,
    pub(super) read: Moment,
    pub(super) first: Option<String>,
    pub(super) previous: Option<String>,
    pub(super) next: Option<String>,
    /// Whether time ran out before the page was full.
    pub(super) is_unfinished: bool,
    /// The address that completes an unfinished tree.
    pub(super) count_all: Option<String>,
    /// The share of the database that this page and the earlier ones have searched.
    pub(super) searched_percent: u8,
    /// Whether it follows changes.
    pub(super) is_live: bool,
}

impl List {
    /// Reads the page at `place`. The panel beside it shows `open`.
    pub(super) async fn read(
        kv: &Kv,
        caller: &Requester,
        place: &Place,
        open: Option<&Key>,
        consistency: Consistency,
    ) -> Result<List, Error> {
        let mut page = Reading {
            kv,
            caller,
            place,
            items: Vec::new(),
            now: Timestamp(0),
            cursor: None,
            percent: 0,
            scans: 0,
        };
        let until = Instant::now() + LOOKING;
        page.add(place.cursor.from, ROWS, consistency).await?;
        let later = kv.keys.later_consistency(consistency);
        while let Some(cursor) = page.cursor
            && page.items.len() < ROWS
            && Instant::now() < until
        {
            page.add(cursor, ROWS - page.items.len(), later).await?;
        }
        let is_unfinished = page.items.len() < ROWS && page.cursor.is_some();
        let next = page.next(until).await?;
        let Reading { mut items, now, percent, scans, .. } = page;
        items.sort_unstable_by(|(a, _), (b, _)| Natural(a.key.as_bytes()).cmp(&Natural(b.key.as_bytes())));
        let has_others = next.is_some() || place.cursor.from > 0;
        Ok(List {
            summary: count(items.len() as u64, "key") + if has_others { " on this page" } else { "" },
            is_partial: has_others,
            rows: items.iter().map(|item| (0, Line::Key(Row::new(item, now, place, open)))).collect(),
            first: None,
            count_all: None,
            read: Moment::new(now, now),
            previous: place.previous().map(|place| place.list()),
            next: next.map(|cursor| place.next(cursor).list()),
            is_unfinished,
            searched_percent: percent,
            is_live: scans <= max_live_scans(kv),
        })
    }
}

/// A database in the selector.
pub(in crate::api::ui) struct Choice {
    pub(in crate::api::ui) database: Database,
    /// `db 1 · 12 keys`.
    pub(in crate::api::ui) title: String,
}

impl Choice {
    /// All databases.
    pub(in crate::api::ui) fn all(kv: &Kv, principal: &Principal) -> Vec<Choice> {
        let counts = kv.databases(principal).unwrap_or_default();
        let shard = kv.shards.is_split().then(|| kv.shards.shard_id());
        let choice = |database| {
            let keys = counts.iter().find(|(known, ..)| *known == database).map(|(_, keys, _)| *keys);
            let keys = match (keys.unwrap_or(0), shard) {
                (keys, Some(shard)) => format!("{} in shard {shard}", count(keys, "key")),
                (0, None) => "empty".to_owned(),
                (keys, None) => count(keys, "key"),
            };
            Choice { database, title: format!("db {database} · {keys}") }
        };
        Database::all().map(choice).collect()
    }
}

/// The keys of a page that have been read so far.
struct Reading<'a> {
    kv: &'a Kv,
    caller: &'a Requester,
    place: &'a Place,
    items: Vec<(Item, Kind)>,
    now: Timestamp,
    cursor: Option<u64>,
    percent: u8,
    /// The pages of the scan that it has taken.
    scans: usize,
}

impl Reading<'_> {
    async fn add(&mut self, cursor: u64, limit: usize, consistency: Consistency) -> Result<(), Error> {
        let (page, now) = self
            .kv
            .keys
            .search(self.caller, self.place.database, &self.place.search, cursor, limit, consistency)
            .await?;
        (self.percent, self.scans) = (page.progress_percent(), self.scans + 1);
        self.items.extend(page.items);
        (self.now, self.cursor) = (self.now.max(now), page.cursor);
        tokio::task::yield_now().await;
        Ok(())
    }

    /// The cursor of the next page. `None` if there are no more keys.
    async fn next(&mut self, until: Instant) -> Result<Option<u64>, Error> {
        let mut ahead = Reading { items: Vec::new(), ..*self };
        while let Some(cursor) = ahead.cursor
            && ahead.items.is_empty()
            && Instant::now() < until
        {
            ahead.add(cursor, 1, Consistency::Stale).await?;
        }
        self.scans = ahead.scans;
        let is_end = ahead.items.is_empty() && ahead.cursor.is_none();
        Ok(if is_end { None } else { self.cursor })
    }
}

impl Row {
    pub(super) fn new((item, kind): &(Item, Kind), now: Timestamp, place: &Place, open: Option<&Key>) -> Row {
        Row {
            name: shown_name(item.key.as_bytes()),
            href: place.key(item.key.as_bytes()),
            kind: kind.name(),
            size: size(memory(item)),
            version: number(item.version.0),
            left: remaining(item.deadline, now).map(Left::new),
            is_open: open == Some(&item.key),
        }
    }
}

/// The bytes that a key counts towards the store's limit, as on the Memory page.
pub(super) fn memory(item: &Item) -> u64 {
    entry_bytes(item.key.as_bytes().len(), item.size as usize)
}

pub(super) fn shown_name(name: &[u8]) -> String {
    beginning(&line(name), SHOWN_LETTERS)
}

pub(super) fn max_live_scans(kv: &Kv) -> usize {
    MAX_LIVE_SCANS + kv.resharding.several_shards().map_or(0, |all| all.shards.len())
}
