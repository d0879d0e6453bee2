//! A JSON value as a word of a Redis command. Every route that takes commands reads its numbers here.

use std::borrow::Cow;

use serde_json::value::RawValue;

/// A number or a boolean stays as it is written, so a number keeps its digits, whatever its size.
pub(crate) fn json_word(value: &RawValue) -> Result<Cow<'_, str>, &'static str> {
    let json = value.get();
    match json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(text) if !text.contains('\\') => Ok(text.into()),
        Some(_) => {
            serde_json::from_str::<String>(json).map(Cow::from).map_err(|_| "a string has a lone surrogate")
        }
        None if json.starts_with(['n', '[', '{']) => {
            Err("an argument is not a string, a number or a boolean")
        }
        None => Ok(json.into()),
    }
}
