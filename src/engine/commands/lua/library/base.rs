//! Global functions whose originals could crash the process or change a later run.

use std::sync::LazyLock;

use mlua::{Table, Value};
use tokio::time::Instant;

use crate::engine::commands::lua::call::{Call, Library, MAX_RESULTS};
use crate::engine::commands::lua::fault::{Fallible, Fault};

/// `os.clock` counts from its first call in the process.
static CLOCK_START: LazyLock<Instant> = LazyLock::new(Instant::now);

pub(super) fn add_private(private: &Library<'_>) -> mlua::Result<()> {
    private.table.raw_set("max_results", MAX_RESULTS)?;
    private.add("unpack", unpack_range)
}

pub(super) fn add(globals: &Library<'_>) -> mlua::Result<()> {
    globals.add("collectgarbage", collect_garbage)?;
    globals.child("os")?.add("clock", |_| Ok(CLOCK_START.elapsed().as_secs_f64()))?;
    globals.add("rawget", raw_get)?;
    globals.add("rawset", |call| {
        let table = call.writable_table(1)?;
        table.raw_set(call.any(2)?, call.any(3)?)?;
        Ok(table.clone())
    })
}

/// Checks the range for Lua's `unpack`, whose own check overflows (CVE-2025-46817).
fn unpack_range(call: &Call<'_>) -> Fallible<(i64, i64)> {
    let length = call.table(1)?.raw_len() as i32;
    let (first, last) = (call.int_or(2, 1)?, call.int_or(3, length.into())?);
    let arguments = 3;
    if last - first + 1 + arguments > MAX_RESULTS as i64 {
        return Err(Fault::text("too many results to unpack"));
    }
    Ok((first, last))
}

/// Reads through a proxy, so that `rawget(_G, name)` tests for a global.
fn raw_get(call: &Call<'_>) -> Fallible<Value> {
    let (table, key) = (call.table(1)?, call.any(2)?);
    match table.metatable().filter(|_| call.context.is_proxy(table)) {
        Some(metatable) => Ok(metatable.raw_get::<Table>("__index")?.raw_get(key)?),
        None => Ok(table.raw_get(key)?),
    }
}

/// The options that tune the collector do nothing, because they would outlast the run.
fn collect_garbage(call: &Call<'_>) -> Fallible<Value> {
    let option = if call.value(1).is_nil() { "collect".to_owned() } else { call.text(1)?.to_string_lossy() };
    match option.as_str() {
        "collect" | "step" => {
            call.lua.gc_collect()?;
            call.context.check(call.lua)?;
            Ok(if option == "step" { Value::Boolean(true) } else { Value::Integer(0) })
        }
        "count" => Ok(Value::Number(call.lua.used_memory() as f64 / 1024.0)),
        "stop" | "restart" => Ok(Value::Integer(0)),
        "setpause" | "setstepmul" => Ok(Value::Integer(200)),
        _ => Err(Fault::Argument(1, format!("invalid option '{option}'"))),
    }
}
