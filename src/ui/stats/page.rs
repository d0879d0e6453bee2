//! Shows the statistics page.

use askama::Template;
use poem::Response;

use super::charts::{CHARTS, Chart};
use super::latest::Latest;
use super::view::{RANGES, View};
use crate::model::Timestamp;
use crate::service::{Error, Point};
use crate::ui::context::Context;
use crate::ui::frame::{Frame, Section, page};
use crate::ui::visit::Visit;
use crate::ui::words::Moment;

/// Most rows of a table that replaces a chart.
const ROWS: u64 = 12;

/// The statistics page.
#[derive(Template)]
#[template(path = "stats.html", config = "src/ui/templates/askama.toml")]
struct StatsPage {
    frame: Frame,
    view: View,
    /// The cluster, and each of its nodes.
    scopes: Vec<Choice>,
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

/// A link to another view.
struct Choice {
    title: String,
    view: View,
}

/// Shows the stats of the cluster or of one node.
pub(in crate::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let view = View::new(visit);
    let stats = view.read(context, visit, view.range.span_s / ROWS).await?;
    let (kv, points) = (context.kv()?, stats.points());
    let names = context.pulse.names(kv).await;
    let latest = Latest::new(&stats, points.last(), kv.stats(&visit.principal)?.store.expiring, &names);
    let nodes = names.iter().map(|(node, name)| (Some(node), name));
    let scopes = [(None, "All nodes")].into_iter().chain(nodes);
    let scopes =
        scopes.map(|(node, title)| Choice { title: title.to_owned(), view: View { node, ..view } }).collect();
    let ranges = RANGES.map(|range| Choice { title: range.title.to_owned(), view: View { range, ..view } });
    let mut first_line = 0;
    let charts = CHARTS.iter().map(|chart| {
        let plot = Plot { chart, first_line, rows: rows(chart, &points, stats.now) };
        first_line += chart.lines.len();
        plot
    });
    let charts = charts.collect();
    let frame = Frame::new(context, visit, Section::Stats).await;
    Ok(page(&StatsPage { frame, view, scopes, ranges, latest, charts }))
}

/// The rows of a table, newest first.
fn rows(chart: &Chart, points: &[Point], now: Timestamp) -> Vec<(Moment, Vec<String>)> {
    let cell = |value: Option<f64>| value.map_or("–".to_owned(), |value| chart.unit.written(value));
    let row = |point: &Point| {
        let cells = chart.lines.iter().map(|line| cell((line.of)(point))).collect();
        (Moment::new(point.at, now), cells)
    };
    points.iter().rev().map(row).collect()
}
