//! The page that lists all metrics, and the table in the code.

use std::fmt::Write as _;

use kvorum::telemetry::metrics::{METRICS, Metric, Scope};

const PAGE: &str = include_str!("../../../src/docs/metrics.md");

/// Goal: the page has exactly the metrics that the code has, with the same words.
#[test]
fn the_page_lists_every_metric() {
    let (_, rest) = PAGE.split_once("<!-- metrics: begin -->\n").expect("the table begins");
    let (listed, _) = rest.split_once("<!-- metrics: end -->").expect("the table ends");
    let mut table = "| name | type | labels | scope | description |\n|---|---|---|---|---|\n".to_owned();
    for Metric { name, kind, labels, scope, help } in METRICS {
        let kind = format!("{kind:?}").to_lowercase();
        let labels: Vec<_> = labels.iter().map(|label| format!("`{label}`")).collect();
        let labels = labels.join(", ");
        let scope = match scope {
            Scope::Node => "node",
            Scope::Cluster => "cluster",
            Scope::Leader => "leader",
        };
        writeln!(table, "| `{name}` | {kind} | {labels} | {scope} | {help} |")
            .expect("memory takes every line");
    }
    assert!(listed == table, "src/docs/metrics.md must have this table:\n{table}");
}
