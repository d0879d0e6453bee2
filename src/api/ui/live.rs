//! Server-sent events for open pages: the health line, the changed parts of the Keys page, and the figures of the
//! Stats page, once a second.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream;
use poem::http::{HeaderValue, header};
use poem::{Body, Response};
use serde_json::{Value, json};
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::changes::Changes;
use super::context::Context;
use super::health::Health;
use super::slots::Slot;
use super::stats::{Latest, Roster, View, values};
use super::visit::Visit;
use crate::model::Principal;
use crate::platform::net::server_event;
use crate::service::{ClusterStats, Error};

/// Time between two events.
const BEAT: Duration = Duration::from_secs(1);

/// Milliseconds that a browser waits before it reconnects.
const RETRY_MS: &str = "1000";

/// An open page.
struct Listener {
    context: Arc<Context>,
    principal: Principal,
    beats: Interval,
    /// The selection of a Stats page; `None` on other pages.
    view: Option<View>,
    before: Option<ClusterStats>,
    /// The warning of a Stats page. Each event has it beside the health, because another node may have rendered the page.
    unresponsive: String,
    changes: Changes,
    is_first: bool,
    is_over: bool,
    _slot: Slot,
}

/// Sends events until the browser disconnects or the node stops.
pub(super) fn events(context: &Arc<Context>, visit: &Visit) -> Result<Response, Error> {
    let kv = context.kv()?;
    if kv.knows(&visit.principal).is_err() {
        return Ok(response(logged_out().into()));
    }
    let slot = context.slot(visit)?;
    let mut beats = interval(BEAT);
    beats.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let listener = Listener {
        context: Arc::clone(context),
        principal: visit.principal,
        beats,
        view: visit.query.bytes("figures").map(|_| View::new(visit)),
        before: None,
        unresponsive: String::new(),
        changes: Changes::new(&context.gate, visit)?,
        is_first: true,
        is_over: false,
        _slot: slot,
    };
    let events = stream::unfold(listener, |mut listener| async {
        let event = listener.next().await?;
        Some((Ok::<_, io::Error>(event), listener))
    });
    Ok(response(Body::from_bytes_stream(events)))
}

/// The last event of a page without a session. An error response would only make the browser retry.
pub(super) fn logged_out() -> String {
    server_event(&[("data", r#"{"isStranger":true}"#)])
}

/// A stream of events that proxies neither buffer nor compress: both would delay the events.
pub(super) fn response(events: Body) -> Response {
    Response::builder()
        .header(header::CONTENT_TYPE, HeaderValue::from_static("text/event-stream"))
        .header(header::CACHE_CONTROL, HeaderValue::from_static("no-store, no-transform"))
        .header("x-accel-buffering", HeaderValue::from_static("no"))
        .body(events)
}

impl Listener {
    /// The next event; `None` when the node stops.
    async fn next(&mut self) -> Option<String> {
        if self.is_over {
            return None;
        }
        tokio::select! {
            _ = self.beats.tick() => {}
            () = self.context.gate.drained() => return None,
        }
        let kv = self.context.kv().ok()?;
        if kv.knows(&self.principal).is_err() {
            self.is_over = true;
            return Some(logged_out());
        }
        let figures = match self.view {
            Some(view) => self.figures(view).await,
            None => None,
        };
        let health = self.context.pulse.health(self.context.kv().ok()?).await;
        let news = json!({ "health": told(&health), "figures": figures, "unresponsive": std::mem::take(&mut self.unresponsive), "changes": self.changes.take() });
        let data = ("data", &*news.to_string());
        Some(if std::mem::take(&mut self.is_first) {
            server_event(&[("retry", RETRY_MS), data])
        } else {
            server_event(&[data])
        })
    }

    /// The figures since the last event.
    async fn figures(&mut self, view: View) -> Option<Value> {
        let stats = self.context.gate.cluster_stats(&self.principal, view.scope, 0, 0).await.ok()?;
        let roster = Roster::new(&self.context, view).await.ok()?;
        let point = self.before.as_ref().and_then(|before| stats.since(before));
        let latest = Latest::new(&stats, point.as_ref(), &roster);
        let figures = json!({
            "at": stats.now.0,
            "values": point.as_ref().map(values),
            "leader": stats.totals().and_then(|totals| roster.leader(&totals)),
            "latest": latest.to_json(),
        });
        self.unresponsive = latest.warning;
        // The first reading has no rates yet.
        self.before.replace(stats).map(|_| figures)
    }
}

fn told(health: &Health) -> Value {
    json!({ "tone": health.tone.name(), "headline": health.headline, "detail": health.detail, "backups": health.backups, "memory": health.memory })
}
