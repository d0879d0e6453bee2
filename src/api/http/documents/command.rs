//! A Redis command as a document.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use poem_openapi::Object;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::api::http::codec::{BYTES_FIELD, Refusal, json_word};
use crate::model::{Database, InvalidDatabase};
use crate::platform::text::BOM;

const ZERO_FRACTION: &str = ".0";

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

/// The name and the arguments of a command.
pub(crate) struct Words {
    pub(crate) list: Vec<Vec<u8>>,
    /// The positions of the numbers that end in `.0`.
    whole: Vec<usize>,
}

impl Words {
    /// Turns 5.0 into 5, for a client that writes every number as a double. Returns whether a word has changed.
    pub(crate) fn make_integers(&mut self) -> bool {
        let whole = std::mem::take(&mut self.whole);
        for at in &whole {
            let word = &mut self.list[*at];
            word.truncate(word.len() - ZERO_FRACTION.len());
        }
        !whole.is_empty()
    }
}

/// The arguments in the text of a JSON body.
#[derive(Default, Deserialize)]
struct Written<'a> {
    #[serde(borrow)]
    command: Vec<&'a RawValue>,
}

/// The database and the words of a command. [`CommandBody`] only documents them: its errors would name no argument.
pub(crate) fn words(
    document: Value,
    json: Option<Bytes>,
    in_query: Option<Database>,
) -> Result<(Database, Words), Refusal> {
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
    // The document has only the nearest double of such a number.
    let written = match json.as_deref().filter(|_| list.iter().any(Value::is_f64)) {
        Some(json) => serde_json::from_slice(json.strip_prefix(BOM.as_bytes()).unwrap_or(json))
            .map_err(|_| Refusal::invalid("the body is not valid JSON"))?,
        None => Written::default(),
    };
    let mut words = Words { list: Vec::with_capacity(list.len()), whole: Vec::new() };
    for (at, value) in list.into_iter().enumerate() {
        match written.command.get(at).filter(|_| value.is_f64()) {
            Some(number) => {
                let digits = json_word(number).map_err(|_| invalid(at))?;
                words.whole.extend(digits.ends_with(ZERO_FRACTION).then_some(at));
                words.list.push(digits.as_bytes().to_vec());
            }
            None => words.list.push(word(value).ok_or_else(|| invalid(at))?),
        }
    }
    Ok((database, words))
}

fn word(value: Value) -> Option<Vec<u8>> {
    match value {
        Value::String(text) => Some(text.into_bytes()),
        // A float of MessagePack has no written form, so 5.0 serves as an integer too.
        Value::Number(number) => {
            let text = number.to_string();
            Some(text.strip_suffix(ZERO_FRACTION).unwrap_or(&text).into())
        }
        Value::Object(fields) if fields.len() == 1 => {
            STANDARD.decode(fields.get(BYTES_FIELD)?.as_str()?).ok()
        }
        _ => None,
    }
}
