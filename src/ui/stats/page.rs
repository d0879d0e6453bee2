//! Shows the statistics page.

use askama::Template;
use poem::Response;

use super::charts::{CHARTS, Chart};
use super::latest::{Latest, Tile};
use super::series::{RANGES, Range};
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
    tiles: [Tile; 5],
    range: Range,
    charts: Vec<Plot>,
}

/// A chart, and the table that replaces it in browsers without scripts.
struct Plot {
    chart: &'static Chart,
    /// Index of its first line among the lines of all charts.
    first_line: usize,
    rows: Vec<(Moment, Vec<String>)>,
}

impl StatsPage {
    fn ranges(&self) -> [(Range, bool); 4] {
        RANGES.map(|range| (range, range == self.range))
    }
}

/// Shows the figures of this node.
pub(in crate::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let range = Range::of(visit);
    let (now, series) = range.read(context, visit, Some(range.span_s / ROWS)).await?;
    let stats = context.kv()?.stats(&visit.principal)?;
    let latest = match series.points.last() {
        Some(point) => Latest::of(point, &stats),
        None => {
            let first = context.gate.measure()?;
            Latest::of(&Point::between(&first, &first), &stats)
        }
    };
    let mut first_line = 0;
    let charts = CHARTS.iter().map(|chart| {
        let plot = Plot { chart, first_line, rows: rows(chart, &series.points, now) };
        first_line += chart.lines.len();
        plot
    });
    let charts = charts.collect();
    let frame = Frame::new(context, visit, Section::Stats).await;
    Ok(page(&StatsPage { frame, tiles: latest.0, range, charts }))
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
