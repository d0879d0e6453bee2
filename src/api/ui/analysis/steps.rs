//! Server-sent events with the report after each step of an analysis.
//!
//! A step runs only when the connection takes the next event, so a closed page costs nothing.

use std::io;
use std::sync::Arc;

use futures_util::stream;
use poem::{Body, Response};
use serde_json::json;

use super::report::Report;
use super::selection::Selection;
use crate::api::ui::context::Context;
use crate::api::ui::live::response;
use crate::api::ui::notice::sentence;
use crate::api::ui::slots::Slot;
use crate::api::ui::visit::Visit;
use crate::platform::net::server_event;
use crate::service::{Analysis, Error, MAX_STEP_KEYS, Requester};

/// A running analysis.
struct Run {
    context: Arc<Context>,
    caller: Requester,
    base: String,
    selection: Selection,
    analysis: Analysis,
    _slot: Slot,
}

/// Sends events until the analysis is complete or fails, or the browser disconnects.
pub(in crate::api::ui) fn steps(context: &Arc<Context>, visit: &Visit) -> Result<Response, Error> {
    context.kv()?.knows(&visit.principal)?;
    let run = Run {
        context: Arc::clone(context),
        caller: visit.principal.into(),
        base: visit.base.clone(),
        selection: Selection::of(&visit.query)?,
        analysis: Analysis::default(),
        _slot: context.slot(visit)?,
    };
    let events = stream::unfold(Some(run), |run| async {
        let mut run = run?;
        let done = run.step().await;
        let event = match &done {
            Ok(()) => {
                let report = Report::new(&run.analysis, &run.selection, &run.base);
                json!({ "percent": run.analysis.progress_percent, "report": report.to_string() })
            }
            Err(error) => json!({ "error": sentence(&error.to_string()) }),
        };
        let next = Some(run).filter(|run| done.is_ok() && run.analysis.cursor.is_some());
        Some((Ok::<_, io::Error>(server_event(&[("data", &event.to_string())])), next))
    });
    Ok(response(Body::from_bytes_stream(events)))
}

impl Run {
    async fn step(&mut self) -> Result<(), Error> {
        tokio::select! {
            done = self.selection.step(&self.context, &self.caller, &mut self.analysis, MAX_STEP_KEYS) => done,
            () = self.context.gate.drained() => Err(Error::Unavailable("the node is stopping")),
        }
    }
}
