//! The charts of an analysis.

use askama::Template;

use super::selection::Selection;
use crate::api::ui::fields::key_link;
use crate::api::ui::words::{beginning, count, line, number, size, span};
use crate::model::Class;
use crate::service::{Analysis, MAX_PREFIXES, Usage};

/// Most prefixes in the chart.
const SHOWN_PREFIXES: usize = 15;

/// Longest key or prefix in a chart, in letters.
const SHOWN_LETTERS: usize = 200;

/// The part of the page that each step replaces.
#[derive(Template)]
#[template(path = "analysis_report.html", config = "src/api/ui/templates/askama.toml")]
pub(super) struct Report {
    /// The base path.
    base: String,
    is_complete: bool,
    /// The title, value and note of each tile.
    tiles: [(&'static str, String, String); 4],
    /// Empty without keys.
    charts: Vec<Chart>,
}

struct Chart {
    /// Selects its place and colour.
    id: &'static str,
    title: &'static str,
    /// The heads of the columns before the bytes.
    heads: [&'static str; 2],
    bars: Vec<Bar>,
    hint: Option<String>,
}

struct Bar {
    name: String,
    /// The address of a prefix or key. Other names are not the user's text.
    href: Option<String>,
    /// The number of keys, or the type, TTL and class of a key.
    detail: String,
    bytes: u64,
    size: String,
    /// Its share of all bytes.
    share: String,
}

impl Chart {
    /// The length of a bar in percent of the longest. The shortest stays visible.
    fn length(&self, bar: &Bar) -> String {
        let longest = self.bars.iter().map(|bar| bar.bytes).max().unwrap_or(0);
        format!("{:.1}", percent(bar.bytes, longest).max(0.5))
    }
}

impl Report {
    pub(super) fn new(analysis: &Analysis, selection: &Selection, base: &str) -> Report {
        let Usage { keys, bytes } = analysis.total;
        let is_complete = analysis.cursor.is_none();
        let expiring = analysis.by_ttl().filter(|(range, _)| range.name != "none").map(|(_, usage)| usage);
        let (expiring_keys, expiring_bytes) =
            expiring.fold((0, 0), |(keys, bytes), usage| (keys + usage.keys, bytes + usage.bytes));
        let note = |whole: &str| if is_complete { whole.to_owned() } else { "so far".to_owned() };
        let largest = analysis.largest.first().map_or(0, |large| large.bytes);
        let tiles = [
            ("Memory", size(bytes), note("accounted bytes")),
            ("Keys", number(keys), note(&format!("in database {}", selection.database))),
            (
                "Average key",
                size(bytes.checked_div(keys).unwrap_or(0)),
                format!("largest: {}", size(largest)),
            ),
            ("With a TTL", size(expiring_bytes), count(expiring_keys, "key")),
        ];
        let charts = if keys == 0 { Vec::new() } else { charts(analysis, selection) };
        Report { base: base.to_owned(), is_complete, tiles, charts }
    }
}

fn charts(analysis: &Analysis, selection: &Selection) -> Vec<Chart> {
    let bar = |name: &str, href, Usage { keys, bytes }| Bar {
        name: beginning(name, SHOWN_LETTERS),
        href,
        detail: number(keys),
        bytes,
        size: size(bytes),
        share: share(bytes, analysis.total.bytes),
    };
    let (top, rest) = analysis.top_prefixes(SHOWN_PREFIXES);
    let prefixes = top.into_iter().map(|(prefix, usage)| match prefix {
        [] => bar("no prefix", None, usage),
        _ if prefix == selection.prefix => bar("no further prefix", None, usage),
        _ => bar(&line(prefix), Some(selection.analysis("/analysis", prefix, false)), usage),
    });
    let prefixes = prefixes.chain(rest.map(|rest| bar("other prefixes", None, rest)));
    let inexact = (!analysis.prefixes.is_exact()).then(|| {
        format!(
            "There are more than {} prefixes, so their values are lower bounds.",
            number(MAX_PREFIXES as u64)
        )
    });
    let mut kinds: Vec<_> = analysis.by_kind().map(|(kind, usage)| bar(kind.name(), None, usage)).collect();
    kinds.sort_by_key(|bar| std::cmp::Reverse(bar.bytes));
    let ttls = analysis.by_ttl().map(|(range, usage)| bar(range.title, None, usage));
    let classes = analysis.by_class().map(|(class, usage)| bar(class.name(), None, usage));
    let largest = analysis.largest.iter().map(|large| {
        let (href, kind) = (key_link(selection.database, &large.key), large.kind.name());
        let class = (large.class != Class::Normal).then(|| format!("class {}", large.class.name()));
        let details = [Some(kind.to_owned()), large.ttl_ms.map(span), class];
        Bar {
            detail: details.into_iter().flatten().collect::<Vec<_>>().join(" · "),
            ..bar(&line(&large.key), Some(href), Usage { keys: 1, bytes: large.bytes })
        }
    });
    let chart = |id, title, heads, bars| Chart { id, title, heads, bars, hint: None };
    vec![
        Chart { hint: inexact, ..chart("prefixes", "By prefix", ["Prefix", "Keys"], prefixes.collect()) },
        chart("types", "By type", ["Type", "Keys"], kinds),
        chart("ttls", "By time to live", ["Remaining TTL", "Keys"], ttls.collect()),
        chart("classes", "By eviction class", ["Class", "Keys"], classes.collect()),
        chart("largest", "Largest keys", ["Key", "Details"], largest.collect()),
    ]
}

fn percent(part: u64, whole: u64) -> f64 {
    100.0 * part as f64 / whole.max(1) as f64
}

fn share(part: u64, whole: u64) -> String {
    match percent(part, whole) {
        ..0.05 => "< 0.1 %".to_owned(),
        percent => format!("{percent:.1} %"),
    }
}
