//! Text in documents.

use std::borrow::Cow;
use std::fmt;

use poem_openapi::registry::MetaSchemaRef;
use poem_openapi::types::{ParseError, ParseFromJSON, ParseResult, ToJSON, Type};
use serde_json::Value;

/// Text that a client sends, or gets. It is a string in JSON too: for a `String`, poem-openapi also takes a number or
/// `false`. It may be a password or a token, so `Debug` hides it.
#[derive(Clone)]
pub(crate) struct Text(pub(crate) String);

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Text({} bytes)", self.0.len())
    }
}

impl Type for Text {
    const IS_REQUIRED: bool = true;

    type RawValueType = String;
    type RawElementValueType = String;

    fn name() -> Cow<'static, str> {
        String::name()
    }

    fn schema_ref() -> MetaSchemaRef {
        String::schema_ref()
    }

    fn as_raw_value(&self) -> Option<&String> {
        Some(&self.0)
    }

    fn raw_element_iter<'a>(&'a self) -> Box<dyn Iterator<Item = &'a String> + 'a> {
        Box::new(self.as_raw_value().into_iter())
    }
}

impl ParseFromJSON for Text {
    fn parse_from_json(value: Option<Value>) -> ParseResult<Text> {
        match value {
            Some(Value::String(text)) => Ok(Text(text)),
            other => Err(ParseError::expected_type(other.unwrap_or_default())),
        }
    }
}

impl ToJSON for Text {
    fn to_json(&self) -> Option<Value> {
        Some(Value::String(self.0.clone()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Goal: only a string is text, and nothing prints it.
    #[test]
    fn text_is_a_string_and_hidden() {
        let text = Text::parse_from_json(Some(json!("correct horse"))).expect("a string");
        assert_eq!((text.0.as_str(), text.to_json()), ("correct horse", Some(json!("correct horse"))));
        assert_eq!(format!("{text:?}"), "Text(13 bytes)");
        for other in [json!(0), json!(false), json!(null), json!(["a"]), json!({})] {
            assert!(Text::parse_from_json(Some(other.clone())).is_err(), "{other}");
        }
    }
}
