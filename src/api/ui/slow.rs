//! The slow log.

use askama::Template;
use poem::Response;

use super::context::Context;
use super::fields::key_link;
use super::frame::{Frame, Section, page};
use super::stats::{Roster, View};
use super::visit::Visit;
use super::words::{Moment, excerpt, number, size};
use crate::model::{Database, Timestamp};
use crate::service::{Error, HistoryEntry};

/// Shown bytes of a key.
const KEY_BYTES: usize = 120;

/// The page.
#[derive(Template)]
#[template(path = "slow.html", config = "src/api/ui/templates/askama.toml")]
struct SlowPage {
    frame: Frame,
    /// Shortest duration of a slow request, in milliseconds.
    limit_ms: u128,
    /// Whether the visitor may see keys and clients.
    has_details: bool,
    has_sizes: bool,
    filter: String,
    absent: String,
    rows: Vec<Row>,
}

struct Row {
    at: Moment,
    node: String,
    operation: String,
    /// The first key, and the address of its page.
    key: Option<(String, String)>,
    user: String,
    token_label: String,
    address: String,
    took: String,
    /// Its share of the longest duration, in percent.
    share: u64,
    size: String,
}

/// Shows the newest slow requests of all nodes.
pub(super) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let filter = visit.query.shown("filter").trim();
    let (stats, has_details) = context.gate.cluster_slow(&visit.principal, filter).await?;
    let roster = Roster::new(context, View::new(visit)).await?;
    let longest_us = stats.log.iter().map(|(_, entry)| entry.duration_us).max().unwrap_or(0).max(1);
    let row = |(member, entry): (_, HistoryEntry)| {
        let database = Database::new(u64::from(entry.database)).ok().filter(|_| !entry.target.is_empty());
        Row {
            at: Moment::new(Timestamp(entry.at_ms), stats.now),
            node: roster.name(member),
            operation: entry.action.replace('|', " ").to_uppercase(),
            key: database
                .map(|database| (excerpt(&entry.target, KEY_BYTES), key_link(database, &entry.target))),
            user: entry.user,
            token_label: entry.token_label,
            address: entry.address,
            took: format!("{} ms", number(entry.duration_us / 1_000)),
            share: entry.duration_us * 100 / longest_us,
            size: if entry.value_bytes == 0 { String::new() } else { size(entry.value_bytes) },
        }
    };
    Ok(page(&SlowPage {
        frame: Frame::new(context, visit, Section::Slow).await,
        limit_ms: context.kv()?.slow_limit().as_millis(),
        has_details,
        has_sizes: stats.log.iter().any(|(_, entry)| entry.value_bytes > 0),
        filter: filter.to_owned(),
        absent: roster.absent(&stats),
        rows: stats.log.into_iter().map(row).collect(),
    }))
}
