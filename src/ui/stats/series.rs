//! The values of all charts over time.

use poem::Response;
use poem::http::{HeaderValue, header};
use serde_json::json;

use super::charts::values;
use crate::model::{NodeId, Timestamp};
use crate::service::{Error, Point, Series};
use crate::ui::context::Context;
use crate::ui::health::Names;
use crate::ui::visit::Visit;

/// The time that the charts cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Range {
    /// Its name in an address.
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) span_s: u64,
    /// Seconds from one point to the next.
    step_s: u64,
}

/// The ranges to choose from.
pub(super) const RANGES: [Range; 4] = [
    Range { name: "15m", title: "15 min", span_s: 900, step_s: 10 },
    Range { name: "1h", title: "1 h", span_s: 3_600, step_s: 10 },
    Range { name: "24h", title: "24 h", span_s: 86_400, step_s: 300 },
    Range { name: "7d", title: "7 d", span_s: 604_800, step_s: 1_800 },
];

impl Range {
    /// The range that an address names, or the shortest.
    pub(super) fn of(visit: &Visit) -> Range {
        let name = visit.query.text("range");
        let [first, ..] = RANGES;
        RANGES.into_iter().find(|range| name == Some(range.name)).unwrap_or(first)
    }

    /// Reads the node's history in this range.
    pub(super) async fn read(
        self,
        context: &Context,
        visit: &Visit,
        step_s: Option<u64>,
    ) -> Result<(Timestamp, Series), Error> {
        let now = context.gate.measure()?.at;
        let since = Timestamp(now.0.saturating_sub(self.span_s * 1_000));
        let step_s = step_s.unwrap_or(self.step_s);
        Ok((now, context.kv()?.history(&visit.principal, Some(since), Some(step_s)).await?))
    }
}

/// The values of all lines, for `assets/charts.js`.
pub(in crate::ui) async fn series(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let range = Range::of(visit);
    let (now, Series { points, step_s, .. }) = range.read(context, visit, None).await?;
    let names = context.pulse.names(context.kv()?).await;
    // The last stored point may be older than the current leader.
    let current = context.gate.measure().map(|sample| Point::between(&sample, &sample))?;
    let leaders =
        points.iter().chain([&current]).filter_map(|point| Some((point.at.0, leader(point, &names)?)));
    let mut leaders: Vec<_> = leaders.collect();
    leaders.dedup_by_key(|(_, (id, _))| *id);
    let document = json!({
        "now": now.0,
        "span_ms": range.span_s * 1_000,
        "step_ms": step_s * 1_000,
        "points": points.iter().map(|point| json!([point.at.0, values(point)])).collect::<Vec<_>>(),
        "leaders": leaders,
    });
    let response =
        Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response.body(document.to_string()))
}

/// The leader at a point, as its id and the label of its mark. `assets/charts.js` marks each change of the id.
pub(in crate::ui) fn leader(point: &Point, names: &Names) -> Option<(u64, String)> {
    let id = point.figure("leader") as u64;
    (id > 0).then(|| (id, names.leads(NodeId(id))))
}
