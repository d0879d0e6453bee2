//! Reads `/metrics` as Prometheus would.

use std::collections::BTreeMap;

use crate::harness::Node;

/// The labels of a series.
type Labels = BTreeMap<String, String>;

/// A node's answer to one scrape.
#[derive(Debug)]
pub(crate) struct Scrape {
    /// Name, labels and value of every series.
    series: Vec<(String, Labels, f64)>,
    /// The type of every metric, as the node declares it.
    pub(crate) types: BTreeMap<String, String>,
}

impl Scrape {
    /// Asks a node for its metrics.
    pub(crate) fn of(node: &Node) -> Scrape {
        let response = node.get("/metrics");
        assert_eq!(response.status, 200);
        assert_eq!(response.header("content-type"), Some("text/plain; version=0.0.4; charset=utf-8"));
        Scrape::parse(str::from_utf8(&response.body).expect("text"))
    }

    pub(crate) fn parse(text: &str) -> Scrape {
        let declared = text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
        let types = declared.map(|(name, kind)| (name.to_owned(), kind.to_owned())).collect();
        let series = text.lines().filter(|line| !line.starts_with('#')).map(|line| {
            let (series, value) = line.rsplit_once(' ').expect("a value");
            let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
            let labels = labels.strip_suffix('}').expect("closed labels").split("\",").filter_map(|label| {
                let (name, value) = label.split_once("=\"")?;
                Some((name.to_owned(), value.trim_end_matches('"').to_owned()))
            });
            (name.to_owned(), labels.collect(), value.parse().expect("a number"))
        });
        Scrape { series: series.collect(), types }
    }

    /// The sum of all series of this name that have these labels; `None` if there is none.
    pub(crate) fn sum(&self, name: &str, labels: &[(&str, &str)]) -> Option<f64> {
        let has =
            |of: &Labels| labels.iter().all(|(name, value)| of.get(*name).is_some_and(|own| own == value));
        let found = self.series.iter().filter(|(known, of, _)| known == name && has(of));
        found.map(|(_, _, value)| *value).reduce(|sum, value| sum + value)
    }

    /// As [`Scrape::sum`], where there must be one.
    pub(crate) fn get(&self, name: &str, labels: &[(&str, &str)]) -> f64 {
        self.sum(name, labels).unwrap_or_else(|| panic!("{name} {labels:?} is missing in {self:#?}"))
    }

    /// The labels of every series.
    pub(crate) fn labels(&self) -> impl Iterator<Item = (&str, &Labels)> {
        self.series.iter().map(|(name, labels, _)| (name.as_str(), labels))
    }
}
