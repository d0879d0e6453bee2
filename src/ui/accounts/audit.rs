//! The audit trail of accounts, members and settings, for admins.

use askama::Template;
use poem::Response;

use crate::model::Timestamp;
use crate::service::{Audit, Error};
use crate::ui::context::Context;
use crate::ui::fields::link;
use crate::ui::frame::{Frame, Section, page};
use crate::ui::visit::Visit;
use crate::ui::words::Moment;

/// Most entries on a page.
const ROWS: usize = 100;

/// The page.
#[derive(Template)]
#[template(path = "audit.html", config = "src/ui/templates/askama.toml")]
struct AuditPage {
    frame: Frame,
    rows: Vec<(Moment, Audit)>,
    next: Option<String>,
}

/// Shows the audit trail of this node, the newest first.
pub(in crate::ui) async fn audit(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let before = visit.query.number("before").map(Timestamp);
    let found = context.kv()?.audit.audit(&visit.principal, before, ROWS).await?;
    let now = context.gate.measure()?.at;
    let last = found.last().filter(|_| found.len() == ROWS).map(|last| last.at.0.to_string());
    Ok(page(&AuditPage {
        frame: Frame::new(context, visit, Section::Audit).await,
        next: last.map(|last| link("/audit", &[("before", last.as_bytes())])),
        rows: found.into_iter().map(|entry| (Moment::new(entry.at, now), entry)).collect(),
    }))
}
