//! The tiles: current rates and values, with the totals below them.

use serde_json::{Value, json};

use super::charts::{Unit, hit_percent};
use super::roster::Roster;
use crate::api::ui::words::{count, number, size, span};
use crate::service::{ClusterPoint, ClusterStats, Percentiles};

/// The threshold of the alert `KvorumSlowDisk`.
const SLOW_SYNC_MS: f64 = 100.0;

/// The title of the tile that offers a compaction.
const WAL_SIZE: &str = "WAL size";

/// A value with an explanation.
pub(in crate::api::ui) struct Tile {
    pub(super) title: &'static str,
    pub(super) value: String,
    pub(super) note: String,
    pub(super) is_bad: bool,
    /// The used share of its limit in percent, if it has a limit.
    pub(super) share: Option<u64>,
}

impl Tile {
    pub(super) fn is_wal_size(&self) -> bool {
        self.title == WAL_SIZE
    }
}

/// The tiles of one moment.
pub(in crate::api::ui) struct Latest {
    pub(super) tiles: [Tile; 12],
    /// Names the shards and nodes that do not respond; empty if all do.
    pub(in crate::api::ui) warning: String,
}

impl Latest {
    /// `rates` is the latest interval, if there is one.
    pub(in crate::api::ui) fn new(
        stats: &ClusterStats,
        rates: Option<&ClusterPoint>,
        roster: &Roster,
    ) -> Latest {
        let totals = stats.totals();
        let total = |name: &str| totals.map_or(0, |totals| totals.figure(name) as u64);
        let rate = |name: &str| rates.map_or(0.0, |rates| rates.figure(name));

        let tile = |title, value, note| match totals {
            Some(_) => Tile { title, value, note, is_bad: false, share: None },
            None => Tile { title, value: "–".to_owned(), note: String::new(), is_bad: false, share: None },
        };
        let counter = |title, names: &[&str]| {
            let in_all = number(names.iter().map(|name| total(name)).sum());
            tile(
                title,
                Unit::PerSecond.written(names.iter().map(|name| rate(name)).sum()),
                format!("{in_all} in all"),
            )
        };
        let latency = |title, times: Option<Percentiles>| match times {
            Some(times) => tile(
                title,
                Unit::Millis.written(times.p99_ms),
                format!("p50: {}", Unit::Millis.written(times.p50_ms)),
            ),
            None => tile(title, "–".to_owned(), "idle".to_owned()),
        };
        let current_ratio = rates.and_then(|rates| hit_percent(rates));
        let period = if current_ratio.is_some() { "now" } else { "overall" };
        let hit_ratio = current_ratio.or(totals.as_ref().and_then(hit_percent));
        let hit_ratio = hit_ratio.map_or("–".to_owned(), |percent| Unit::Percent.written(percent));
        let (bytes, max_bytes) = (total("bytes"), total("max_bytes"));
        let limit = if max_bytes > 0 { format!("of {}", size(max_bytes)) } else { "no limit".to_owned() };
        let uptimes_s: Vec<u64> = stats.current().map(|sample| sample.figure("uptime_seconds")).collect();
        let (wal_note, uptime_note) = match uptimes_s.iter().min().filter(|_| uptimes_s.len() > 1) {
            Some(shortest_s) => ("largest of the nodes", format!("shortest: {}", span(shortest_s * 1_000))),
            None => ("on disk", "since the last start".to_owned()),
        };
        let syncs = rates.and_then(|rates| rates.syncs);
        let tiles = [
            counter("Operations", &["gets", "sets", "deletes", "others"]),
            tile("Hit ratio", hit_ratio, format!("{period} · {} in all", count(total("hits"), "hit"))),
            latency("Latency p99", rates.and_then(|rates| rates.requests)),
            Tile { is_bad: stats.errors > 0, ..tile("Errors", number(stats.errors), causes(stats)) },
            tile("Clients", number(stats.clients), "open connections".to_owned()),
            tile("Keys", number(total("keys")), format!("{} with a TTL", number(stats.expiring))),
            Tile {
                share: (bytes * 100).checked_div(max_bytes).map(|share| share.min(100)),
                ..tile("Memory", size(bytes), limit)
            },
            Tile { is_bad: rate("evictions") > 0.0, ..counter("Evictions", &["evictions"]) },
            counter("Expirations", &["expirations"]),
            Tile {
                is_bad: syncs.is_some_and(|syncs| syncs.p99_ms > SLOW_SYNC_MS),
                ..latency("WAL fsync p99", syncs)
            },
            tile(WAL_SIZE, size(total("wal_bytes")), wal_note.to_owned()),
            tile("Uptime", span(total("uptime_seconds") * 1_000), uptime_note),
        ];
        Latest { tiles, warning: roster.warning(stats) }
    }

    /// The tiles for `assets/charts.js`.
    pub(in crate::api::ui) fn to_json(&self) -> Value {
        let tile = |tile: &Tile| json!({ "value": tile.value, "note": tile.note, "bad": tile.is_bad, "share": tile.share });
        json!({ "tiles": self.tiles.iter().map(tile).collect::<Vec<_>>() })
    }
}

/// As in `out-of-memory: 1,635 · no-leader: 3`, the most frequent first.
fn causes(stats: &ClusterStats) -> String {
    let mut causes = Vec::from_iter(&stats.errors_by_code);
    if causes.is_empty() {
        return "commands and logins".to_owned();
    }
    causes.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let causes = causes.into_iter().map(|(code, count)| format!("{code}: {}", number(*count)));
    Vec::from_iter(causes).join(" · ")
}
