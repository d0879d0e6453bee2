//! Converts a document to its type, with errors that name the field and never show a value.
//!
//! poem-openapi decides whether a document is valid, but names only the type of a mistyped field. The schema of the
//! OpenAPI document supplies the name.

use std::sync::LazyLock;

use parking_lot::RwLock;
use poem_openapi::registry::{MetaSchema, MetaSchemaRef, Registry};
use poem_openapi::types::ParseFromJSON;
use serde_json::Value;

use super::problem::Refusal;

/// Maximum length of a field name in an error.
const MAX_NAME_BYTES: usize = 32;

/// Maximum length of a message of poem-openapi in an error.
const MAX_REASON_CHARS: usize = 200;

/// How much of a base64 field is searched for a wrong character. Valid requests pay for the search too.
const MAX_SEARCHED_BYTES: usize = 256;

/// From 2^53 on, a number with a fraction may have lost its last digits.
const EXACT_FLOATS: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;

/// The schemas of the types that were parsed so far.
static SCHEMAS: LazyLock<RwLock<Registry>> = LazyLock::new(RwLock::default);

/// A wrong field: its path, as in `.grants[0].access`, and the rest of the sentence.
struct Mismatch {
    path: String,
    reason: String,
}

impl Mismatch {
    fn new(reason: impl Into<String>) -> Mismatch {
        Mismatch { path: String::new(), reason: reason.into() }
    }

    fn in_field(self, name: &str) -> Mismatch {
        Mismatch { path: format!(".{}{}", field_name(name), self.path), ..self }
    }

    fn in_item(self, at: usize) -> Mismatch {
        Mismatch { path: format!("[{at}]{}", self.path), ..self }
    }

    fn message(self) -> String {
        match self.path.trim_start_matches('.') {
            "" => format!("the document {}", self.reason),
            path => format!("field `{path}` {}", self.reason),
        }
    }
}

/// Converts a document to `T`.
pub(crate) fn parsed<T: ParseFromJSON>(mut document: Value) -> Result<T, Refusal> {
    let schema = T::schema_ref();
    if resolve(&SCHEMAS.read(), &schema).is_none() {
        T::register(&mut SCHEMAS.write());
    }
    // The conversion consumes the document, so the search comes first.
    let search = |document: &Value| mismatch(&SCHEMAS.read(), &schema, document);
    let mismatch = search(&document).and_then(|_| {
        drop_zero_fractions(&mut document);
        search(&document)
    });
    T::parse_from_json(Some(document)).map_err(|error| {
        Refusal::invalid(mismatch.map_or_else(|| reason(error.message()), Mismatch::message))
    })
}

/// Rejects a document that contains `null`.
pub(super) fn reject_null(document: &Value) -> Result<(), Refusal> {
    null(document).map_or(Ok(()), |found| Err(Refusal::invalid(found.message())))
}

/// A client's field name for an error. Text that does not look like a name is not sent back.
pub(crate) fn field_name(name: &str) -> &str {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    if (1..=MAX_NAME_BYTES).contains(&name.len()) && name.bytes().all(is_plain) { name } else { "?" }
}

/// Makes integers of fields such as `60000.0`. An element of a list stays, because a word of a command keeps its digits.
fn drop_zero_fractions(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(drop_zero_fractions),
        Value::Object(fields) => {
            for field in fields.values_mut() {
                match field.as_f64().filter(|number| number.fract() == 0.0 && number.abs() < EXACT_FLOATS) {
                    Some(whole) => *field = (whole as i64).into(),
                    None => drop_zero_fractions(field),
                }
            }
        }
        _ => {}
    }
}

fn null(value: &Value) -> Option<Mismatch> {
    match value {
        Value::Null => Some(Mismatch::new("is null: omit it instead")),
        Value::Array(items) => items.iter().enumerate().find_map(|(at, item)| Some(null(item)?.in_item(at))),
        Value::Object(fields) => fields.iter().find_map(|(name, field)| Some(null(field)?.in_field(name))),
        _ => None,
    }
}

fn resolve<'a>(registry: &'a Registry, schema: &'a MetaSchemaRef) -> Option<&'a MetaSchema> {
    match schema {
        MetaSchemaRef::Inline(schema) => Some(schema),
        MetaSchemaRef::Reference(name) => registry.schemas.get(name),
    }
}

/// The first part of `value` that does not fit the schema.
fn mismatch(registry: &Registry, schema: &MetaSchemaRef, value: &Value) -> Option<Mismatch> {
    let mut schema = resolve(registry, schema)?;
    if let Some(union) = &schema.discriminator {
        let (_, variant) = union.mapping.iter().find(|(tag, _)| value[union.property_name] == *tag)?;
        schema = registry.schemas.get(variant.rsplit('/').next()?)?;
    }
    let in_parts = || schema.all_of.iter().find_map(|part| mismatch(registry, part, value));
    let in_fields = || {
        schema.properties.iter().find_map(|(name, property)| match value.get(name) {
            Some(field) => Some(mismatch(registry, property, field)?.in_field(name)),
            None => schema.required.contains(name).then(|| Mismatch::new("is missing").in_field(name)),
        })
    };
    let in_items = || {
        let mut items = value.as_array()?.iter().enumerate();
        items.find_map(|(at, item)| Some(mismatch(registry, schema.items.as_ref()?, item)?.in_item(at)))
    };
    wrong_type(schema, value).or_else(in_parts).or_else(in_fields).or_else(in_items)
}

fn wrong_type(schema: &MetaSchema, value: &Value) -> Option<Mismatch> {
    if !schema.enum_items.is_empty() && !schema.enum_items.contains(value) {
        let names: Vec<_> = schema.enum_items.iter().filter_map(Value::as_str).collect();
        return Some(Mismatch::new(format!("must be one of {}", names.join(", "))));
    }
    let (fits, wanted) = match (schema.ty, schema.format.unwrap_or_default()) {
        ("string", "byte" | "bytes") => (value.as_str().is_some_and(may_be_base64), "a base64 string"),
        ("string", _) => (value.is_string(), "a string"),
        ("integer", format) if format.starts_with('u') => (value.is_u64(), "an unsigned integer"),
        ("integer", _) => (value.is_i64(), "a 64-bit integer"),
        ("number", _) => (value.is_number(), "a number"),
        ("boolean", _) => (value.is_boolean(), "true or false"),
        ("array", _) => (value.is_array(), "a list"),
        ("object", _) => (value.is_object(), "an object"),
        _ => return None,
    };
    (!fits).then(|| Mismatch::new(format!("must be {wanted}")))
}

fn may_be_base64(text: &str) -> bool {
    let is_digit = |byte: u8| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte);
    text.len().is_multiple_of(4) && text.bytes().take(MAX_SEARCHED_BYTES).all(is_digit)
}

/// The message of poem-openapi, without the value that it found.
fn reason(message: &str) -> String {
    let cause = message.split(", found").next().unwrap_or_default();
    cause.chars().filter(|c| !c.is_control()).take(MAX_REASON_CHARS).collect()
}
