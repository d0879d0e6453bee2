//! The tiles: totals and current values, with the latest rates below them.

use serde_json::{Value, json};

use super::charts::{Unit, hit_percent};
use super::roster::Roster;
use crate::service::{ClusterStats, Point};
use crate::ui::words::{count, number, size, span};

/// A value with an explanation.
pub(in crate::ui) struct Tile {
    pub(super) title: &'static str,
    pub(super) value: String,
    pub(super) note: String,
    pub(super) is_bad: bool,
    /// The used share of its limit in percent, if it has a limit.
    pub(super) share: Option<u64>,
}

/// The tiles of one moment.
pub(in crate::ui) struct Latest {
    pub(super) tiles: [Tile; 8],
    /// Names the shards and nodes that do not respond; empty if all do.
    pub(super) warning: String,
}

impl Latest {
    /// `rates` is the latest interval, if there is one.
    pub(in crate::ui) fn new(stats: &ClusterStats, rates: Option<&Point>, roster: &Roster) -> Latest {
        let totals = stats.totals();
        let total = |name: &str| totals.map_or(0, |totals| totals.figure(name) as u64);
        let rate = |name: &str| rates.map_or(0.0, |rates| rates.figure(name));
        let per_second = |rate| format!("{} now", Unit::PerSecond.written(rate));
        let tile = |title, value, note| match totals {
            Some(_) => Tile { title, value, note, is_bad: false, share: None },
            None => Tile { title, value: "–".to_owned(), note: String::new(), is_bad: false, share: None },
        };
        let operations = ["gets", "sets", "deletes", "others"];
        let hit_ratio = totals.as_ref().and_then(hit_percent).map_or("no reads yet".to_owned(), |percent| {
            format!(
                "{} of {}",
                Unit::Percent.written(percent),
                count(total("hits") + total("misses"), "read")
            )
        });
        let (bytes, max_bytes) = (total("bytes"), total("max_bytes"));
        let limit = if max_bytes > 0 { format!("of {}", size(max_bytes)) } else { "no limit".to_owned() };
        let uptimes_s: Vec<u64> = stats.current().map(|sample| sample.figure("uptime_seconds")).collect();
        let (wal_note, uptime_note) = match uptimes_s.iter().min().filter(|_| uptimes_s.len() > 1) {
            Some(shortest_s) => ("largest of the nodes", format!("shortest: {}", span(shortest_s * 1_000))),
            None => ("on disk", "since the last start".to_owned()),
        };
        let tiles = [
            tile(
                "Operations",
                number(operations.map(total).iter().sum()),
                per_second(operations.map(rate).iter().sum()),
            ),
            tile("Hits", number(total("hits")), hit_ratio),
            Tile {
                is_bad: rate("evictions") > 0.0,
                ..tile("Evictions", number(total("evictions")), per_second(rate("evictions")))
            },
            tile("Expirations", number(total("expirations")), per_second(rate("expirations"))),
            tile("Keys", number(total("keys")), format!("{} with a TTL", number(stats.expiring))),
            Tile {
                share: (bytes * 100).checked_div(max_bytes).map(|share| share.min(100)),
                ..tile("Memory", size(bytes), limit)
            },
            tile("WAL size", size(total("wal_bytes")), wal_note.to_owned()),
            tile("Uptime", span(total("uptime_seconds") * 1_000), uptime_note),
        ];
        Latest { tiles, warning: roster.warning(stats) }
    }

    /// The tiles and the warning for `assets/charts.js`.
    pub(in crate::ui) fn to_json(&self) -> Value {
        let tile = |tile: &Tile| json!({ "value": tile.value, "note": tile.note, "bad": tile.is_bad, "share": tile.share });
        json!({ "tiles": self.tiles.iter().map(tile).collect::<Vec<_>>(), "warning": self.warning })
    }
}
