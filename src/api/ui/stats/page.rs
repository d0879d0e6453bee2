//! Shows the statistics page.

use askama::Template;
use poem::Response;

use super::charts::{CHARTS, Chart};
use super::latest::Latest;
use super::roster::{Choice, Roster};
use super::view::{RANGES, View};
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page};
use crate::api::ui::visit::Visit;
use crate::api::ui::words::Moment;
use crate::model::Timestamp;
use crate::service::{ClusterPoint, Error};

/// Most rows of a table that replaces a chart.
const ROWS: u64 = 12;

/// The statistics page.
#[derive(Template)]
#[template(path = "stats.html", config = "src/api/ui/templates/askama.toml")]
struct StatsPage {
    frame: Frame,
    view: View,
    /// The label and the links of each selector of nodes.
    scopes: [(&'static str, Vec<Choice>); 2],
    /// Says which shards the values cover.
    coverage: String,
    ranges: [Choice; 4],
    latest: Latest,
    charts: Vec<Plot>,
}

/// A chart, and the table that replaces it in browsers without scripts.
struct Plot {
    chart: &'static Chart,
    /// Index of its first line among the lines of all charts.
    first_line: usize,
    rows: Vec<(Moment, Vec<String>)>,
}

/// Shows the stats of all shards, of one shard or of one node.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let view = View::new(visit);
    let stats = view.read(context, visit, view.range.span_s / ROWS).await?;
    let (roster, points) = (Roster::new(context, view).await?, stats.points());
    let latest = Latest::new(&stats, points.last(), &roster);
    let scopes = [("Shard", roster.shard_choices()), ("Node", roster.node_choices())];
    let ranges = RANGES.map(|range| Choice {
        title: range.title.to_owned(),
        view: View { range, ..view },
        is_current: range == view.range,
    });
    let mut first_line = 0;
    let charts = CHARTS.iter().map(|chart| {
        let plot = Plot { chart, first_line, rows: rows(chart, &points, stats.now) };
        first_line += chart.lines.len();
        plot
    });
    let charts = charts.collect();
    let frame = Frame::new(context, visit, Section::Stats).await;
    Ok(page(&StatsPage { frame, view, scopes, coverage: roster.coverage(), ranges, latest, charts }))
}

/// The rows of a table, newest first.
fn rows(chart: &Chart, points: &[ClusterPoint], now: Timestamp) -> Vec<(Moment, Vec<String>)> {
    let cell = |value: Option<f64>| value.map_or("–".to_owned(), |value| chart.unit.written(value));
    let row = |point: &ClusterPoint| {
        let cells = chart.lines.iter().map(|line| cell((line.of)(point))).collect();
        (Moment::new(point.at, now), cells)
    };
    points.iter().rev().map(row).collect()
}
