//! Deletes all keys with a prefix. The page first says how many there are.

use askama::Template;
use bytes::Bytes;
use poem::Response;

use super::place::Place;
use crate::api::ui::context::Context;
use crate::api::ui::frame::{Frame, Section, page_with, see_other};
use crate::api::ui::health::Tone;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{beginning, count as counted, line, number};
use crate::model::Database;
use crate::service::{DeletePrefix, Error, PrefixDeleted};

/// Most keys that the page names as examples.
const EXAMPLES: usize = 5;

/// Longest example, in letters.
const SHOWN_LETTERS: usize = 80;

/// The page.
#[derive(Template)]
#[template(path = "clear.html", config = "src/api/ui/templates/askama.toml")]
struct ClearPage {
    frame: Frame,
    prefix: String,
    /// `1,204 keys`, with `more than` where time ran out.
    keys: String,
    /// Whether all keys were counted.
    is_whole: bool,
    is_empty: bool,
    examples: Vec<String>,
    /// How many keys there are beside the examples.
    others: Option<String>,
    notice: Option<Notice>,
    clear: String,
    back: String,
    /// The address of all keys of the database.
    all: String,
    database: Database,
}

/// Counts the keys with the prefix, and asks whether to delete them.
pub(in crate::api::ui) async fn count(context: &Context, visit: &Visit) -> Result<Response, Error> {
    ask(context, visit, None).await
}

/// Deletes the keys with the prefix.
pub(in crate::api::ui) async fn clear(context: &Context, visit: &Visit) -> Result<Response, Error> {
    let place = Place::of(&visit.query)?;
    if place.search.text.is_empty() {
        return Ok(see_other(&place.list()));
    }
    let request = DeletePrefix { database: place.database, prefix: place.search.text.into(), cursor: 0 };
    let notice = match context.kv()?.keys.delete_prefix(&visit.caller, request).await {
        Ok(PrefixDeleted { keys, cursor: None }) => {
            Notice::new(Tone::Good, format!("{} deleted", counted(keys, "key")), "")
        }
        Ok(PrefixDeleted { keys, .. }) => {
            let text = "There are too many keys for one request. Repeat until none is left.";
            Notice::new(Tone::Warning, format!("{} deleted so far", counted(keys, "key")), text)
        }
        Err(error) => {
            let text = format!("{} Some keys may have been deleted.", Notice::of(&error).text);
            Notice { text, ..Notice::of(&error) }
        }
    };
    ask(context, visit, Some(notice)).await
}

async fn ask(context: &Context, visit: &Visit, notice: Option<Notice>) -> Result<Response, Error> {
    let place = Place::of(&visit.query)?;
    if place.search.text.is_empty() {
        return Ok(see_other(&place.list()));
    }
    let prefix = Bytes::from(place.search.text.clone());
    let tally = context.kv()?.keys.count_in(&visit.caller, place.database, &prefix, EXAMPLES).await?;
    let keys = counted(tally.keys, "key");
    let others = tally.keys.saturating_sub(tally.examples.len() as u64);
    let list = place.first();
    Ok(page_with(
        Notice::error(notice.as_ref()),
        &ClearPage {
            frame: Frame::new(context, visit, Section::Keys).await,
            prefix: line(&place.search.text),
            keys: if tally.is_whole { keys } else { format!("more than {keys}") },
            is_whole: tally.is_whole,
            is_empty: tally.keys == 0 && tally.is_whole,
            examples: tally
                .examples
                .iter()
                .map(|key| beginning(&line(key.as_bytes()), SHOWN_LETTERS))
                .collect(),
            others: (others > 0).then(|| number(others)),
            notice,
            clear: list.link("/keys/clear", &[]),
            back: list.list(),
            all: place.all().list(),
            database: place.database,
        },
    ))
}
