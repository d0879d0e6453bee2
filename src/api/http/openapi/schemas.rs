//! Additions to the schemas that poem-openapi cannot express: closed objects, fields of which exactly one is there,
//! whole numbers beyond 2^53.

use serde_json::{Value, json};

use crate::api::http::codec::{BYTES_FIELD, Parameter};
use crate::api::http::documents::Cursor;
use crate::model::limits::{MAX_DEADLINE_MS, MAX_KEY_BYTES, MAX_RULE_PREFIX_BYTES};
use crate::model::{Database, Policy, Setting, SettingType, SettingValue};

/// Objects in requests that allow no other fields.
const CLOSED: [&str; 21] = [
    "Addition",
    "Batch",
    "Command",
    "Deadline",
    "EvictionChange",
    "Grant",
    "LogLevel",
    "Login",
    "MemberAddition",
    "NewToken",
    "PasswordChange",
    "PlacementChange",
    "PrefixDeletion",
    "Rebalance",
    "SettingsChange",
    "ShardAddition",
    "ShardRemoval",
    "Transfer",
    "UserAddition",
    "UserChange",
    "WantedLevel",
];

/// Fields of which there is exactly one.
const ONE_OF: [(&str, &[&str]); 6] = [
    ("Deadline", &["ttl_ms", "expires_at"]),
    ("Grant", &["prefix", "prefix_base64"]),
    ("PrefixDeletion", &["prefix", "prefix_base64"]),
    ("Step_SetStep", &["value", "value_base64"]),
    ("Step_ExpireStep", &["ttl_ms", "expires_at"]),
    ("Step_CheckStep", &["version", "present", "value", "value_base64"]),
];

/// Fields of which there is at most one.
const AT_MOST_ONE_OF: (&str, [&str; 3]) = ("Step_SetStep", ["ttl_ms", "expires_at", "keep_ttl"]);

/// Fields that take every whole number of 64 bits.
const WHOLE: [(&str, &str); 2] = [("Addition", "by"), ("Step_IncrStep", "by")];

/// Fields of requests that take the whole numbers from 0 to a maximum.
const UNSIGNED: [(&str, &str, u64); 5] = [
    ("EvictionChange", "database", Database::COUNT as u64 - 1),
    ("PlacementChange", "database", Database::COUNT as u64 - 1),
    ("Rebalance", "rate_bytes", u64::MAX),
    ("ShardRemoval", "rate_bytes", u64::MAX),
    ("ShardRemoval", "shard", u8::MAX as u64),
];

/// Completes `components.schemas`.
pub(super) fn complete(schemas: &mut Value) {
    close_unions(schemas);
    for schema in CLOSED {
        schemas[schema]["additionalProperties"] = json!(false);
    }
    for (schema, fields) in ONE_OF {
        require(&mut schemas[schema], exactly_one(fields));
    }
    let (schema, [a, b, c]) = AT_MOST_ONE_OF;
    let two = [[a, b], [a, c], [b, c]].map(|pair| json!({ "required": pair }));
    require(&mut schemas[schema], json!({ "not": { "anyOf": two } }));
    for schema in ["EvictionChange", "PlacementChange"] {
        require(&mut schemas[schema], json!({ "not": { "required": ["prefix", "prefix_base64"] } }));
        schemas[schema]["properties"]["prefix"]["maxLength"] = json!(MAX_RULE_PREFIX_BYTES);
    }
    let scoped =
        ["database", "prefix", "prefix_base64"].map(|field| json!({ "required": ["collections", field] }));
    let both = json!({ "properties": { "collections": { "enum": [true] } }, "anyOf": scoped });
    require(&mut schemas["EvictionChange"], json!({ "not": both }));
    for (schema, field) in WHOLE {
        schemas[schema]["properties"][field]["minimum"] = json!(i64::MIN);
        schemas[schema]["properties"][field]["maximum"] = json!(i64::MAX);
    }
    for (schema, field, maximum) in UNSIGNED {
        schemas[schema]["properties"][field]["minimum"] = json!(0);
        schemas[schema]["properties"][field]["maximum"] = json!(maximum);
    }
    for (name, setting) in Setting::named() {
        constrain(&mut schemas["SettingsChange"]["properties"][name], setting);
    }
    schemas["Command"]["properties"]["command"]["items"] = word();
    let deletion = &mut schemas["PrefixDeletion"]["properties"];
    deletion["prefix"]["minLength"] = json!(1);
    deletion["prefix"]["maxLength"] = json!(MAX_KEY_BYTES);
    deletion["prefix_base64"]["minLength"] = json!(4);
    deletion["cursor"]["pattern"] = json!(Cursor::schema().pattern);
}

/// Merges the two parts of each member of a union: its tag and, by reference, its fields. Neither part can be closed
/// without excluding the other.
fn close_unions(schemas: &mut Value) {
    let all = schemas.clone();
    let Some(map) = schemas.as_object_mut() else { return };
    let mut parts = Vec::new();
    for (name, schema) in map.iter().filter(|(name, _)| name.contains('_')) {
        let (tag, reference) = (&schema["allOf"][0], &schema["allOf"][1]["$ref"]);
        let Some(part) = reference.as_str().and_then(|reference| reference.rsplit('/').next()) else {
            continue;
        };
        let fields = &all[part];
        let mut properties = tag["properties"].as_object().cloned().unwrap_or_default();
        properties.extend(fields["properties"].as_object().cloned().unwrap_or_default());
        let is_about_a_key = properties.contains_key("key_base64");
        if let Some(key) = properties.get_mut("key_base64") {
            key["minLength"] = json!(4);
        }
        let mut closed = json!({
            "type": "object",
            "description": fields["description"],
            "required": tag["required"],
            "properties": properties,
            "additionalProperties": false,
        });
        if is_about_a_key {
            require(&mut closed, exactly_one(&["key", "key_base64"]));
        }
        parts.push((name.clone(), part.to_owned(), closed));
    }
    for (name, part, closed) in parts {
        map.remove(&part);
        map.insert(name, closed);
    }
}

/// A word of a Redis command.
fn word() -> Value {
    let bytes = json!({
        "type": "object",
        "required": [BYTES_FIELD],
        "properties": { BYTES_FIELD: { "type": "string", "format": "byte" } },
        "additionalProperties": false,
    });
    json!({ "oneOf": [{ "type": "string" }, { "type": "number", "format": "double" }, bytes] })
}

fn exactly_one(fields: &[&str]) -> Value {
    let each: Vec<_> = fields.iter().map(|field| json!({ "required": [field] })).collect();
    json!({ "oneOf": each })
}

fn require(schema: &mut Value, condition: Value) {
    match schema["allOf"].as_array_mut() {
        Some(conditions) => conditions.push(condition),
        None => schema["allOf"] = json!([condition]),
    }
}

/// Adds the valid values of a setting to its field.
fn constrain(field: &mut Value, setting: &Setting) {
    match setting.kind {
        SettingType::Size | SettingType::Integer => {
            field["minimum"] = json!(setting.range.start());
            field["maximum"] = json!(i128::from(MAX_DEADLINE_MS).min(*setting.range.end()));
        }
        SettingType::Policy => {
            let aliases = Policy::ALL
                .into_iter()
                .filter(|policy| policy.redis_name() != policy.name())
                .map(Policy::redis_name);
            field["enum"] = Policy::ALL.into_iter().map(Policy::name).chain(aliases).collect();
        }
        SettingType::Events | SettingType::Switch | SettingType::Prefixes => {}
    }
    if setting.is_odd {
        let valid =
            setting.range.clone().filter(|number| setting.check(&SettingValue::Number(*number)).is_ok());
        field["enum"] = json!(valid.collect::<Vec<_>>());
    }
}
