//! The OpenAPI document in the repository equals the document that the code generates, and is complete.

use std::path::Path;

use serde_json::Value;

/// Goal: `openapi/openapi.json` is current. `UPDATE_GOLDEN=1` rewrites it.
#[test]
fn the_committed_document_is_current() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("openapi/openapi.json");
    let made = kvorum::api::http::document();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &made).expect("the file can be written");
    }
    let committed = std::fs::read_to_string(&path).expect("the document is committed");
    assert!(
        made == committed,
        "openapi/openapi.json is not what the code makes: UPDATE_GOLDEN=1 rewrites it"
    );
}

/// Goal: every operation has a summary, a description with a call to copy, and its table of errors with examples.
#[test]
fn every_operation_is_described() {
    let document: Value = serde_json::from_str(&kvorum::api::http::document()).expect("JSON");
    let paths = document["paths"].as_object().expect("paths");
    let mut count = 0;
    for (path, operation) in
        paths.iter().flat_map(|(p, item)| item.as_object().into_iter().flatten().map(move |o| (p, o.1)))
    {
        count += 1;
        let id = operation["operationId"].as_str().unwrap_or_default();
        assert!(!id.is_empty(), "{path} has an operation without an id");
        assert!(operation["summary"].as_str().is_some_and(|text| !text.is_empty()), "{id} has no summary");
        assert!(
            operation["description"].as_str().is_some_and(|text| text.contains("curl ")),
            "{id} has no example"
        );
        for parameter in operation["parameters"].as_array().into_iter().flatten() {
            assert!(parameter["description"].is_string(), "{id}: {parameter}");
        }
        for (status, response) in operation["responses"].as_object().expect("responses") {
            let target = response["$ref"].as_str().map(|to| document.pointer(&to[1..]).expect("a response"));
            assert_eq!(
                target.is_some(),
                status.starts_with(['4', '5']),
                "{id} {status}: errors are references"
            );
            let response = target.unwrap_or(response);
            assert!(response["description"].as_str().is_some_and(|text| !text.is_empty()), "{id} {status}");
            let problem = &response["content"]["application/problem+json"];
            let examples = problem["examples"].as_object();
            if status.starts_with(['4', '5']) && id.starts_with("upstash") {
                let examples = response["content"]["application/json; charset=utf-8"]["examples"].as_object();
                let mut examples = examples.expect("errors have examples").values().peekable();
                assert!(
                    examples.peek().is_some()
                        && examples.all(|example| example["value"]["error"].is_string())
                );
            } else if status.starts_with(['4', '5']) {
                let examples = examples.expect("errors have examples");
                assert!(!examples.is_empty(), "{id} {status}");
                for (code, example) in examples {
                    assert_eq!(example["value"]["code"], *code);
                    assert_eq!(example["value"]["status"].to_string(), *status, "{id} {code}");
                }
            }
        }
    }
    assert!(count >= 9, "only {count} operations");
}

/// Goal: no error response stands twice in the document, and each is in use.
#[test]
fn each_error_is_named_once() {
    let text = kvorum::api::http::document();
    let document: Value = serde_json::from_str(&text).expect("JSON");
    let errors = document["components"]["responses"].as_object().expect("responses");
    for (name, error) in errors {
        assert_eq!(errors.values().filter(|other| *other == error).count(), 1, "{name}");
        assert!(text.contains(&format!("\"#/components/responses/{name}\"")), "{name} is unused");
    }
}

/// Goal: the schema of `code` and the manual list every error code.
#[test]
fn the_table_of_errors_is_complete() {
    let document: Value = serde_json::from_str(&kvorum::api::http::document()).expect("JSON");
    let field = &document["components"]["schemas"]["Problem"]["properties"]["code"];
    let table = field["description"].as_str().expect("a description");
    let manual = crate::harness::page("docs/api/http.md");
    for code in kvorum::service::Code::ALL {
        let cell = format!("| `{}` |", code.name());
        let row = table.lines().find(|row| row.starts_with(&cell)).unwrap_or_else(|| panic!("no {cell}"));
        let status = row.split('|').nth(2).expect("a status");
        assert!(manual.contains(&format!("{cell}{status}|")), "docs/api/http.md lacks {row}");
    }
}

/// Goal: people find keys first, generated clients the media type that is sent, and nothing is filled in that was not asked for.
#[test]
fn what_is_needed_stands_first() {
    let text = kvorum::api::http::document();
    let place = |what: &str| text.find(what).unwrap_or_else(|| panic!("{what} is missing"));
    let paths = ["/v1/kv/{key}", "/v1/kv", "/v1/batch", "/v1/cluster", "/v1/stats", "/healthz"];
    let places: Vec<_> = paths.iter().map(|path| place(&format!("    \"{path}\": {{"))).collect();
    assert!(places.is_sorted(), "{places:?}");
    let document: Value = serde_json::from_str(&text).expect("JSON");
    let tags = document["tags"].as_array().expect("tags").iter().map(|tag| tag["name"].as_str());
    assert!(tags.eq(["Keys", "Upstash", "Cluster", "Accounts", "Users", "Node", "Probes"].map(Some)));
    let value = document["paths"]["/v1/kv/{key}"]["get"]["responses"]["200"]["content"].as_object();
    assert!(value.expect("media types").keys().eq(["application/octet-stream"]));
    let operations = document["paths"]
        .as_object()
        .expect("paths")
        .values()
        .filter_map(Value::as_object)
        .flat_map(|path| path.values());
    for parameter in operations.filter_map(|operation| operation["parameters"].as_array()).flatten() {
        let (schema, is_required) = (&parameter["schema"], parameter["required"] == true);
        // The page chooses the only value that a required parameter can have.
        let is_chosen = is_required && schema["enum"].as_array().is_some_and(|values| values.len() == 1);
        let is_filled_in = schema["example"] != Value::Null;
        assert!(!is_chosen && (!is_filled_in || is_required && parameter["name"] == "key"), "{parameter}");
    }
}

/// Goal: a client that validates its requests can send each kind of check.
#[test]
fn each_field_of_a_check_is_an_alternative() {
    let document: Value = serde_json::from_str(&kvorum::api::http::document()).expect("JSON");
    let check = &document["components"]["schemas"]["Step_CheckStep"];
    let groups = check["allOf"].as_array().expect("the groups of alternatives");
    let alternatives = groups.iter().flat_map(|group| group["oneOf"].as_array().expect("alternatives"));
    let named: Vec<_> = alternatives.map(|alternative| &alternative["required"][0]).collect();
    for field in check["properties"].as_object().expect("fields").keys().filter(|field| *field != "op") {
        assert!(named.iter().any(|name| *name == field), "no valid check has only {field}");
    }
}

/// Goal: examples have the fields that their schemas have, no more and none of the required ones less.
#[test]
fn examples_fit_their_schemas() {
    let document: Value = serde_json::from_str(&kvorum::api::http::document()).expect("JSON");
    let schemas = &document["components"]["schemas"];
    let mut count = 0;
    for (name, schema) in schemas.as_object().expect("schemas") {
        let Some(example) = schema["example"].as_object() else { continue };
        count += 1;
        fit(schemas, name, schema, example);
    }
    assert!(count >= 6, "only {count} examples");
}

fn fit(schemas: &Value, name: &str, schema: &Value, example: &serde_json::Map<String, Value>) {
    let properties = schema["properties"].as_object().expect("an object");
    for required in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        assert!(example.contains_key(required), "the example of {name} lacks {required}");
    }
    for (field, value) in example {
        let property = properties.get(field).expect("a field of the schema");
        let of = property["$ref"].as_str().or(property["allOf"][0]["$ref"].as_str());
        match (of, value.as_object()) {
            (Some(of), Some(value)) => {
                let of = of.rsplit('/').next().expect("a name");
                fit(schemas, of, &schemas[of], value);
            }
            (Some(of), None) => {
                let values = schemas[of.rsplit('/').next().expect("a name")]["enum"].as_array();
                assert!(values.is_some_and(|values| values.contains(value)), "{name}.{field} is not in {of}");
            }
            // The result of a command can have any type.
            (None, _) if (name, field.as_str()) == ("CommandResult", "result") => {}
            (None, None) => {
                let kind = match value {
                    Value::String(_) => "string",
                    Value::Bool(_) => "boolean",
                    Value::Number(number) if number.is_f64() => "number",
                    Value::Array(_) => "array",
                    _ => "integer",
                };
                assert_eq!(property["type"], kind, "{name}.{field}");
            }
            _ => panic!("{name}.{field} is an object in only one of schema and example"),
        }
    }
}
