//! The slow log.

use askama::Template;
use poem::Response;

use super::context::Context;
use super::fields::key_link;
use super::frame::{Frame, Section, page};
use super::visit::Visit;
use super::words::{Moment, excerpt, size};
use crate::model::Key;
use crate::service::{Error, Slow, SlowDetails};

/// Most requests on the page.
const ROWS: usize = 100;

/// Shown bytes of a key.
const KEY_BYTES: usize = 120;

/// The page.
#[derive(Template)]
#[template(path = "slow.html", config = "src/ui/templates/askama.toml")]
struct SlowPage {
    frame: Frame,
    /// Shortest duration of a slow request, in milliseconds.
    limit_ms: u128,
    /// Whether the visitor may see keys and clients.
    has_details: bool,
    rows: Vec<Row>,
}

struct Row {
    at: Moment,
    operation: String,
    /// The first key, and the address of its page.
    key: Option<(String, String)>,
    user: String,
    address: String,
    took: String,
    /// Its share of the longest duration, in percent.
    share: u128,
    size: String,
}

/// Shows the newest slow requests.
pub(super) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let (kv, now) = (context.kv()?, context.gate.measure()?.at);
    let slow = kv.detailed_slow(&visit.principal, ROWS).await?;
    let longest = slow.iter().map(|(slow, _)| slow.duration).max().unwrap_or_default().as_micros().max(1);
    let row = |(slow, details): (Slow, Option<SlowDetails>)| {
        let SlowDetails { key, user, address } = details.unwrap_or_default();
        let named = |key: Key| (excerpt(key.as_bytes(), KEY_BYTES), key_link(key.database(), key.as_bytes()));
        Row {
            key: key.map(named),
            user: user.unwrap_or_default(),
            address: address.map(|address| address.to_string()).unwrap_or_default(),
            at: Moment::new(slow.at, now),
            took: format!("{:.0} ms", slow.duration.as_secs_f64() * 1_000.0),
            share: slow.duration.as_micros() * 100 / longest,
            size: if slow.bytes == 0 { String::new() } else { size(slow.bytes) },
            operation: slow.operation.replace('|', " ").to_uppercase(),
        }
    };
    Ok(page(&SlowPage {
        frame: Frame::new(context, visit, Section::Slow).await,
        limit_ms: kv.slow_limit().as_millis(),
        has_details: slow.iter().any(|(_, details)| details.is_some()),
        rows: slow.into_iter().map(row).collect(),
    }))
}
