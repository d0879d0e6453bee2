//! Batches as documents.

use bytes::Bytes;
use poem_openapi::types::{Base64, ToJSON};
use poem_openapi::{Object, Union};
use serde_json::Value;

use super::deadline::{expiry, ttl};
use super::keys::text_or_base64;
use crate::api::http::codec::{Refusal, Text, field_name, parsed};
use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use crate::model::{Check, Condition, Expiry, Key, Version};
use crate::service::{Step, StepDone};

/// Longest batch as it is sent: base64 and the words around keys and values take room too.
pub(crate) const MAX_BATCH_BYTES: u64 = 2 * MAX_TRANSACTION_BYTES as u64;

/// Operations to apply atomically.
#[derive(Debug, Object)]
#[oai(rename = "Batch", deny_unknown_fields)]
pub(crate) struct BatchBody {
    /// Steps in execution order: at most 10,000, with at most 16 MiB of keys and values. All `check` steps
    /// are evaluated first. Every other step sees the effects of earlier steps.
    #[oai(validator(max_items = 10_000))]
    steps: Vec<StepBody>,
}

/// One operation of a batch.
#[derive(Debug, Union)]
#[oai(rename = "Step", discriminator_name = "op", one_of)]
enum StepBody {
    #[oai(mapping = "set")]
    Set(SetStep),
    #[oai(mapping = "get")]
    Get(GetStep),
    #[oai(mapping = "delete")]
    Delete(DeleteStep),
    #[oai(mapping = "incr")]
    Incr(IncrStep),
    #[oai(mapping = "expire")]
    Expire(ExpireStep),
    #[oai(mapping = "persist")]
    Persist(PersistStep),
    #[oai(mapping = "check")]
    Check(CheckStep),
}

/// Sets a key.
#[derive(Debug, Object)]
struct SetStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
    /// Value as a string.
    value: Option<Text>,
    /// Base64-encoded value.
    value_base64: Option<Base64<Vec<u8>>>,
    /// TTL in milliseconds.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
    /// Expiration time in Unix milliseconds.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    expires_at: Option<u64>,
    /// Keeps the key's current TTL.
    keep_ttl: Option<bool>,
    /// Writes only if the key has this version; 0 matches a missing key.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    if_version: Option<u64>,
}

/// Gets a key.
#[derive(Debug, Object)]
struct GetStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
}

/// Deletes a key. Succeeds if the key does not exist.
#[derive(Debug, Object)]
struct DeleteStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
    /// Deletes only if the key has this version.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    if_version: Option<u64>,
}

/// Increments a counter.
#[derive(Debug, Object)]
struct IncrStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
    /// Amount to add; may be negative. Defaults to 1.
    by: Option<i64>,
    /// TTL in milliseconds if the key is created. An existing key keeps its TTL.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
}

/// Sets the TTL of a key. Succeeds if the key does not exist.
#[derive(Debug, Object)]
struct ExpireStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
    /// TTL in milliseconds.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
    /// Expiration time in Unix milliseconds. A time in the past removes the key.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    expires_at: Option<u64>,
}

/// Removes the TTL of a key.
#[derive(Debug, Object)]
struct PersistStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
}

/// Precondition of the whole batch. If it fails, no step is applied.
#[derive(Debug, Object)]
struct CheckStep {
    /// Key as a string.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// Base64-encoded key.
    key_base64: Option<Base64<Vec<u8>>>,
    /// Required version; 0 requires that the key does not exist.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    version: Option<u64>,
    /// Requires that the key exists (true) or does not exist (false).
    present: Option<bool>,
    /// Requires that the key is a string with this value. Unlike the version, the value outlasts a change of the TTL.
    value: Option<Text>,
    /// Base64-encoded required value.
    value_base64: Option<Base64<Vec<u8>>>,
}

/// The steps in a document. An error names the step.
pub(crate) fn steps(document: Value) -> Result<Vec<Step>, Refusal> {
    let Value::Object(mut fields) = document else {
        return Err(Refusal::invalid("a batch must be an object with a `steps` list"));
    };
    let Some(Value::Array(list)) = fields.remove("steps") else {
        return Err(Refusal::invalid("field `steps` is missing or not a list"));
    };
    if !fields.is_empty() {
        return Err(Refusal::invalid("unknown field; a batch allows only `steps`"));
    }
    if list.len() > MAX_TRANSACTION_COMMANDS {
        return Err(Refusal::invalid(format!("a batch must have at most {MAX_TRANSACTION_COMMANDS} steps")));
    }
    let steps = list.into_iter().enumerate();
    steps.map(|(at, step)| self::step(step).map_err(|wrong| wrong.of_step(at))).collect()
}

/// The fields that every step may have.
const COMMON: [&str; 3] = ["op", "key", "key_base64"];

/// The fields that each step may have besides.
const FIELDS: [(&str, &[&str]); 7] = [
    ("set", &["value", "value_base64", "ttl_ms", "expires_at", "keep_ttl", "if_version"]),
    ("get", &[]),
    ("delete", &["if_version"]),
    ("incr", &["by", "ttl_ms"]),
    ("expire", &["ttl_ms", "expires_at"]),
    ("persist", &[]),
    ("check", &["version", "present", "value", "value_base64"]),
];

fn step(document: Value) -> Result<Step, Refusal> {
    let op = document.get("op").and_then(Value::as_str).unwrap_or_default();
    let Some((_, known)) = FIELDS.iter().find(|(name, _)| *name == op) else {
        let names: Vec<_> = FIELDS.iter().map(|(name, _)| *name).collect();
        return Err(Refusal::invalid(format!("`op` must be one of {}", names.join(", "))));
    };
    for name in document.as_object().into_iter().flat_map(|fields| fields.keys()) {
        if !COMMON.contains(&name.as_str()) && !known.contains(&name.as_str()) {
            let names: Vec<_> = COMMON.iter().chain(*known).copied().collect();
            return Err(Refusal::invalid(format!(
                "unknown field `{}`; {op} allows {}",
                field_name(name),
                names.join(", ")
            )));
        }
    }
    parsed::<StepBody>(document)?.step()
}

impl StepBody {
    fn step(self) -> Result<Step, Refusal> {
        Ok(match self {
            StepBody::Set(set) => Step::Set {
                key: key(set.key, set.key_base64)?,
                value: one_of("value", set.value, set.value_base64)?,
                expiry: match (set.ttl_ms, set.expires_at, set.keep_ttl) {
                    (ttl_ms, expires_at, None) => expiry(ttl_ms, expires_at)?.unwrap_or(Expiry::Never),
                    (None, None, Some(true)) => Expiry::Keep,
                    (None, None, Some(false)) => Expiry::Never,
                    _ => return Err(Refusal::invalid("set only one of ttl_ms, expires_at and keep_ttl")),
                },
                condition: condition(set.if_version),
            },
            StepBody::Get(get) => Step::Get(key(get.key, get.key_base64)?),
            StepBody::Delete(delete) => Step::Delete {
                key: key(delete.key, delete.key_base64)?,
                condition: condition(delete.if_version),
            },
            StepBody::Incr(incr) => Step::Incr {
                key: key(incr.key, incr.key_base64)?,
                by: incr.by.unwrap_or(1),
                ttl: ttl(incr.ttl_ms)?,
            },
            StepBody::Expire(expire) => Step::Expire {
                key: key(expire.key, expire.key_base64)?,
                expiry: expiry(expire.ttl_ms, expire.expires_at)?
                    .ok_or_else(|| Refusal::invalid("expire requires ttl_ms or expires_at"))?,
            },
            StepBody::Persist(persist) => {
                Step::Expire { key: key(persist.key, persist.key_base64)?, expiry: Expiry::Never }
            }
            StepBody::Check(check) => Step::Check(check.check()?),
        })
    }
}

impl CheckStep {
    fn check(self) -> Result<Check, Refusal> {
        let key = key(self.key, self.key_base64)?;
        Ok(match (self.version, self.present, self.value.is_some() || self.value_base64.is_some()) {
            (Some(version), None, false) => Check::new(key, Condition::Version(Version(version))),
            (None, Some(true), false) => Check::new(key, Condition::Present),
            (None, Some(false), false) => Check::new(key, Condition::Absent),
            (None, None, true) => Check::of_value(key, one_of("value", self.value, self.value_base64)?),
            _ => return Err(Refusal::invalid("check requires exactly one of version, present and value")),
        })
    }
}

fn condition(if_version: Option<u64>) -> Condition {
    if_version.map_or(Condition::Always, |version| Condition::Version(Version(version)))
}

fn key(text: Option<Text>, bytes: Option<Base64<Vec<u8>>>) -> Result<Key, Refusal> {
    Ok(Key::new(one_of("key", text, bytes)?).map_err(crate::service::Error::from)?)
}

fn one_of(name: &str, text: Option<Text>, bytes: Option<Base64<Vec<u8>>>) -> Result<Bytes, Refusal> {
    match (text, bytes) {
        (Some(text), None) => Ok(text.0.into()),
        (None, Some(Base64(bytes))) => Ok(bytes.into()),
        _ => Err(Refusal::invalid(format!("exactly one of {name} and {name}_base64 is required"))),
    }
}

/// Results of a batch.
#[derive(Debug, Object)]
pub(super) struct BatchDone {
    /// One result per step, in order.
    results: Vec<StepResult>,
}

/// Result of one step. The fields depend on its `op`.
#[derive(Debug, Default, Object)]
#[oai(skip_serializing_if_is_none)]
pub(super) struct StepResult {
    /// For `set`, `incr`, `expire` and `persist`: the new version. For `get`: the version read.
    version: Option<u64>,
    /// For `set`: true if the step created the key.
    created: Option<bool>,
    /// For `get`, `expire` and `persist`: true if the key exists.
    found: Option<bool>,
    /// For `delete`: true if the key existed.
    deleted: Option<bool>,
    /// For `get`: the value, if it is valid UTF-8.
    value: Option<String>,
    /// For `get`: the base64-encoded value, if it is not valid UTF-8.
    value_base64: Option<Base64<Vec<u8>>>,
    /// For `incr`: the value after the increment.
    number: Option<i64>,
    /// For `get` and `expire`: the remaining TTL in milliseconds. Omitted if the key has no TTL.
    ttl_ms: Option<u64>,
    /// For `expire`: the expiration time in Unix milliseconds.
    expires_at: Option<u64>,
}

impl From<StepDone> for StepResult {
    fn from(done: StepDone) -> StepResult {
        let none = StepResult::default();
        match done {
            StepDone::Set(written) => {
                StepResult { version: Some(written.version.0), created: Some(written.created), ..none }
            }
            StepDone::Get(None) | StepDone::Expire(None) => StepResult { found: Some(false), ..none },
            StepDone::Get(Some(entry)) => {
                let (value, value_base64) = text_or_base64(&entry.value);
                let (version, ttl_ms) = (Some(entry.version.0), entry.ttl_ms);
                StepResult { found: Some(true), value, value_base64, version, ttl_ms, ..none }
            }
            StepDone::Delete { deleted } => StepResult { deleted: Some(deleted), ..none },
            StepDone::Incr(sum) => {
                StepResult { number: Some(sum.value), version: Some(sum.version.0), ..none }
            }
            StepDone::Expire(Some(countdown)) => StepResult {
                found: Some(true),
                version: Some(countdown.version.0),
                ttl_ms: countdown.ttl_ms,
                expires_at: countdown.expires_at.map(|deadline| deadline.0),
                ..none
            },
            StepDone::Check => none,
        }
    }
}

impl StepResult {
    /// The result as a document.
    pub(super) fn document(self) -> Value {
        self.to_json().unwrap_or_default()
    }
}
