//! The tree: the keys with a prefix, in order and in folders. The store has no order, so each page scans all of them.

use std::time::Duration;

use tokio::time::Instant;

use super::level::{Folder, Level, MAX_DEPTH, MAX_ENTRIES};
use super::list::{FolderRow, Line, List, Row, max_live_scans, memory, shown_name};
use super::order::Natural;
use super::place::Place;
use crate::api::ui::words::{Moment, count, number, size};
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Key, Timestamp};
use crate::service::{Consistency, Error, Kv, Requester};

/// After this time the page shows the keys that it has counted so far.
const SCAN_TIME: Duration = Duration::from_millis(750);

/// The same after "Count all keys".
const FULL_SCAN_TIME: Duration = Duration::from_secs(50);

/// Reads the page at `place`. The panel beside it shows `open`.
pub(super) async fn read(
    kv: &Kv,
    caller: &Requester,
    place: &Place,
    open: Option<&Key>,
    mut consistency: Consistency,
) -> Result<List, Error> {
    let top = || Level::top(place.search.prefix(), &place.tree.after);
    let mut level = top();
    // A tree that fits on the page starts with all folders open.
    let mut unfolded = top();
    let mut rows = Rows { place, open, now: Timestamp(0), bytes: 0, at_least: "", lines: Vec::new() };
    let until = Instant::now() + if place.tree.counts_all { FULL_SCAN_TIME } else { SCAN_TIME };
    let live_scans = max_live_scans(kv);
    let mut cursor = Some(0);
    let mut keys = 0;
    let mut scans = 0;
    let mut searched_percent = 0;
    while let Some(from) = cursor.filter(|_| scans <= live_scans || Instant::now() < until) {
        let (page, now) =
            kv.keys.search(caller, place.database, &place.search, from, MAX_SCAN_ITEMS, consistency).await?;
        for found in &page.items {
            keys += 1;
            rows.bytes += memory(&found.0);
            level.add(found, &|name| place.tree.opened.iter().any(|opened| opened == name));
            if keys <= MAX_ENTRIES {
                unfolded.add(found, &|name| !place.tree.closed.iter().any(|closed| closed == name));
            }
        }
        rows.now = rows.now.max(now);
        searched_percent = page.progress_percent();
        cursor = page.cursor;
        scans += 1;
        consistency = kv.keys.later_consistency(consistency);
        tokio::task::yield_now().await;
    }
    rows.at_least = if cursor.is_some() { "≥ " } else { "" };
    rows.add_level(if keys <= MAX_ENTRIES { &unfolded } else { &level });
    Ok(List {
        summary: format!("{}{} · {}", rows.at_least, count(keys as u64, "key"), size(rows.bytes)),
        rows: rows.lines,
        is_partial: false,
        read: Moment::new(rows.now, rows.now),
        first: (!place.tree.after.is_empty()).then(|| place.after(b"").list()),
        previous: None,
        next: (level.further_keys > 0).then(|| place.after(level.last()).list()),
        is_unfinished: cursor.is_some(),
        count_all: cursor.map(|_| place.counting_all().list()),
        searched_percent,
        is_live: scans <= live_scans,
    })
}

struct Rows<'a> {
    place: &'a Place,
    open: Option<&'a Key>,
    now: Timestamp,
    /// The size of all keys with the prefix.
    bytes: u64,
    /// Marks the figures of an unfinished scan.
    at_least: &'static str,
    lines: Vec<(usize, Line)>,
}

impl Rows<'_> {
    fn add_level(&mut self, level: &Level) {
        let mut leaves: Vec<_> = level.leaves.values().collect();
        for (Natural(name), folder) in &level.folders {
            match folder.keys {
                1 => leaves.push(&folder.first),
                _ => self.add_folder(name, folder, level.depth),
            }
        }
        leaves.sort_unstable_by_key(|(item, _)| Natural(item.key.as_bytes()));
        for leaf in leaves {
            self.lines.push((level.depth, Line::Key(Row::new(leaf, self.now, self.place, self.open))));
        }
    }

    fn add_folder(&mut self, name: &[u8], folder: &Folder, depth: usize) {
        let is_open = folder.inside.is_some();
        let target =
            if depth < MAX_DEPTH { self.place.with_folder(name, !is_open) } else { self.place.within(name) };
        let beside = self.open.map_or(&[][..], Key::as_bytes);
        let row = FolderRow {
            name: shown_name(name),
            href: target.key(beside),
            keys: format!("{}{}", self.at_least, count(folder.keys, "key")),
            size: size(folder.bytes),
            percent: 100 * folder.bytes / self.bytes.max(1),
            is_open,
        };
        self.lines.push((depth, Line::Folder(row)));
        let Some(inside) = &folder.inside else { return };
        self.add_level(inside);
        if inside.further_keys > 0 {
            let text = format!("{}{} more", self.at_least, number(inside.further_keys));
            self.lines.push((
                inside.depth,
                Line::More { text, href: self.place.within(name).after(inside.last()).key(beside) },
            ));
        }
    }
}
