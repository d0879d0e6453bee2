//! Shows the Memory page.

use askama::Template;
use poem::Response;

use super::eviction::{self, Eviction};
use super::report::Report;
use super::selection::Selection;
use crate::api::ui::context::Context;
use crate::api::ui::fields::link_in;
use crate::api::ui::frame::{Frame, Section, page_with};
use crate::api::ui::keys::Choice;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{beginning, line};
use crate::service::{Analysis, Consistency, Error, MAX_STEP_KEYS};

/// Most keys of the first step. The page waits for it.
const FIRST_KEYS: usize = 20_000;

/// Longest part of a prefix in the path above the report, in letters.
const SHOWN_LETTERS: usize = 40;

/// Most parts in that path.
const SHOWN_PARTS: usize = 16;

#[derive(Template)]
#[template(path = "analysis.html", config = "src/api/ui/templates/askama.toml")]
struct AnalysisPage {
    frame: Frame,
    selection: Selection,
    databases: Vec<Choice>,
    /// The prefix in its field.
    prefix: String,
    /// The parts of the prefix, each with the address of its analysis.
    path: Vec<(String, String)>,
    /// The address of the list of the keys with the prefix.
    keys: String,
    /// Whether the page may show old data.
    is_stale: bool,
    /// The error says why the analysis failed.
    report: Result<Report, Notice>,
    /// `None` if the analysis is complete.
    rest: Option<Rest>,
    /// `None` if this node cannot verify the login.
    eviction: Option<Eviction>,
}

/// The ways to complete an analysis.
struct Rest {
    done_percent: u8,
    /// The address of the events with all steps.
    steps: String,
    /// The address of the complete page.
    all: String,
}

/// Shows the first step of an analysis, or with `all` in the address every step.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    render(context, visit, None).await
}

/// Sets or removes an eviction rule, and shows the page with the result.
pub(in crate::api::ui) async fn set_rule(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let notice =
        eviction::change(context.kv()?, visit).await.unwrap_or_else(|error| Notice::of_write(&error));
    render(context, visit, Some(notice)).await
}

async fn render(context: &Context, visit: &Visit, notice: Option<Notice>) -> Result<Response, Error> {
    let (kv, selection) = (context.kv()?, Selection::of(&visit.query)?);
    kv.admits(&visit.principal)?;
    let (mut analysis, wants_all) = (Analysis::default(), visit.query.bytes("all").is_some());
    let mut done = selection.step(context, &visit.caller, &mut analysis, FIRST_KEYS).await;
    while wants_all && done.is_ok() && analysis.cursor.is_some() {
        done = selection.step(context, &visit.caller, &mut analysis, MAX_STEP_KEYS).await;
    }
    if done == Err(Error::Unauthenticated) {
        return Err(Error::Unauthenticated);
    }
    let rest = (done.is_ok() && analysis.cursor.is_some()).then(|| Rest {
        done_percent: analysis.progress_percent,
        steps: selection.analysis("/analysis/steps", &selection.prefix, false),
        all: selection.analysis("/analysis", &selection.prefix, true),
    });
    let report =
        done.map(|()| Report::new(&analysis, &selection, &visit.base)).map_err(|error| Notice::of(&error));
    let mut databases = Choice::all(kv, &visit.principal);
    if kv.shards.is_split() {
        // Their numbers of keys are those of one shard, and the analysis covers all.
        databases.iter_mut().for_each(|choice| choice.title = format!("db {}", choice.database));
    }
    Ok(page_with(
        Notice::error(notice.as_ref().or(report.as_ref().err())),
        &AnalysisPage {
            frame: Frame::new(context, visit, Section::Memory).await,
            databases,
            prefix: String::from_utf8_lossy(&selection.prefix).into_owned(),
            path: path(&selection),
            keys: link_in(selection.database, "/keys", &[("prefix", &selection.prefix)]),
            is_stale: context.consistency() == Consistency::Stale,
            eviction: Eviction::read(context, visit, &selection, notice).await,
            selection,
            report,
            rest,
        },
    ))
}

/// All keys, and each part of the prefix. Empty without a prefix.
fn path(selection: &Selection) -> Vec<(String, String)> {
    let (prefix, delimiter) = (selection.prefix.as_slice(), selection.delimiter.as_bytes());
    if prefix.is_empty() {
        return Vec::new();
    }
    let ends = (1..prefix.len()).filter(|end| prefix[..*end].ends_with(delimiter)).take(SHOWN_PARTS);
    let mut path = vec![("All keys".to_owned(), selection.analysis("/analysis", b"", false))];
    let mut start = 0;
    for end in ends.chain([prefix.len()]) {
        let name = beginning(&line(&prefix[start..end]), SHOWN_LETTERS);
        path.push((name, selection.analysis("/analysis", &prefix[..end], false)));
        start = end;
    }
    path
}
