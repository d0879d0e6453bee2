//! The panel beside the list: a key, the reason why it is gone, or the form for a new key.

use super::collection::{Address, Panel, Window};
use super::commands::{ShellCommand, protecting, restoring};
use super::draft::Draft;
use super::editor::Editor;
use super::place::Place;
use crate::api::ui::context::Context;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{Moment, line, number};
use crate::model::{Class, Key, Reason};
use crate::service::{Consistency, Content, Describe, Entry, Error, Removal};

/// A key that is gone.
pub(super) struct Gone {
    pub(super) name: String,
    /// `None` if this node does not remember the key.
    pub(super) cause: Option<Box<Cause>>,
    /// The value that this page has deleted, to restore it.
    pub(super) undo: Option<Undo>,
    /// The command that restores it from the log.
    pub(super) command: Option<ShellCommand>,
    /// The form that stores the key anew.
    pub(super) editor: Editor,
}

/// The reason why a key is gone.
pub(super) struct Cause {
    /// `expired`, `was deleted`, ...
    pub(super) verb: &'static str,
    pub(super) why: &'static str,
    pub(super) at: Moment,
    pub(super) index: String,
    /// The user and the token that removed it, for admins.
    pub(super) by: Option<String>,
    /// The class of an evicted key.
    pub(super) class: Option<Class>,
    /// The command that protects an evicted key.
    pub(super) protect: Option<String>,
}

/// The data that restores a deleted key.
pub(super) struct Undo {
    pub(super) draft: Draft,
    pub(super) until: Option<u64>,
}

impl Undo {
    /// `None` if the deadline cannot be read: the restored key would never expire.
    pub(super) async fn of(context: &Context, visit: &Visit, key: &Key, entry: &Entry) -> Option<Undo> {
        let describe = Describe { key: key.clone(), consistency: context.consistency() };
        let countdown = context.kv().ok()?.keys.ttl(&visit.caller, describe).await.ok()?;
        Some(Undo { draft: Draft::natural(&entry.value), until: countdown.expires_at.map(|at| at.0) })
    }
}

/// The panel beside the list.
pub(super) enum Detail {
    Editor(Editor),
    Collection(Box<Panel>),
    Gone(Gone),
}

impl Detail {
    /// The panel for a key.
    pub(super) async fn of(
        context: &Context,
        visit: &Visit,
        place: &Place,
        key: &Key,
    ) -> Result<Detail, Error> {
        match read(context, visit, key).await {
            Ok(Content::String(entry)) => Ok(Detail::Editor(Editor::of(context, visit, place, key, &entry))),
            Ok(Content::Collection(entry)) => {
                let address =
                    Address { place: place.clone(), key: key.clone(), window: Window::of(&visit.query) };
                let panel = Panel::new(context, visit, &address, &entry).opened(visit, &entry);
                Ok(Detail::Collection(Box::new(panel)))
            }
            Err(Error::NotFound(removal)) => {
                let editor = Editor::of_absent(context, visit, place, key);
                let name = line(key.as_bytes());
                let cause = removal.as_deref().map(|removal| Box::new(Cause::of(key, removal)));
                // An expired key would expire again at once.
                let gone = removal.map(|removal| removal.gone).filter(|gone| gone.reason != Reason::Expired);
                let command = gone.and_then(|gone| restoring(context, key, gone.index));
                Ok(Detail::Gone(Gone { name, cause, undo: None, command, editor }))
            }
            Err(error) => Err(error),
        }
    }

    /// Identifies the state of the key that the panel shows: its version, or the entry that removed it.
    pub(super) fn state(&self) -> String {
        match self {
            Detail::Editor(Editor { facts: Some(facts), .. }) => format!("version {}", facts.version),
            Detail::Collection(panel) => format!("version {}", panel.version),
            Detail::Gone(Gone { cause: Some(cause), .. }) => format!("removed {}", cause.index),
            _ => "absent".to_owned(),
        }
    }

    /// The panel for the text of a search, if that is or was a key.
    pub(super) async fn of_search(
        context: &Context,
        visit: &Visit,
        place: &Place,
    ) -> Result<Option<Detail>, Error> {
        let Ok(key) = place.named(&place.search.text) else { return Ok(None) };
        let describe = Describe { key: key.clone(), consistency: Consistency::Stale };
        match context.kv()?.keys.ttl(&visit.caller, describe).await {
            Err(Error::NotFound(None) | Error::Forbidden) => Ok(None),
            _ => Detail::of(context, visit, place, &key).await.map(Some),
        }
    }
}

/// Reads a key as freshly as it can be read.
pub(super) async fn read(context: &Context, visit: &Visit, key: &Key) -> Result<Content, Error> {
    context.kv()?.keys.content(&visit.caller, key, context.consistency()).await
}

impl Cause {
    fn of(key: &Key, Removal { gone, ago_ms }: &Removal) -> Cause {
        let (verb, why) = match gone.reason {
            Reason::Deleted => ("was deleted", "A client deleted it."),
            Reason::Expired => ("expired", "Its TTL ran out."),
            Reason::Evicted => ("was evicted", "The store reached its limit and evicted it."),
            Reason::Cleared => ("was cleared", "A client deleted all keys."),
        };
        let now = crate::model::Timestamp(gone.at.0.saturating_add(*ago_ms));
        Cause {
            verb,
            why,
            at: Moment::new(gone.at, now),
            index: number(gone.index),
            by: gone.by.as_ref().map(|by| line(by.as_bytes())),
            class: gone.class,
            protect: protecting(key.database(), key.as_bytes()).filter(|_| gone.reason == Reason::Evicted),
        }
    }
}
