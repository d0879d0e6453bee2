//! Keys as `keys` prints them and as every command takes them. Text without control characters stands for itself. Other
//! keys are written `base64:...`, and so is text that begins with `base64:`: no printed key is ambiguous.

use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt, OsStringExt};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use clap::builder::{OsStringValueParser, TypedValueParser};
use serde_json::Value;

/// Prefix of keys that are written in base64.
const BASE64: &str = "base64:";

/// The key of an item that the server lists.
pub(crate) fn shown(item: &Value) -> String {
    field(item, "key").unwrap_or_else(|| BASE64.to_owned())
}

/// A field that the server sends as text or in base64, written like a key. `None` if the item has neither form.
pub(crate) fn field(item: &Value, name: &str) -> Option<String> {
    Some(match item[name].as_str() {
        Some(found) => text(found),
        None => format!("{BASE64}{}", item[format!("{name}_base64")].as_str()?),
    })
}

/// Text, written like a key.
pub(crate) fn text(text: &str) -> String {
    let is_plain = !text.contains(char::is_control) && !text.starts_with(BASE64);
    if is_plain { text.to_owned() } else { format!("{BASE64}{}", STANDARD.encode(text)) }
}

/// Any bytes, written like a key.
pub(crate) fn bytes(bytes: &[u8]) -> String {
    str::from_utf8(bytes).map_or_else(|_| format!("{BASE64}{}", STANDARD.encode(bytes)), text)
}

/// The type of an item or a change, to follow its key on a terminal. Empty for a string.
pub(crate) fn type_suffix(item: &Value) -> String {
    let kind = item["type"].as_str().filter(|kind| *kind != "string");
    kind.map(|kind| format!(" ({})", text(kind))).unwrap_or_default()
}

/// Reads a key from the command line.
pub(crate) fn parser() -> impl TypedValueParser<Value = OsString> {
    OsStringValueParser::new().try_map(read)
}

fn read(text: OsString) -> Result<OsString, String> {
    let Some(base64) = text.as_bytes().strip_prefix(BASE64.as_bytes()) else { return Ok(text) };
    let bytes = STANDARD.decode(base64).map(OsString::from_vec);
    bytes.map_err(|_| {
        format!(
            "invalid base64 after {BASE64} (a key that starts with this prefix must itself be base64-encoded)"
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Goal: a key takes one line, whatever is in it, and is read back as it was.
    #[test]
    fn what_is_printed_is_read_back() {
        for (item, printed, key) in [
            (json!({"key": "user:1"}), "user:1", b"user:1".as_slice()),
            (json!({"key": "a\\nb"}), "a\\nb", b"a\\nb"),
            (json!({"key": "a\nb\u{1b}"}), "base64:YQpiGw==", b"a\nb\x1b"),
            (json!({"key": "base64:x"}), "base64:YmFzZTY0Ong=", b"base64:x"),
            (json!({"key_base64": "/w=="}), "base64:/w==", b"\xff"),
        ] {
            assert_eq!(shown(&item), printed);
            assert_eq!(read(printed.into()).expect("a key").as_bytes(), key);
        }
        assert!(read("base64:x".into()).is_err(), "nobody gets another key than the one that was meant");
    }
}
