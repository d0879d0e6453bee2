//! A value as a person edits it.
//!
//! A value that was not edited comes back byte by byte, whatever a browser does to a text field. Browsers send every
//! end of a line as CR LF. So a text whose lines end in different ways is edited as hexadecimal.

use std::fmt::Write as _;

use serde::de::IgnoredAny;

use super::json::{Spacing, laid_out};
use crate::api::ui::fields::Fields;
use crate::api::ui::notice::Notice;

/// Longest value that can be edited on a page: 1 MiB.
const EDITABLE_BYTES: usize = 1 << 20;

/// Shown bytes of a value that is too long to edit.
const SHOWN_BYTES: usize = 4 << 10;

/// Fewest and most lines of the text field.
const LINES: (usize, usize) = (6, 24);

/// Bytes in a line of hexadecimal.
const HEX_LINE: usize = 16;

/// A way to show a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum View {
    Text,
    Json,
    Hex,
}

impl View {
    pub(super) const ALL: [View; 3] = [View::Text, View::Json, View::Hex];

    pub(super) fn name(self) -> &'static str {
        match self {
            View::Text => "text",
            View::Json => "json",
            View::Hex => "hex",
        }
    }

    pub(super) fn title(self) -> &'static str {
        match self {
            View::Text => "Text",
            View::Json => "JSON",
            View::Hex => "Hex",
        }
    }

    pub(super) fn named(name: &str) -> Option<View> {
        View::ALL.into_iter().find(|view| view.name() == name)
    }
}

/// A button that shows the value in another view.
pub(super) struct Tab {
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) is_open: bool,
}

/// A value in a text field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Draft {
    pub(super) view: View,
    pub(super) text: String,
    /// Set if the stored JSON is one line. It is shown laid out, and saved with this spacing again.
    pub(super) spacing: Option<Spacing>,
    /// Whether lines end in CR LF.
    pub(super) has_crlf: bool,
}

impl Draft {
    /// An empty draft.
    pub(super) fn new() -> Draft {
        Draft { view: View::Text, text: String::new(), spacing: None, has_crlf: false }
    }

    /// The value in the view that suits it: JSON objects and lists, other text, and the rest as hexadecimal.
    pub(super) fn natural(value: &[u8]) -> Draft {
        let is_structure = value.trim_ascii_start().first().is_some_and(|first| matches!(first, b'{' | b'['));
        let json = if is_structure { Draft::of(value, View::Json).ok() } else { None };
        // Bytes that a text field would show as nothing.
        let is_seen = value.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace());
        let text = || if is_seen { Draft::of(value, View::Text).ok() } else { None };
        json.or_else(text).unwrap_or_else(|| Draft::hex(value))
    }

    /// The value in a view. The error says why the view cannot show it.
    pub(super) fn of(value: &[u8], view: View) -> Result<Draft, String> {
        if view == View::Hex {
            return Ok(Draft::hex(value));
        }
        let text = str::from_utf8(value).map_err(|_| "The value is not valid UTF-8.".to_owned())?;
        let has_crlf = text.contains("\r\n");
        let rest = text.replace("\r\n", "");
        if text.contains('\0') || rest.contains('\r') || has_crlf && rest.contains('\n') {
            return Err(
                "The value contains characters that a text field would change. Edit it as Hex.".to_owned()
            );
        }
        let mut draft = Draft { view, text: text.replace("\r\n", "\n"), spacing: None, has_crlf };
        if view == View::Json {
            check_json(text)?;
            draft.spacing = Spacing::of(&draft.text);
            if draft.spacing.is_some() {
                draft.text = laid_out(&draft.text);
            }
        }
        Ok(draft)
    }

    fn hex(value: &[u8]) -> Draft {
        let mut text = String::with_capacity(value.len() * 3);
        for (at, byte) in value.iter().enumerate() {
            let gap = match at % HEX_LINE {
                _ if at == 0 => "",
                0 => "\n",
                _ => " ",
            };
            write!(text, "{gap}{byte:02x}").expect("a String takes all that is written to it");
        }
        Draft { view: View::Hex, text, spacing: None, has_crlf: false }
    }

    /// Reads the draft in a form.
    pub(super) fn of_form(form: &Fields) -> Draft {
        let text = form.bytes("value").map(String::from_utf8_lossy).unwrap_or_default();
        Draft {
            view: form.text("view").and_then(View::named).unwrap_or(View::Text),
            text: text.replace("\r\n", "\n"),
            spacing: (form.text("dense") == Some("1"))
                .then(|| Spacing(form.shown("spaces").parse().unwrap_or(0))),
            has_crlf: form.text("crlf") == Some("1"),
        }
    }

    /// The value that the text stands for. The error says why the text is invalid.
    pub(super) fn value(&self) -> Result<Vec<u8>, String> {
        match self.view {
            View::Hex => parse_hex(&self.text),
            View::Json => {
                check_json(&self.text)?;
                let text =
                    self.spacing.map_or_else(|| self.text.clone(), |spacing| spacing.apply(&self.text));
                Ok(self.with_ends(text))
            }
            View::Text => Ok(self.with_ends(self.text.clone())),
        }
    }

    /// Changes the view. The error says why that view cannot show the value.
    pub(super) fn show_as(&mut self, view: View) -> Result<(), Notice> {
        let draft = self.value().and_then(|value| Draft::of(&value, view));
        *self = draft.map_err(|why| Notice::warning(format!("Not shown as {}", view.title()), why))?;
        Ok(())
    }

    pub(super) fn tabs(&self) -> [Tab; 3] {
        View::ALL.map(|view| Tab { name: view.name(), title: view.title(), is_open: view == self.view })
    }

    /// The height of the text field.
    pub(super) fn lines(&self) -> usize {
        (self.text.lines().count() + 1).clamp(LINES.0, LINES.1)
    }

    fn with_ends(&self, text: String) -> Vec<u8> {
        if self.has_crlf { text.replace('\n', "\r\n").into_bytes() } else { text.into_bytes() }
    }
}

/// The beginning of a value that is too long to edit, cut between two letters. `None` for a shorter value.
pub(super) fn beginning_of_long(value: &[u8]) -> Option<String> {
    let beginning = value.get(..SHOWN_BYTES).filter(|_| value.len() > EDITABLE_BYTES)?;
    Some(match str::from_utf8(beginning) {
        Ok(text) => text.to_owned(),
        Err(error) if error.error_len().is_none() => {
            String::from_utf8_lossy(&beginning[..error.valid_up_to()]).into_owned()
        }
        Err(_) => Draft::hex(beginning).text,
    })
}

fn check_json(text: &str) -> Result<(), String> {
    let checked: Result<IgnoredAny, _> = serde_json::from_str(text);
    checked.map(|_| ()).map_err(|error| format!("Invalid JSON: {error}."))
}

fn parse_hex(text: &str) -> Result<Vec<u8>, String> {
    let mut digits = Vec::with_capacity(text.len());
    for (line, content) in text.lines().enumerate() {
        for letter in content.chars().filter(|letter| !letter.is_whitespace()) {
            let digit = letter.to_digit(16).and_then(|digit| u8::try_from(digit).ok());
            digits.push(digit.ok_or_else(|| {
                format!("Invalid hex digit: “{letter}” in line {}. Digits are 0 to 9 and a to f.", line + 1)
            })?);
        }
    }
    let (pairs, rest) = digits.as_chunks::<2>();
    if !rest.is_empty() {
        return Err("Odd number of hex digits: each byte needs two.".to_owned());
    }
    Ok(pairs.iter().map(|[high, low]| high << 4 | low).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// The draft after a browser has sent it: all lines end in CR LF.
    fn sent(draft: &Draft) -> Draft {
        let flag = |flag| if flag { "1" } else { "" };
        let text = draft.text.replace('\n', "\r\n");
        let spaces = draft.spacing.map(|spacing| spacing.0.to_string()).unwrap_or_default();
        let fields = [
            ("spaces", spaces.as_bytes()),
            ("value", text.as_bytes()),
            ("view", draft.view.name().as_bytes()),
            ("dense", flag(draft.spacing.is_some()).as_bytes()),
            ("crlf", flag(draft.has_crlf).as_bytes()),
        ];
        let link = crate::api::ui::fields::link("", &fields);
        Draft::of_form(&Fields::parse(link.trim_start_matches('?').as_bytes()))
    }

    proptest! {
        /// Goal: a value that is opened and saved without a change stays the same, byte by byte, in every view that
        /// takes it.
        #[test]
        fn what_is_not_edited_stays_as_it_is(
            value in prop_oneof![
                prop::collection::vec(any::<u8>(), 0..40),
                r#"\{ ?"a" ?: ?\[1, ?2\], ?"b": ?\{\} ?\}(\n|\r\n)?"#.prop_map(String::into_bytes),
                "(a|\r\n|\n|\r|\t|ü| |\\x00){0,12}".prop_map(String::into_bytes),
                r#"(\{"a ":\[1\.50,"x, y\\""(,| , )\{\}\](,\r\n|,\n|, )"b":null\})|\[\]|1e400|"a""#.prop_map(String::into_bytes),
            ],
        ) {
            prop_assert_eq!(sent(&Draft::natural(&value)).value(), Ok(value.clone()));
            for view in View::ALL {
                if let Ok(draft) = Draft::of(&value, view) {
                    prop_assert_eq!(sent(&draft).value(), Ok(value.clone()), "{:?}", view);
                }
            }
        }
    }

    #[test]
    fn each_value_has_the_view_that_suits_it() {
        let natural = |value: &[u8]| Draft::natural(value).view;
        assert_eq!(natural(b" {\"a\":1}"), View::Json);
        assert_eq!([natural(b"{a"), natural(b"42"), natural(b"")], [View::Text; 3]);
        assert_eq!([natural(b"\xff"), natural(b"a\0"), natural(b"a\nb\r\n")], [View::Hex; 3]);
        assert_eq!(Draft::natural(&[7; 17]).text.lines().map(str::len).collect::<Vec<_>>(), [47, 2]);
    }

    #[test]
    fn what_is_wrong_is_said() {
        let value = |view, text: &str| Draft { view, text: text.to_owned(), ..Draft::new() }.value();
        assert_eq!(value(View::Hex, "6b 76\n 0A"), Ok(b"kv\n".to_vec()));
        assert!(value(View::Hex, "6b\n6x").is_err_and(|why| why.contains("“x” in line 2")));
        assert!(value(View::Hex, "6b 7").is_err());
        assert!(value(View::Json, "{\"a\":}").is_err_and(|why| why.contains("line 1 column 6")));
        assert_eq!(value(View::Json, "{ }"), Ok(b"{ }".to_vec()), "it is stored as it was typed");
    }
}
