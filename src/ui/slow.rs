//! The slow log.

use askama::Template;
use poem::Response;

use super::context::Context;
use super::frame::{Frame, Section, page};
use super::visit::Visit;
use super::words::{Moment, size};
use crate::service::{Error, Slow};

/// Most requests on the page.
const ROWS: usize = 100;

/// The page.
#[derive(Template)]
#[template(path = "slow.html", config = "src/ui/templates/askama.toml")]
struct SlowPage {
    frame: Frame,
    /// Shortest duration of a slow request, in milliseconds.
    limit_ms: u128,
    rows: Vec<Row>,
}

struct Row {
    at: Moment,
    operation: String,
    took: String,
    /// Its share of the longest duration, in percent.
    share: u128,
    size: String,
}

/// Shows the newest slow requests.
pub(super) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let (kv, now) = (context.kv()?, context.gate.measure()?.at);
    let slow = kv.slow(&visit.principal, ROWS).await?;
    let longest = slow.iter().map(|slow| slow.duration).max().unwrap_or_default().as_micros().max(1);
    let row = |slow: Slow| Row {
        at: Moment::new(slow.at, now),
        took: format!("{:.0} ms", slow.duration.as_secs_f64() * 1_000.0),
        share: slow.duration.as_micros() * 100 / longest,
        size: if slow.bytes == 0 { String::new() } else { size(slow.bytes) },
        operation: slow.operation,
    };
    Ok(page(&SlowPage {
        frame: Frame::new(context, visit, Section::Slow).await,
        limit_ms: kv.slow_limit().as_millis(),
        rows: slow.into_iter().map(row).collect(),
    }))
}
