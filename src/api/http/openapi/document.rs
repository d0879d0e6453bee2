//! The OpenAPI document, made from the code; `openapi/openapi.json` is its copy in the repository.
//!
//! poem-openapi describes the operations. This module adds the codes behind each status, and an example of each error.
//! An error response stands once in `components.responses`, and operations refer to it.

use std::time::Duration;

use bytes::Bytes;
use poem_openapi::types::ToJSON;
use poem_openapi::{LicenseObject, OpenApiService};
use serde_json::{Map, Value, json};

use super::examples::{commands, examples, prefill, upstash};
use super::order::{GROUPS, Ordered};
use super::{generators, links, schemas};
use crate::api::http::api::{Api, api, operations};
use crate::api::http::codec::{EVENTS, JSON, PROBLEM, TEXT, problem, status};
use crate::api::http::documents::MAX_BATCH_BYTES;
use crate::engine::commands::Failure;
use crate::model::{Reason, Timestamp, Version};
use crate::service::{Code, Consistency, Error, Gone, Removal};

/// The description at the head of the document. It is short, so that the first screen of the page shows operations.
const DESCRIPTION: &str = include_str!("description.md");

/// The example of a watch.
const STREAM: &str = r#"event: progress
id: df7f769354385397264cb15fc684211f-4712-0
data: {}

id: df7f769354385397264cb15fc684211f-4713-0
data: {"cause":"put","key":"greeting","value":"hello","version":7}

"#;

/// The service that poem-openapi routes and documents.
pub(crate) fn service(api: Api) -> OpenApiService<Api, ()> {
    OpenApiService::new(api, "Kvorum", env!("CARGO_PKG_VERSION"))
        .description(DESCRIPTION)
        .license(LicenseObject::new("Apache-2.0").url("https://www.apache.org/licenses/LICENSE-2.0"))
}

/// The document, as `GET /openapi.json` and `kvorum openapi` give it.
pub fn document() -> String {
    completed(&documented().spec())
}

/// The text of [`document`] with `base_path` as its server.
pub(crate) fn below(document: &Bytes, base_path: &str) -> Bytes {
    if base_path.is_empty() {
        return document.clone();
    }
    let servers = format!("\"servers\": {}", json!([{ "url": base_path }]));
    String::from_utf8_lossy(document).replacen("\"servers\": []", &servers, 1).into()
}

/// A service that gets no requests: its document does not depend on a node.
fn documented() -> OpenApiService<Api, ()> {
    service(api(Default::default(), Consistency::Linearizable, Duration::ZERO))
}

fn completed(bare: &str) -> String {
    let mut document: Value = serde_json::from_str(bare).expect("poem-openapi writes JSON");
    schemas::complete(&mut document["components"]["schemas"]);
    list_codes(&mut document["components"]["schemas"]["Problem"]["properties"]["code"]);
    for (schema, example) in examples() {
        document["components"]["schemas"][schema]["example"] = example;
    }
    let schemas = document["components"]["schemas"].clone();
    let mut errors = Map::new();
    let paths = document["paths"].as_object_mut().expect("a document has paths");
    for operation in paths.values_mut().filter_map(Value::as_object_mut).flat_map(Map::values_mut) {
        complete(operation, &schemas, &mut errors);
        links::complete(operation);
        prefill(operation);
    }
    document["components"]["responses"] = errors.into();
    if let Some(tags) = document["tags"].as_array_mut() {
        tags.sort_by_key(|tag| GROUPS.iter().position(|group| tag["name"] == *group));
    }
    replaced_example(&mut document["paths"]["/v1/kv/{key}"]["put"]["responses"]["200"]["content"]);
    document["paths"]["/v1/watch"]["get"]["responses"]["200"]["content"][EVENTS]["example"] = STREAM.into();
    document["paths"]["/v1/kv/{key}"]["put"]["requestBody"]["content"][TEXT]["example"] = "hello".into();
    document["paths"]["/v1/command"]["post"]["requestBody"]["content"][JSON]["examples"] = commands();
    upstash(&mut document["paths"]);
    generators::adapt(&mut document);
    let mut text = serde_json::to_string_pretty(&Ordered(&document)).expect("a JSON value can be written");
    text.push('\n');
    text
}

/// Appends the table of error codes to the description of `code`. An `enum` would make generated clients fail on a code
/// that a later version adds.
fn list_codes(field: &mut Value) {
    let mut text = field["description"].as_str().unwrap_or_default().to_owned();
    text += "\n\n| code | status | meaning |\n|---|---|---|\n";
    for code in Code::ALL {
        text += &format!("| `{}` | {} | {} |\n", code.name(), status(code).as_u16(), code.summary());
    }
    field["description"] = text.into();
}

/// Sets the example for a key that is replaced. The example of the schema is a key that is created.
fn replaced_example(content: &mut Value) {
    for media_type in content.as_object_mut().into_iter().flat_map(Map::values_mut) {
        media_type["example"] = json!({ "key": "greeting", "version": 8, "created": false });
    }
}

/// Describes each error of an operation by its codes, with an example of each, and moves it to `errors`. A success
/// without a description gets that of its schema.
fn complete(operation: &mut Value, schemas: &Value, errors: &mut Map<String, Value>) {
    let known = operations::ALL.iter().find(|(id, ..)| operation["operationId"] == *id);
    let (id, writes, codes) = known.expect("every operation of the API is in the table");
    let is_of_keys = operation["tags"][0] == "Keys";
    let responses = operation["responses"].as_object_mut().expect("an operation has responses");
    for (number, response) in responses {
        let codes: Vec<_> = codes.iter().copied().filter(|code| status(*code).as_str() == number).collect();
        if codes.is_empty() {
            if response["description"] == "" {
                response["description"] = described(response, schemas);
            }
            continue;
        }
        let mut name = codes.iter().map(|code| format!("{code:?}")).collect::<Vec<_>>().join("Or");
        let lines: Vec<_>;
        if operations::is_upstash(id) {
            name.insert_str(0, "Upstash");
            lines = codes.iter().map(|code| format!("{}.", code.summary())).collect();
            response["content"][JSON]["examples"] =
                codes.iter().map(|code| (code.name(), upstash_example(*code))).collect();
        } else {
            // These examples differ: a conflict of keys has its own text, and the error of a write has `applied`.
            name += if is_of_keys && codes.contains(&Code::Conflict) { "OfKeys" } else { "" };
            name += if *writes { "OnWrite" } else { "" };
            lines = codes.iter().map(|code| format!("`{}`: {}.", code.name(), code.summary())).collect();
            response["content"][PROBLEM]["examples"] =
                codes.iter().map(|code| (code.name(), example(*code, *writes, is_of_keys))).collect();
        }
        response["description"] = lines.join(" ").into();
        let reference = json!({ "$ref": format!("#/components/responses/{name}") });
        let error = std::mem::replace(response, reference);
        assert_eq!(
            *errors.entry(name).or_insert_with(|| error.clone()),
            error,
            "a name stands for one response"
        );
    }
}

/// The description of the schema of a response's content.
fn described(response: &Value, schemas: &Value) -> Value {
    let content = response["content"].as_object().and_then(|content| content.values().next());
    let reference = content.and_then(|content| content["schema"]["$ref"].as_str()).unwrap_or_default();
    schemas[reference.rsplit('/').next().unwrap_or_default()]["description"].clone()
}

fn example(code: Code, writes: bool, is_of_keys: bool) -> Value {
    let error = match code {
        Code::Conflict if is_of_keys => {
            Some(Error::Conflict("hash slots have moved between shards: start the scan again".into()))
        }
        code => sample(code),
    };
    let applied = error.as_ref().map_or(crate::service::Applied::No, Error::applied);
    let detail = error.as_ref().map_or_else(|| code.summary().to_owned(), Error::to_string);
    let mut problem = problem(code, detail, writes.then_some(applied));
    error.and_then(|error| problem.particulars(&error));
    json!({ "summary": code.summary(), "value": problem.to_json() })
}

fn upstash_example(code: Code) -> Value {
    let failure = match code {
        Code::InvalidArgument => Failure::NOT_AN_INTEGER,
        code => sample(code)
            .filter(|_| code != Code::Forbidden)
            .map_or_else(|| Failure::new(format!("ERR {}", code.summary())), Failure::from),
    };
    json!({ "summary": code.summary(), "value": { "error": failure.text() } })
}

/// An error of this code, if the service has it.
fn sample(code: Code) -> Option<Error> {
    Some(match code {
        Code::InvalidArgument => Error::InvalidArgument("keep_ttl must be true or false".to_owned()),
        Code::KeyTooLarge => Error::KeyTooLarge(70_000),
        Code::ValueTooLarge => {
            Error::ValueTooLarge { limit_bytes: crate::model::limits::DEFAULT_MAX_VALUE_BYTES }
        }
        Code::NotFound => Error::NotFound(Some(Box::new(Removal {
            gone: Gone {
                reason: Reason::Evicted,
                index: 4_711,
                at: Timestamp(1_795_475_336_791),
                class: None,
                by: None,
            },
            ago_ms: 12_345,
        }))),
        Code::BodyTooLarge => Error::BodyTooLarge { limit_bytes: MAX_BATCH_BYTES },
        Code::NotAnInteger => Error::NotAnInteger("the value is not a 64-bit decimal integer"),
        Code::Compacted => Error::Compacted,
        Code::WrongType => Error::WrongType,
        Code::CrossSlot => Error::CrossSlot,
        Code::PreconditionFailed => Error::PreconditionFailed { version: Version(7) },
        Code::Conflict => Error::Conflict("a compaction or snapshot is already in progress".into()),
        Code::Unauthenticated => Error::Unauthenticated,
        Code::Forbidden => Error::Forbidden,
        Code::RateLimited => Error::RateLimited { retry_after_s: 4 },
        Code::OutOfMemory => Error::OutOfMemory(None),
        Code::OutOfDisk => Error::OutOfDisk,
        Code::NoLeader => Error::NoLeader,
        Code::Overloaded => Error::Overloaded,
        Code::UnknownOutcome => Error::UnknownOutcome,
        Code::Unavailable => Error::Unavailable("the node is starting and recovering its data"),
        Code::Internal => Error::Internal,
        Code::MethodNotAllowed
        | Code::NotAcceptable
        | Code::UnsupportedMediaType
        | Code::RequestTimeout
        | Code::HeadTooLarge
        | Code::Misdirected
        | Code::NotImplemented => return None,
    })
}
