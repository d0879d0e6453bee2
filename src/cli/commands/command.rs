//! `command`: runs a Redis command.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::cli::arguments::database::{DataCommand, Database};
use crate::cli::arguments::server::Server;
use crate::cli::client::exchange::Call;
use crate::cli::client::http::call;
use crate::cli::exit::{Exit, Failure};
use crate::cli::key;
use crate::cli::terminal::output;

/// Prints the reply. The result is negative if it is null.
pub(crate) fn command(command: &DataCommand) -> Result<Exit, Failure> {
    let reply = send(&command.server, command.database, command.words.iter().map(AsRef::as_ref))?;
    let result = &reply["result"];
    if command.server.json {
        output::line(&reply.to_string())?;
    } else if !result.is_null() {
        output::print(&lines(result))?;
    }
    Ok(if result.is_null() { Exit::Negative } else { Exit::Done })
}

/// Adds to the error of a `get` which type the key holds, and how to read it.
pub(super) fn explain_type(
    mut failure: Failure,
    server: &Server,
    database: Database,
    key: &OsStr,
) -> Failure {
    if failure.problem.as_ref().is_none_or(|problem| problem["code"] != "wrong-type") {
        return failure;
    }
    let reply = send(server, database, [OsStr::new("TYPE"), key].into_iter()).unwrap_or_default();
    let (kind, read) = match reply["result"].as_str() {
        Some("hash") => ("hash", "HGETALL KEY"),
        Some("list") => ("list", "LRANGE KEY 0 -1"),
        Some("set") => ("set", "SMEMBERS KEY"),
        Some("zset") => ("sorted set", "ZRANGE KEY 0 -1 WITHSCORES"),
        Some("stream") => ("stream", "XRANGE KEY - +"),
        _ => return failure,
    };
    let option =
        if database.number == 0 { String::new() } else { format!(" --database {}", database.number) };
    failure.message =
        format!("the key holds a {kind}: read it with `kvorum command{option} {read}` [wrong-type]");
    failure
}

fn send<'a>(
    server: &Server,
    database: Database,
    words: impl Iterator<Item = &'a OsStr>,
) -> Result<Value, Failure> {
    let word = |word: &OsStr| {
        word.to_str().map_or_else(|| json!({ "value_base64": STANDARD.encode(word.as_bytes()) }), Value::from)
    };
    let body =
        json!({ "command": words.map(word).collect::<Value>(), "database": database.number }).to_string();
    let request = Call {
        method: "POST",
        path: "/v1/command".to_owned(),
        headers: vec![("Content-Type", "application/json".to_owned())],
        body: body.as_bytes(),
        ..Call::default()
    };
    call(server, &request)?.success()?.json()
}

/// A line for each element of a list, and for each pair of a map.
fn lines(result: &Value) -> String {
    match result {
        Value::Array(items) => items.iter().map(|item| cells(item) + "\n").collect(),
        Value::Object(fields) if bytes(result).is_none() => {
            fields.iter().map(|(name, value)| format!("{}\t{}\n", key::text(name), cells(value))).collect()
        }
        other => cells(other) + "\n",
    }
}

/// A value in one line, with tabs between its parts. Strings are written like keys, and null is empty.
fn cells(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => key::text(text),
        Value::Array(items) => items.iter().map(cells).collect::<Vec<_>>().join("\t"),
        other => bytes(other).unwrap_or_else(|| other.to_string()),
    }
}

/// The bytes that an object stands for, unless it is a map.
fn bytes(value: &Value) -> Option<String> {
    value.as_object().filter(|fields| fields.len() == 1 && fields.contains_key("value_base64"))?;
    key::field(value, "value")
}
