//! Compacts the logs of the nodes that the Stats page shows. The page first asks, because undo cannot go back past it.

use askama::Template;
use poem::Response;

use super::roster::Roster;
use super::view::View;
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page};
use crate::api::ui::health::Tone;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::count;
use crate::service::Error;

#[derive(Template)]
#[template(path = "compact.html", config = "src/api/ui/templates/askama.toml")]
struct CompactPage {
    frame: Frame,
    view: View,
    /// The selected nodes, as in `all nodes of shard 1`.
    nodes: String,
    /// The result; `None` while the page asks.
    notice: Option<Notice>,
}

/// Asks before a compaction.
pub(in crate::api::ui) async fn confirm(context: &Context, visit: &Visit) -> Result<Response, Error> {
    context.kv()?.knows(&visit.principal)?;
    let roster = Roster::new(context, View::new(visit)).await?;
    Ok(render(context, visit, &roster, None).await)
}

/// Starts the compactions.
pub(in crate::api::ui) async fn compact(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let view = View::new(visit);
    let started = context.gate.begin_compactions(&visit.caller, view.scope).await?;
    let roster = Roster::new(context, view).await?;
    let nodes = started.current().count() as u64;
    let title = match nodes {
        0 => "Compaction has not started".to_owned(),
        nodes => format!("Compaction has started on {}", count(nodes, "node")),
    };
    let notice = match roster.absent(&started).as_str() {
        "" if nodes == 0 => Notice::warning(title, "The selected node is no member."),
        "" => Notice::new(Tone::Good, title, "The WAL size falls as soon as the snapshot is written."),
        absent => Notice::warning(title, format!("No response: {absent}.")),
    };
    Ok(render(context, visit, &roster, Some(notice)).await)
}

async fn render(context: &Context, visit: &Visit, roster: &Roster, notice: Option<Notice>) -> Response {
    let frame = Frame::new(context, visit, Section::Stats).await;
    page(&CompactPage { frame, view: View::new(visit), nodes: roster.selection(), notice })
}
