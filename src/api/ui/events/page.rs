//! The page of the live view, and the server-sent events that fill it.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use askama::Template;
use futures_util::stream::unfold;
use poem::{Body, Response};
use serde_json::json;

use super::follower::{Follower, HEARTBEAT};
use super::row::Batch;
use super::source::Filter;
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page};
use crate::api::ui::live::{logged_out, response};
use crate::api::ui::notice::sentence;
use crate::api::ui::visit::Visit;
use crate::model::{Bookmark, Database};
use crate::platform::net::server_event;
use crate::service::{Error, EventStream};

/// A stream sends the events of this time together.
const WINDOW: Duration = Duration::from_millis(250);

/// The page.
#[derive(Template)]
#[template(path = "events.html", config = "src/api/ui/templates/askama.toml")]
struct EventsPage {
    frame: Frame,
    is_channels: bool,
    /// The prefix or the pattern.
    filter: String,
    database: Database,
    databases: Vec<Database>,
    /// The address of the events.
    stream: String,
    /// The rows as HTML, if a browser without scripts has asked to wait for some.
    rows: Option<String>,
}

/// Shows the view. With `wait`, it listens for one [`HEARTBEAT`] first.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    context.kv()?.knows(&visit.principal)?;
    let filter = Filter::of(&visit.query)?;
    let rows = match visit.query.bytes("wait") {
        Some(_) => Some(
            listen(context, visit, filter.clone()).await?.rows(&visit.base, filter.columns()).to_string(),
        ),
        None => None,
    };
    let (database, text) = match &filter {
        Filter::Keys { database, prefix } => (*database, prefix),
        Filter::Channels { pattern } => (Database::DEFAULT, pattern),
    };
    Ok(page(&EventsPage {
        frame: Frame::new(context, visit, Section::Events).await,
        is_channels: matches!(filter, Filter::Channels { .. }),
        filter: String::from_utf8_lossy(text).into_owned(),
        database,
        databases: Database::all().collect(),
        stream: filter.link("/events/stream"),
        rows,
    }))
}

async fn listen(context: &Context, visit: &Visit, filter: Filter) -> Result<Batch, Error> {
    let _slot = context.slot(visit)?;
    let mut follower = Follower::new(Arc::clone(&context.gate), visit.principal, filter, None);
    // The first batch only opens the source.
    follower.next(HEARTBEAT).await;
    follower.error.take().map_or(Ok(()), Err)?;
    let mut batch = follower.next(HEARTBEAT).await;
    batch.has_gap |= follower.error.is_some();
    Ok(batch)
}

/// Sends batches of rows until the browser disconnects, its session ends or the node stops.
pub(in crate::api::ui) fn stream(context: &Context, visit: &Visit) -> Result<Response, Error> {
    if context.kv()?.knows(&visit.principal).is_err() {
        return Ok(response(logged_out().into()));
    }
    let after = visit.query.text("after").map(str::parse::<Bookmark>).transpose()?;
    let (gate, principal, base) = (Arc::clone(&context.gate), visit.principal, visit.base.clone());
    let filter = Filter::of(&visit.query)?;
    let columns = filter.columns();
    let follower = Follower::new(Arc::clone(&gate), principal, filter, after);
    let events = unfold(Some((follower, context.slot(visit)?)), move |state| {
        let (gate, base) = (Arc::clone(&gate), base.clone());
        async move {
            let (mut follower, slot) = state?;
            let batch = tokio::select! {
                batch = follower.next(WINDOW) => batch,
                () = gate.drained() => return None,
            };
            if gate.kv().ok()?.knows(&principal).is_err() {
                return Some((Ok::<_, io::Error>(logged_out()), None));
            }
            let news = json!({
                "rows": batch.rows(&base, columns).to_string(),
                "isOpen": follower.is_open(),
                "position": follower.position.as_ref().map(Bookmark::to_string),
                "error": follower.error.as_ref().map(|error| sentence(&error.to_string())),
            });
            Some((Ok(server_event(&[("data", &news.to_string())])), Some((follower, slot))))
        }
    });
    let mut response = response(Body::from_bytes_stream(events));
    response.extensions_mut().insert(EventStream);
    Ok(response)
}
