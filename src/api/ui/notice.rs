//! Messages on a page: an error, or the result of a change.

use super::health::Tone;
use crate::service::{Applied, Error};

/// A message, shown where it belongs. Screen readers read it out.
#[derive(Clone, Debug)]
pub(super) struct Notice {
    pub(super) tone: Tone,
    pub(super) title: String,
    pub(super) text: String,
    /// The error that it explains.
    pub(super) error: Option<Error>,
}

impl Notice {
    pub(super) fn new(tone: Tone, title: impl Into<String>, text: impl Into<String>) -> Notice {
        Notice { tone, title: title.into(), text: text.into(), error: None }
    }

    pub(super) fn warning(title: impl Into<String>, text: impl Into<String>) -> Notice {
        Notice::new(Tone::Warning, title, text)
    }

    /// Says what is wrong with a form.
    pub(super) fn wrong(title: impl Into<String>, text: impl Into<String>) -> Notice {
        let text = text.into();
        Notice { error: Some(Error::InvalidArgument(text.clone())), ..Notice::new(Tone::Bad, title, text) }
    }

    /// Says why a read failed.
    pub(super) fn of(error: &Error) -> Notice {
        let (title, text) = (error.code().summary(), sentence(&error.to_string()));
        // Many errors begin with the words of their title.
        let rest = text.strip_prefix(title).and_then(|rest| rest.strip_prefix([':', '.']));
        let text = match rest.map(str::trim) {
            Some("") => String::new(),
            Some(rest) => sentence(rest),
            None => text,
        };
        Notice::new(Tone::Bad, title, text).about(error)
    }

    /// The same message as the explanation of an error.
    pub(super) fn about(self, error: &Error) -> Notice {
        Notice { error: Some(error.clone()), ..self }
    }

    /// The error that a page with this message answers with.
    pub(super) fn error(notice: Option<&Notice>) -> Option<Error> {
        notice.and_then(|notice| notice.error.clone())
    }

    /// Says why a write failed, and whether it may have taken effect.
    pub(super) fn of_write(error: &Error) -> Notice {
        let notice = Notice::of(error);
        let outcome = match error.applied() {
            Applied::No => "Nothing was changed.",
            Applied::Unknown => "The outcome is unknown: reload the page to check.",
        };
        Notice { text: format!("{} {outcome}", notice.text).trim_start().to_owned(), ..notice }
    }
}

/// A text with a capital letter at its beginning and a full stop at its end.
pub(super) fn sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|letter| letter.to_uppercase().to_string()).unwrap_or_default();
    format!("{first}{}.", letters.as_str().trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_message_says_the_same_twice() {
        let shown = |error: Error| (Notice::of(&error).title, Notice::of_write(&error).text);
        let (title, text) = shown(Error::NoLeader);
        assert_eq!((title.as_str(), text.as_str()), ("The cluster has no leader", "Nothing was changed."));
        let (title, text) = shown(Error::OutOfDisk);
        assert_eq!(title, "The disk is full");
        assert_eq!(
            text,
            "Writes are rejected until there is free space. A backup to another disk still works, and a flush frees \
             the space. Nothing was changed."
        );
    }
}
