//! The form of one element.

use super::handle::{Element, Handle};
use super::input::Input;
use crate::api::ui::keys::compare::{Line, compared};
use crate::api::ui::keys::draft::{Draft, beginning_of_long};
use crate::api::ui::words::{excerpt, number, size};
use crate::model::Kind;

/// Shown bytes of the name of a field.
const NAME_BYTES: usize = 1 << 10;

/// An element as a person edits it.
pub(in crate::api::ui::keys) struct Form {
    /// `None` for a new element.
    pub(in crate::api::ui::keys) handle: Option<Handle>,
    /// The name of a field, or the index in a list.
    pub(in crate::api::ui::keys) name: String,
    /// Whether `name` is the field itself, without escapes. A form that has to create the field again starts with it.
    pub(in crate::api::ui::keys) is_name_plain: bool,
    /// See [`Element::stamp`].
    pub(in crate::api::ui::keys) stamp: u64,
    pub(in crate::api::ui::keys) input: Input,
    pub(in crate::api::ui::keys) draft: Draft,
    /// The beginning and the size of a text that is too long to edit.
    pub(in crate::api::ui::keys) beginning: Option<(String, String)>,
    /// The stored text, after another client has changed the element.
    pub(in crate::api::ui::keys) theirs: Option<Vec<Line>>,
    /// The stored score, after such a change.
    pub(in crate::api::ui::keys) their_score: String,
}

impl Form {
    /// The form for a new element.
    pub(in crate::api::ui::keys) fn new(input: Input, draft: Draft) -> Form {
        let (name, their_score) = Default::default();
        Form {
            handle: None,
            name,
            is_name_plain: false,
            stamp: 0,
            input,
            draft,
            beginning: None,
            theirs: None,
            their_score,
        }
    }

    /// The form for a stored element.
    pub(in crate::api::ui::keys) fn of(kind: Kind, handle: &Handle, element: Element<'_>) -> Form {
        let text = element.text();
        let beginning = beginning_of_long(text).map(|beginning| (beginning, size(text.len() as u64)));
        let draft = if beginning.is_none() { Draft::natural(text) } else { Draft::new() };
        let name = match (kind, handle) {
            (Kind::List, Handle::Index(index)) => number(*index as u64),
            (Kind::Hash, _) => excerpt(element.name, NAME_BYTES),
            _ => String::new(),
        };
        let input = Input { kind, score: element.score(), ..Input::default() };
        Form {
            handle: Some(handle.clone()),
            is_name_plain: name.as_bytes() == element.name,
            name,
            stamp: element.stamp(),
            beginning,
            ..Form::new(input, draft)
        }
    }

    /// The same form with typed input in place of the stored element, which it shows for comparison.
    pub(in crate::api::ui::keys) fn in_conflict(self, input: Input, draft: Option<Draft>) -> Form {
        let their_score = self.input.score.clone();
        let Some(draft) = draft else { return Form { input, their_score, ..self } };
        let in_view = self.draft.value().and_then(|value| Draft::of(&value, draft.view));
        let theirs = match self.beginning {
            Some((beginning, _)) => beginning,
            None => in_view.unwrap_or(self.draft).text,
        };
        let theirs = Some(compared(&theirs, &draft.text));
        Form { input, draft, beginning: None, theirs, their_score, ..self }
    }

    pub(in crate::api::ui::keys) fn is_conflict(&self) -> bool {
        self.theirs.is_some() || !self.their_score.is_empty()
    }

    /// Whether it has a field to save. The score of a long member is one.
    pub(in crate::api::ui::keys) fn is_editable(&self) -> bool {
        self.beginning.is_none() || self.input.kind == Kind::SortedSet
    }
}
