//! The audit trail of accounts, members and settings, for admins.

use askama::Template;
use poem::Response;

use crate::api::ui::context::Context;
use crate::api::ui::fields::link;
use crate::api::ui::frame::{Frame, Section, page};
use crate::api::ui::stats::{Roster, View};
use crate::api::ui::visit::Visit;
use crate::api::ui::words::Moment;
use crate::model::Timestamp;
use crate::service::{Error, HistoryEntry};

/// The page.
#[derive(Template)]
#[template(path = "audit.html", config = "src/api/ui/templates/askama.toml")]
struct AuditPage {
    frame: Frame,
    filter: String,
    absent: String,
    rows: Vec<Row>,
    next: Option<String>,
}

struct Row {
    at: Moment,
    node: String,
    target: String,
    entry: HistoryEntry,
}

impl Row {
    /// The class that makes an action stand out from logins.
    fn tone(&self) -> &'static str {
        match self.entry.action.as_str() {
            "clear" => "bad",
            action if action.ends_with("-failed") => "warning",
            "login" | "logout" => "",
            _ => "change",
        }
    }
}

/// Shows the audit trail of all nodes, the newest first.
pub(in crate::api::ui) async fn audit(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let before = visit.query.number("before").map(Timestamp);
    let filter = visit.query.shown("filter").trim();
    let (stats, next) = context.gate.cluster_audit(&visit.principal, before, filter).await?;
    let roster = Roster::new(context, View::new(visit)).await?;
    let row = |(member, entry): (_, HistoryEntry)| Row {
        at: Moment::new(Timestamp(entry.at_ms), stats.now),
        node: roster.name(member),
        target: String::from_utf8_lossy(&entry.target).into_owned(),
        entry,
    };
    Ok(page(&AuditPage {
        frame: Frame::new(context, visit, Section::Audit).await,
        filter: filter.to_owned(),
        absent: roster.absent(&stats),
        next: next.map(|next| {
            link("/audit", &[("before", next.0.to_string().as_bytes()), ("filter", filter.as_bytes())])
        }),
        rows: stats.log.into_iter().map(row).collect(),
    }))
}
