//! A Redis command as a document.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use poem_openapi::Object;
use serde_json::Value;

use crate::http::codec::{BYTES_FIELD, Refusal};
use crate::model::{Database, InvalidDatabase};

/// A Redis command.
#[derive(Debug, Object)]
#[oai(rename = "Command", deny_unknown_fields)]
pub(crate) struct CommandBody {
    /// Name and arguments. Each is a string, a number, or `{"value_base64": "..."}` for any bytes. In
    /// MessagePack, bytes have the type `bin`.
    #[oai(validator(min_items = 1))]
    command: Vec<Value>,
    /// Database of the keys, from 0 to 15. Defaults to that of the query, or to 0.
    #[oai(validator(minimum(value = "0"), maximum(value = "15")))]
    database: Option<u8>,
}

/// The database and the words of a command. [`CommandBody`] only documents them: its errors would name no argument.
pub(crate) fn words(
    document: Value,
    in_query: Option<Database>,
) -> Result<(Database, Vec<Vec<u8>>), Refusal> {
    let Value::Object(mut fields) = document else {
        return Err(Refusal::invalid("the body must be an object with a `command` list"));
    };
    let list = match fields.remove("command") {
        Some(Value::Array(list)) if !list.is_empty() => list,
        _ => return Err(Refusal::invalid("field `command` must be a list of a name and its arguments")),
    };
    let database = match fields.remove("database") {
        Some(number) => number.as_u64().ok_or(InvalidDatabase).and_then(Database::new)?,
        None => in_query.unwrap_or(Database::DEFAULT),
    };
    if in_query.is_some_and(|in_query| in_query != database) {
        return Err(Refusal::invalid("the query and the body name different databases"));
    }
    if !fields.is_empty() {
        return Err(Refusal::invalid("unknown field; a command allows only `command` and `database`"));
    }
    let invalid = |at| {
        Refusal::invalid(format!(
            "field `command[{at}]` must be a string, a number, or an object with only a base64 string in `{BYTES_FIELD}`"
        ))
    };
    let words = list.into_iter().enumerate().map(|(at, value)| word(value).ok_or_else(|| invalid(at)));
    Ok((database, words.collect::<Result<_, _>>()?))
}

fn word(value: Value) -> Option<Vec<u8>> {
    match value {
        Value::String(text) => Some(text.into_bytes()),
        // Without a fraction, so that 5.0 serves as an integer too.
        Value::Number(number) => {
            let text = number.to_string();
            Some(text.strip_suffix(".0").unwrap_or(&text).into())
        }
        Value::Object(fields) if fields.len() == 1 => {
            STANDARD.decode(fields.get(BYTES_FIELD)?.as_str()?).ok()
        }
        _ => None,
    }
}
