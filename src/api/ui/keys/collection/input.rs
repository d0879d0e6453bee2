//! The type of a form, and its fields beside the value.

use crate::api::ui::fields::Fields;
use crate::model::Kind;

/// The words for a type and its parts.
#[derive(Clone, Copy, Debug)]
pub(in crate::api::ui::keys) struct Nouns {
    pub(in crate::api::ui::keys) title: &'static str,
    /// One of its elements.
    pub(in crate::api::ui::keys) element: &'static str,
    pub(in crate::api::ui::keys) elements: &'static str,
    /// The label of the text field.
    pub(in crate::api::ui::keys) value: &'static str,
}

impl Nouns {
    pub(in crate::api::ui::keys) fn of(kind: Kind) -> Nouns {
        let (title, element, elements, value) = match kind {
            Kind::String => ("String", "value", "values", "Value"),
            Kind::List => ("List", "element", "elements", "Element"),
            Kind::Set => ("Set", "member", "members", "Member"),
            Kind::SortedSet => ("Sorted set", "member", "members", "Member"),
            Kind::Hash => ("Hash", "field", "fields", "Value"),
            Kind::Stream => ("Stream", "entry", "entries", "Value"),
        };
        Nouns { title, element, elements, value }
    }
}

/// The fields as typed.
#[derive(Clone, Debug, Default)]
pub(in crate::api::ui::keys) struct Input {
    pub(in crate::api::ui::keys) kind: Kind,
    /// The name of a new field of a hash.
    pub(in crate::api::ui::keys) field: String,
    pub(in crate::api::ui::keys) score: String,
    /// Whether a new element goes to the head of a list.
    pub(in crate::api::ui::keys) is_first: bool,
}

impl Input {
    pub(in crate::api::ui::keys) fn of_form(form: &Fields) -> Input {
        Input {
            kind: form.bytes("type").and_then(Kind::named).unwrap_or_default(),
            field: form.shown("field").to_owned(),
            score: form.shown("score").trim().to_owned(),
            is_first: form.text("end") == Some("head"),
        }
    }

    pub(in crate::api::ui::keys) fn nouns(&self) -> Nouns {
        Nouns::of(self.kind)
    }

    /// Checks the score of a sorted set. The error says why it is invalid.
    pub(in crate::api::ui::keys) fn check(&self) -> Result<(), String> {
        // A number that overflows or underflows is invalid, as in ZADD.
        let digits = self.score.split(['e', 'E']).next().unwrap_or_default();
        let is_exact = |score: f64| match score {
            _ if score.is_infinite() => !digits.contains(|letter: char| letter.is_ascii_digit()),
            0.0 => !digits.contains(|letter| ('1'..='9').contains(&letter)),
            _ => !score.is_nan(),
        };
        if self.kind != Kind::SortedSet || self.score.parse().is_ok_and(is_exact) {
            return Ok(());
        }
        Err("The score must be a number, such as 1.5, -20 or inf.".to_owned())
    }

    /// The command that adds an element to a collection. It leaves an existing field or member as it is.
    pub(in crate::api::ui::keys) fn add<'a>(&'a self, key: &'a [u8], value: &'a [u8]) -> Vec<&'a [u8]> {
        match self.kind {
            Kind::String => vec![b"setnx", key, value],
            Kind::List => vec![if self.is_first { b"lpush" } else { b"rpush" }, key, value],
            Kind::Set => vec![b"sadd", key, value],
            Kind::SortedSet => vec![b"zadd", key, b"nx", self.score.as_bytes(), value],
            Kind::Hash => vec![b"hsetnx", key, self.field.as_bytes(), value],
            Kind::Stream => vec![b"xadd", key, b"*", self.field.as_bytes(), value],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_score_is_a_number_in_range() {
        let is_valid = |score: &str| {
            Input { kind: Kind::SortedSet, score: score.to_owned(), ..Input::default() }.check().is_ok()
        };
        for score in ["0", "-0.0", "0e5", "1.5", "1e300", "inf", "-inf"] {
            assert!(is_valid(score), "{score}");
        }
        for score in ["", "nan", "high", "1,5", "1e999", "1e-999"] {
            assert!(!is_valid(score), "{score}");
        }
    }
}
