//! The `redis` library.

use mlua::{Table, Value};

use super::response;
use crate::engine::commands::lua::call::{Call, Library, number, truncate};
use crate::engine::commands::lua::fault::{Fallible, Fault, error_table};
use crate::engine::commands::lua::host::Stop;
use crate::engine::commands::protocol::{Double, Protocol, Requests};
use crate::model::sha1_hex;

const VERSION: &str = "7.4.0";

const CONSTANTS: [(&str, i64); 10] = [
    ("REDIS_VERSION_NUM", 0x07_04_00),
    ("LOG_DEBUG", 0),
    ("LOG_VERBOSE", 1),
    ("LOG_NOTICE", 2),
    ("LOG_WARNING", 3),
    ("REPL_NONE", 0),
    ("REPL_AOF", 1),
    ("REPL_SLAVE", 2),
    ("REPL_REPLICA", 2),
    ("REPL_ALL", 3),
];

/// A run logs at most this many lines, each of at most this many bytes.
const MAX_LOG_LINES: usize = 100;
const MAX_LOG_LINE_BYTES: usize = 1024;

pub(super) fn add(library: &Library<'_>) -> mlua::Result<()> {
    for (name, value) in CONSTANTS {
        library.table.raw_set(name, value)?;
    }
    library.table.raw_set("REDIS_VERSION", VERSION)?;
    library.add("call", command)?;
    library.add("pcall", |call| match command(call) {
        Err(Fault::Value(error)) => Ok(error),
        Err(Fault::Reply(text)) => Ok(Value::Table(error_table(call.lua, format!("ERR {text}").as_bytes())?)),
        other => other,
    })?;
    library.add("acl_check_cmd", |call| {
        let verdict = call.context.is_allowed(request(call)?)?;
        verdict.ok_or(Fault::Reply("Invalid command passed to redis.acl_check_cmd()"))
    })?;
    library.add("error_reply", error_reply)?;
    library.add("status_reply", status_reply)?;
    library.add("sha1hex", sha1)?;
    library.add("log", log)?;
    library.add("setresp", set_protocol)?;
    library.add("set_repl", set_replication)?;
    library.add("replicate_commands", |_| Ok(true))?;
    // Redis returns the same outside its debugger.
    library.add("breakpoint", |_| Ok(false))?;
    library.add("debug", |_| Ok(()))
}

fn command(call: &Call<'_>) -> Fallible<Value> {
    let reply = call.context.call(request(call)?)?;
    let value = response::read(call, &reply)?;
    if reply.starts_with(b"-") { Err(Fault::Value(value)) } else { Ok(value) }
}

fn request(call: &Call<'_>) -> Fallible<Requests> {
    if call.values.is_empty() {
        return Err(Fault::Reply("Please specify at least one argument for this redis lib call"));
    }
    let mut buffer = call.buffer();
    let mut spans = Vec::with_capacity(call.values.len());
    for value in &call.values {
        let start = buffer.len() as u32;
        match (value, number(value)) {
            (Value::String(text), _) => buffer.push(&text.as_bytes())?,
            // Lua's own format keeps only 14 digits. Adding zero removes the sign of -0.
            (_, Some(number)) => buffer.push(Double::new(number + 0.0).as_bytes())?,
            _ => return Err(Fault::Reply("Lua redis lib command arguments must be strings or integers")),
        }
        spans.push((start, u32::try_from(buffer.len()).map_err(|_| Stop::Memory)?));
    }
    Ok(Requests { bytes: buffer.into_bytes().into(), ends: vec![spans.len() as u32], spans })
}

fn error_reply(call: &Call<'_>) -> Fallible<Table> {
    let (Value::String(text), 1) = (call.value(1), call.values.len()) else { return misuse(call) };
    let text = text.as_bytes();
    call.spend(text.len())?;
    Ok(error_table(call.lua, text.strip_prefix(b"-").unwrap_or(&text))?)
}

fn status_reply(call: &Call<'_>) -> Fallible<Table> {
    let (Value::String(text), 1) = (call.value(1), call.values.len()) else { return misuse(call) };
    Ok(call.lua.create_table_from([("ok", text)])?)
}

fn misuse(call: &Call<'_>) -> Fallible<Table> {
    Ok(error_table(call.lua, b"ERR wrong number or type of arguments")?)
}

fn sha1(call: &Call<'_>) -> Fallible<String> {
    if call.values.len() != 1 {
        return Err(Fault::Reply("wrong number of arguments"));
    }
    let text = call.to_text(call.value(1))?.map(|text| text.as_bytes());
    let text = text.as_deref().unwrap_or_default();
    call.spend(text.len())?;
    Ok(sha1_hex(text))
}

fn log(call: &Call<'_>) -> Fallible<()> {
    if call.values.len() < 2 {
        return Err(Fault::Reply("redis.log() requires two arguments or more."));
    }
    let level = call.to_number(call.value(1))?.map(truncate);
    let level = level.ok_or(Fault::Reply("First argument must be a number (log level)."))?;
    if !(0..=3).contains(&level) {
        return Err(Fault::Reply("Invalid debug level."));
    }
    call.context.configure(|settings| settings.log_lines += 1);
    if call.context.settings.get().log_lines > MAX_LOG_LINES || !tracing::enabled!(tracing::Level::DEBUG) {
        return Ok(());
    }
    let mut line = Vec::new();
    for value in call.values.iter().skip(1) {
        if let Some(text) = call.to_text(value)? {
            line.extend(text.as_bytes().iter().chain(b" ").take(MAX_LOG_LINE_BYTES - line.len()));
        }
    }
    tracing::debug!(severity = level, text = %line.trim_ascii_end().escape_ascii(), "a script logged a line");
    Ok(())
}

fn set_protocol(call: &Call<'_>) -> Fallible<()> {
    let protocol = match only_integer(call, "redis.setresp() requires one argument.")? {
        2 => Protocol::Two,
        3 => Protocol::Three,
        _ => return Err(Fault::Reply("RESP version must be 2 or 3.")),
    };
    call.context.configure(|settings| settings.protocol = protocol);
    Ok(())
}

/// Only checks the flags: every write is replicated.
fn set_replication(call: &Call<'_>) -> Fallible<()> {
    match only_integer(call, "redis.set_repl() requires one argument.")? {
        0..=3 => Ok(()),
        _ => {
            Err(Fault::Reply("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."))
        }
    }
}

/// The only argument. A value that is no number counts as 0.
fn only_integer(call: &Call<'_>, usage: &'static str) -> Fallible<i64> {
    if call.values.len() != 1 {
        return Err(Fault::Reply(usage));
    }
    Ok(call.to_number(call.value(1))?.map_or(0, truncate))
}
