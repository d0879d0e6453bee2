//! Shows the page on keys: the list, and the panel beside it.

use askama::Template;
use poem::Response;

use super::detail::Detail;
use super::draft::{Draft, View};
use super::editor::Editor;
use super::list::{Choice, Line, List};
use super::place::Place;
use super::tree;
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page_with};
use crate::api::ui::health::Tone;
use crate::api::ui::notice::{Notice, sentence};
use crate::api::ui::visit::Visit;
use crate::model::{Database, Key, Kind};
use crate::service::{Consistency, Error, Kv, Requester};

/// The page on keys.
#[derive(Template)]
#[template(path = "keys.html", config = "src/api/ui/templates/askama.toml")]
struct KeysPage {
    frame: Frame,
    database: Database,
    databases: Vec<Choice>,
    /// Whether the visitor's role can create keys.
    may_create: bool,
    /// The prefix or pattern in the search field.
    prefix: String,
    is_pattern: bool,
    /// The name of the selected type; empty for all.
    kind: &'static str,
    /// Whether this is not the first page.
    is_later: bool,
    /// The error says why the list could not be read.
    list: Result<List, String>,
    detail: Detail,
    /// Whether a key is open: a narrow screen shows it alone.
    is_open: bool,
    /// Whether there is no key at all.
    is_empty: bool,
    /// Whether the page may show old data.
    is_stale: bool,
    /// Whether a move of hash slots has made the requested page invalid, so that this is the first one.
    is_restarted: bool,
    /// The address of the list without a key beside it.
    back: String,
    /// The address of all keys of the database.
    all: String,
    /// The address of the form for a new key.
    new: String,
    /// The address that deletes all keys with the prefix.
    clear: String,
    /// The address of the page's events.
    live: String,
    /// The address from which a script updates the page. The browser's own may be that of an earlier page.
    source: String,
}

/// Shows a page of keys, and the key that the address names.
pub(in crate::api::ui) async fn show(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let place = Place::of(&visit.query)?;
    let is_new = visit.query.bytes("new").is_some();
    let key = visit.query.bytes("key").filter(|key| !key.is_empty());
    let new = || Detail::Editor(Editor::new(context, visit, &place));
    let (detail, open) = match key {
        // A script updates the list and keeps its panel.
        key if visit.query.text("only") == Some("list") => (new(), key.and_then(|key| place.named(key).ok())),
        Some(key) => {
            let key = place.named(key)?;
            let detail = Detail::of(context, visit, &place, &key).await?;
            (in_view(saved(detail, visit), visit), Some(key))
        }
        None if is_new || place.cursor.from > 0 => (new(), None),
        None => match Detail::of_search(context, visit, &place).await? {
            Some(detail) => (detail, place.named(&place.search.text).ok()),
            None => (new(), None),
        },
    };
    let is_open = open.is_some() || is_new;
    render(context, visit, &place, Beside { detail, open, is_open }).await
}

/// Confirms the visitor's write. For a string, only as long as nobody else has changed it.
fn saved(detail: Detail, visit: &Visit) -> Detail {
    match detail {
        Detail::Editor(editor) if visit.query.number("saved") == Some(editor.version) => Detail::Editor(
            editor.with(Notice::new(Tone::Good, "Saved", "The key is on a majority of the nodes.")),
        ),
        Detail::Collection(mut panel) => {
            let noun = panel.nouns.element;
            let done = match visit.query.text("done") {
                Some("saved") => Some(("Saved", "The change is on a majority of the nodes.".to_owned())),
                Some("added") => Some(("Added", format!("The {noun} is on a majority of the nodes."))),
                Some("removed") => Some(("Removed", format!("The {noun} is gone."))),
                _ => None,
            };
            panel.notice = panel.notice.or(done.map(|(title, text)| Notice::new(Tone::Good, title, text)));
            Detail::Collection(panel)
        }
        other => other,
    }
}

/// Shows the value in the view that the address names, if that view can show it.
fn in_view(mut detail: Detail, visit: &Visit) -> Detail {
    if let Detail::Editor(editor) = &mut detail
        && let Some(view) = visit.query.text("view").and_then(View::named)
        && let Ok(draft) = editor.draft.value().and_then(|value| Draft::of(&value, view))
    {
        editor.draft = draft;
    }
    detail
}

/// The panel beside the list.
pub(super) struct Beside {
    pub(super) detail: Detail,
    /// The key that it shows.
    pub(super) open: Option<Key>,
    pub(super) is_open: bool,
}

/// Renders the page with this panel beside the list.
pub(super) async fn render(
    context: &Context,
    visit: &Visit,
    place: &Place,
    Beside { detail, open, is_open }: Beside,
) -> Result<Response, Error> {
    let (kv, consistency) = (context.kv()?, context.consistency());
    let mut list = read_list(kv, &visit.caller, place, open.as_ref(), consistency).await;
    let has_moved = matches!(list, Err(Error::Conflict(_)));
    let is_restarted = has_moved && place.cursor.from > 0;
    let place = &if has_moved { place.first() } else { place.clone() };
    if has_moved {
        list = read_list(kv, &visit.caller, place, open.as_ref(), consistency).await;
    }
    let list = match list {
        // The keys of the other shards can still be opened.
        Err(error @ Error::ShardDown(_)) => Err(sentence(&error.to_string())),
        Err(error) if visit.form.is_empty() || error == Error::Unauthenticated => return Err(error),
        // The panel holds what somebody has typed, and must come back without the list too.
        list => list.map_err(|error| sentence(&error.to_string())),
    };
    let is_empty = |list: &List| list.rows.is_empty() && !list.is_unfinished;
    let error = match &detail {
        Detail::Editor(editor) => Notice::error(editor.notice.as_ref()),
        Detail::Collection(panel) => Notice::error(panel.notice.as_ref()),
        Detail::Gone(_) => None,
    };
    let key = open.as_ref().map_or(&[][..], Key::as_bytes);
    let after = visit.position.as_ref().map(|position| position.to_string()).unwrap_or_default();
    let source = if let Detail::Collection(panel) = &detail { panel.link("/keys") } else { place.key(key) };
    let (search, widened) = (&place.search, place.widened());
    // Deleting goes by prefix, so it would take more than the matches of another search.
    let may_clear =
        search.is_prefix() && !search.prefix().is_empty() && context.may_write(visit, Some(search.prefix()));
    Ok(page_with(
        error,
        &KeysPage {
            frame: Frame::new(context, visit, Section::Keys).await,
            database: place.database,
            databases: Choice::all(kv, &visit.principal),
            may_create: context.may_write(visit, None),
            prefix: String::from_utf8_lossy(&search.text).into_owned(),
            is_pattern: search.is_pattern(),
            kind: search.kind.map_or("", Kind::name),
            is_later: place.cursor.from > 0 || !place.tree.after.is_empty(),
            is_empty: list.as_ref().is_ok_and(is_empty) && place.is_all(),
            list,
            detail,
            is_open,
            is_stale: consistency == Consistency::Stale,
            is_restarted,
            back: place.list(),
            all: place.all().list(),
            new: place.link("/keys", &[("new", b"1")]),
            clear: if may_clear { widened.link("/keys/clear", &[]) } else { String::new() },
            live: widened.link("/live", &[("key", key), ("after", after.as_bytes())]),
            source,
        },
    ))
}

async fn read_list(
    kv: &Kv,
    caller: &Requester,
    place: &Place,
    open: Option<&Key>,
    consistency: Consistency,
) -> Result<List, Error> {
    match place.is_tree() {
        true => tree::read(kv, caller, place, open, consistency).await,
        false => List::read(kv, caller, place, open, consistency).await,
    }
}
