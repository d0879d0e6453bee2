//! The values of all charts over time.

use poem::Response;
use poem::http::{HeaderValue, header};
use serde_json::json;

use super::charts::values;
use super::roster::Roster;
use super::view::View;
use crate::api::ui::context::Context;
use crate::api::ui::visit::Visit;
use crate::service::Error;

/// The values of all lines, for `assets/charts.js`.
pub(in crate::api::ui) async fn series(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let view = View::new(visit);
    let stats = view.read(context, visit, view.range.step_s).await?;
    let (points, totals) = (stats.points(), stats.totals());
    let roster = Roster::new(context, view).await?;
    // A node without stored samples has no point, but it knows the current leader.
    let leaders = points
        .iter()
        .map(|point| &**point)
        .chain(&totals)
        .filter_map(|point| Some((point.at.0, roster.leader(point)?)));
    let mut leaders: Vec<_> = leaders.collect();
    leaders.dedup_by_key(|(_, (id, _))| *id);
    let document = json!({
        "now": stats.now.0,
        "span_ms": view.range.span_s * 1_000,
        "step_ms": view.range.step_s * 1_000,
        "points": points.iter().map(|point| json!([point.at.0, values(point)])).collect::<Vec<_>>(),
        "leaders": leaders,
    });
    let response =
        Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response.body(document.to_string()))
}
