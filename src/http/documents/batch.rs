//! Batches as documents.

use bytes::Bytes;
use poem_openapi::types::{Base64, ToJSON};
use poem_openapi::{Object, Union};
use serde_json::Value;

use super::deadline::{expiry, ttl};
use super::keys::text_or_base64;
use crate::http::codec::{Refusal, Text, field_name, parsed};
use crate::model::limits::{MAX_TRANSACTION_BYTES, MAX_TRANSACTION_COMMANDS};
use crate::model::{Check, Condition, Expiry, Key, Version};
use crate::service::{Step, StepDone};

/// Longest batch as it is sent: base64 and the words around keys and values take room too.
pub(crate) const MAX_BATCH_BYTES: u64 = 2 * MAX_TRANSACTION_BYTES as u64;

/// Steps that are done together or not at all.
#[derive(Debug, Object)]
#[oai(rename = "Batch", deny_unknown_fields)]
pub(crate) struct BatchBody {
    /// The steps, in order, at most 10,000 with 16 MiB of keys and values. Each step sees the effects of those before
    /// it, but every `check` is made before the first step.
    #[oai(validator(max_items = 10_000))]
    steps: Vec<StepBody>,
}

/// A step of a batch.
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

/// Writes a value.
#[derive(Debug, Object)]
struct SetStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
    /// The value, as text.
    value: Option<Text>,
    /// The value, as bytes.
    value_base64: Option<Base64<Vec<u8>>>,
    /// Time to live in milliseconds.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
    /// The deadline in cluster time, in milliseconds since the Unix epoch.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    expires_at: Option<u64>,
    /// Whether the key keeps the deadline that it has.
    keep_ttl: Option<bool>,
    /// Write only if the key has this version; 0: only if it is absent.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    if_version: Option<u64>,
}

/// Reads a value.
#[derive(Debug, Object)]
struct GetStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
}

/// Removes a key. Removing an absent key is a success too.
#[derive(Debug, Object)]
struct DeleteStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
    /// Remove only if the key has this version.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    if_version: Option<u64>,
}

/// Adds to a number.
#[derive(Debug, Object)]
struct IncrStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
    /// The number to add; 1 if absent.
    by: Option<i64>,
    /// Time to live in milliseconds of a new key. An existing key keeps its deadline.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
}

/// Sets the deadline of a key. An absent key is no error.
#[derive(Debug, Object)]
struct ExpireStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
    /// Time to live in milliseconds.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
    /// The deadline in cluster time, in milliseconds since the Unix epoch; one that has passed removes the key.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    expires_at: Option<u64>,
}

/// Removes the deadline of a key.
#[derive(Debug, Object)]
struct PersistStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
}

/// A condition for the whole batch: if it does not hold, nothing is done.
#[derive(Debug, Object)]
struct CheckStep {
    /// The key, as text.
    #[oai(validator(min_length = 1))]
    key: Option<Text>,
    /// The key, as bytes.
    key_base64: Option<Base64<Vec<u8>>>,
    /// The version that the key must have; 0: it must be absent.
    #[oai(validator(minimum(value = "0"), maximum(value = "9007199254740991")))]
    version: Option<u64>,
    /// Whether the key must be present or absent.
    present: Option<bool>,
}

/// The steps in a document. An error names the step.
pub(crate) fn steps(document: Value) -> Result<Vec<Step>, Refusal> {
    let Value::Object(mut fields) = document else {
        return Err(Refusal::invalid("a batch is an object with the list `steps`"));
    };
    let Some(Value::Array(list)) = fields.remove("steps") else {
        return Err(Refusal::invalid("a batch has the list `steps`"));
    };
    if !fields.is_empty() {
        return Err(Refusal::invalid("a batch has the list `steps` and nothing else"));
    }
    if list.len() > MAX_TRANSACTION_COMMANDS {
        return Err(Refusal::invalid(format!("a batch has at most {MAX_TRANSACTION_COMMANDS} steps")));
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
    ("check", &["version", "present"]),
];

fn step(document: Value) -> Result<Step, Refusal> {
    let op = document.get("op").and_then(Value::as_str).unwrap_or_default();
    let Some((_, known)) = FIELDS.iter().find(|(name, _)| *name == op) else {
        let names: Vec<_> = FIELDS.iter().map(|(name, _)| *name).collect();
        return Err(Refusal::invalid(format!("`op` is one of {}", names.join(", "))));
    };
    for name in document.as_object().into_iter().flat_map(|fields| fields.keys()) {
        if !COMMON.contains(&name.as_str()) && !known.contains(&name.as_str()) {
            let names: Vec<_> = COMMON.iter().chain(*known).copied().collect();
            return Err(Refusal::invalid(format!(
                "an unknown field `{}`; {op} knows {}",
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
                    _ => return Err(Refusal::invalid("ttl_ms, expires_at and keep_ttl exclude each other")),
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
                    .ok_or_else(|| Refusal::invalid("expire has ttl_ms or expires_at"))?,
            },
            StepBody::Persist(persist) => {
                Step::Expire { key: key(persist.key, persist.key_base64)?, expiry: Expiry::Never }
            }
            StepBody::Check(check) => Step::Check(Check {
                key: key(check.key, check.key_base64)?,
                condition: match (check.version, check.present) {
                    (Some(version), None) => Condition::Version(Version(version)),
                    (None, Some(true)) => Condition::Present,
                    (None, Some(false)) => Condition::Absent,
                    _ => return Err(Refusal::invalid("check has version or present, and not both")),
                },
            }),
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
        _ => Err(Refusal::invalid(format!("a step has {name} or {name}_base64, and not both"))),
    }
}

/// The results of a batch.
#[derive(Debug, Object)]
pub(super) struct BatchDone {
    /// A result for each step, in order.
    results: Vec<StepResult>,
}

/// The result of a step. Its fields depend on the `op` of the step.
#[derive(Debug, Default, Object)]
#[oai(skip_serializing_if_is_none)]
pub(super) struct StepResult {
    /// set, incr, expire, persist: the new version; get: the version that was read.
    version: Option<u64>,
    /// set: whether the key was absent before.
    created: Option<bool>,
    /// get, expire, persist: whether the key exists.
    found: Option<bool>,
    /// delete: whether the key existed.
    deleted: Option<bool>,
    /// get: the value, if it is UTF-8.
    value: Option<String>,
    /// get: the value, if it is not UTF-8.
    value_base64: Option<Base64<Vec<u8>>>,
    /// incr: the number now.
    number: Option<i64>,
    /// get, expire: milliseconds left; absent if the key has no deadline.
    ttl_ms: Option<u64>,
    /// expire: the deadline in cluster time, in milliseconds since the Unix epoch.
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
