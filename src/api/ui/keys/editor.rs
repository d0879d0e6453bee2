//! The form that writes a string, or creates a key of any type.

use super::collection::{Input, Nouns};
use super::commands::{Server, ShellCommand, commands, path};
use super::compare::Line;
use super::draft::{Draft, Tab, beginning_of_long};
use super::list::Left;
use super::place::Place;
use crate::api::ui::context::Context;
use crate::api::ui::life::Life;
use crate::api::ui::notice::Notice;
use crate::api::ui::visit::Visit;
use crate::api::ui::words::{count, line, number, size};
use crate::engine::commands::cardinality;
use crate::model::{Key, Kind, Version};
use crate::service::Entry;

/// The facts about a key beside its value.
pub(super) struct Facts {
    pub(super) left: Option<Left>,
    pub(super) version: String,
    pub(super) size: String,
    pub(super) class: &'static str,
    /// The estimated number of elements, if the value is a HyperLogLog.
    pub(super) distinct: Option<String>,
    /// The address that downloads the value.
    pub(super) download: String,
    pub(super) commands: Vec<ShellCommand>,
    /// Whether the commands need a token.
    pub(super) needs_token: bool,
}

/// Another client has written the key since the form was filled.
pub(super) struct Conflict {
    pub(super) theirs: Vec<Line>,
}

/// The form.
pub(super) struct Editor {
    /// The key as text. For a new key, the text typed so far.
    pub(super) name: String,
    /// Whether the form has a field for the key's name.
    pub(super) takes_name: bool,
    /// `None` for a key that is not there.
    pub(super) facts: Option<Facts>,
    /// The version that the form was filled from.
    pub(super) version: u64,
    pub(super) input: Input,
    pub(super) may_write: bool,
    pub(super) draft: Draft,
    pub(super) life: Life,
    /// The beginning of a value that is too long to edit.
    pub(super) beginning: Option<String>,
    pub(super) notice: Option<Notice>,
    pub(super) conflict: Option<Conflict>,
    /// Whether the page asks if the key is to be deleted for good.
    pub(super) asks: bool,
    /// The addresses that the form is sent to: to save, to change the view, to delete the key.
    pub(super) save: String,
    pub(super) view: String,
    pub(super) delete: String,
    /// The address that shows the key anew.
    pub(super) reload: String,
}

impl Editor {
    /// The form for a new key.
    pub(super) fn new(context: &Context, visit: &Visit, place: &Place) -> Editor {
        Editor {
            name: String::new(),
            takes_name: true,
            facts: None,
            version: Version::ABSENT.0,
            input: Input::default(),
            may_write: context.may_write(visit, None),
            draft: Draft::new(),
            life: Life::new(false),
            beginning: None,
            notice: None,
            conflict: None,
            asks: false,
            save: place.link("/keys/save", &[]),
            view: place.link("/keys/view", &[]),
            delete: String::new(),
            reload: place.list(),
        }
    }

    /// The form for a key that is not there.
    pub(super) fn of_absent(context: &Context, visit: &Visit, place: &Place, key: &Key) -> Editor {
        let bytes = key.as_bytes();
        Editor {
            name: line(bytes),
            takes_name: false,
            may_write: context.may_write(visit, Some(bytes)),
            save: place.link("/keys/save", &[("key", bytes)]),
            view: place.link("/keys/view", &[("key", bytes)]),
            reload: place.key(bytes),
            ..Editor::new(context, visit, place)
        }
    }

    /// The form for a key that is there.
    pub(super) fn of(context: &Context, visit: &Visit, place: &Place, key: &Key, entry: &Entry) -> Editor {
        let bytes = key.as_bytes();
        let beginning = beginning_of_long(&entry.value);
        let server = Server::new(context, visit);
        Editor {
            facts: Some(Facts {
                left: entry.ttl_ms.map(Left::new),
                version: number(entry.version.0),
                size: size(entry.value.len() as u64),
                class: context.class_of(key, Kind::String, entry.ttl_ms.is_some()).name(),
                distinct: cardinality(&entry.value).map(|elements| count(elements, "distinct element")),
                download: path(key, None),
                commands: commands(server, key, &entry.value, entry.ttl_ms),
                needs_token: server.needs_token,
            }),
            version: entry.version.0,
            draft: if beginning.is_none() { Draft::natural(&entry.value) } else { Draft::new() },
            life: Life::new(entry.ttl_ms.is_some()),
            beginning,
            delete: place.link("/keys/delete", &[("key", bytes)]),
            ..Editor::of_absent(context, visit, place, key)
        }
    }

    pub(super) fn with(self, notice: Notice) -> Editor {
        Editor { notice: Some(notice), ..self }
    }

    /// The types that a new key can have.
    pub(super) fn types(&self) -> [Tab; 5] {
        [Kind::String, Kind::Hash, Kind::List, Kind::Set, Kind::SortedSet].map(|kind| Tab {
            name: kind.name(),
            title: Nouns::of(kind).title,
            is_open: kind == self.input.kind,
        })
    }

    /// Whether the key may keep its deadline. A form that was refused still offers that if the key cannot be read now.
    pub(super) fn may_keep(&self) -> bool {
        self.life.keeps || self.facts.as_ref().is_some_and(|facts| facts.left.is_some())
    }
}
