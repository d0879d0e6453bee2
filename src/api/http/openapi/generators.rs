//! Rewrites the parts of poem-openapi's document that code generators misread. `tests/generated` runs the generators.

use serde_json::{Map, Value, json};

use crate::api::http::codec::OCTETS;

/// Enums that lose their name. Go declares the values of all named enums in one package, and `EvictionClass` has `none` too.
const INLINED: [&str; 1] = ["PlacementMode"];

/// Rewrites a complete document.
pub(super) fn adapt(document: &mut Value) {
    // A client would ask for a listed envelope, and return its bytes as the value. The schema `Entry` stays.
    for method in ["get", "head"] {
        let content = &mut document["paths"]["/v1/kv/{key}"][method]["responses"]["200"]["content"];
        *content = json!({ OCTETS: content[OCTETS] });
    }
    let schemas = document["components"]["schemas"].as_object_mut().expect("a document has schemas");
    // Otherwise clients in Go and Java reject a response with a field of a later version.
    for schema in schemas.values_mut().filter_map(Value::as_object_mut) {
        if schema.contains_key("properties") {
            schema.entry("additionalProperties").or_insert(json!(true));
        }
    }
    let inlined = INLINED.map(|name| {
        (json!({ "$ref": format!("#/components/schemas/{name}") }), schemas.remove(name).expect("a schema"))
    });
    visit(document, &mut |value| {
        if let Some((_, schema)) = inlined.iter().find(|(reference, _)| reference == value) {
            *value = schema.clone();
        }
        if let Some(schema) = value.as_object_mut() {
            standardize_format(schema);
            simplify_reference(schema);
        }
    });
}

/// Generators know only the formats of OpenAPI, and give any other integer 32 bits.
fn standardize_format(schema: &mut Map<String, Value>) {
    let standard = match schema.get("format").and_then(Value::as_str) {
        Some("bytes") => "byte",
        Some("uint8" | "uint16") => "int32",
        Some("uint32" | "uint64") => "int64",
        None if schema.get("type").is_some_and(|kind| kind == "integer") => "int64",
        _ => return,
    };
    schema.insert("format".to_owned(), json!(standard));
}

/// poem-openapi writes a described reference as `allOf` with a second part that repeats its description and
/// `nullable`. Generators take that for a new type.
fn simplify_reference(schema: &mut Map<String, Value>) {
    let Some(parts) = schema.get_mut("allOf").and_then(Value::as_array_mut) else { return };
    let is_repeated = |name: &String| name == "description" || name == "nullable";
    parts.retain(|part| part.as_object().is_some_and(|part| !part.keys().all(is_repeated)));
}

fn visit(value: &mut Value, change: &mut dyn FnMut(&mut Value)) {
    change(value);
    match value {
        Value::Object(object) => object.values_mut().for_each(|value| visit(value, change)),
        Value::Array(items) => items.iter_mut().for_each(|value| visit(value, change)),
        _ => {}
    }
}
