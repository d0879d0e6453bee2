//! The functions of `table` whose originals can loop for long without passing the hook.
//!
//! The length of a table with holes can be 2^31 with 32 entries, so a length is no bound on work.

use mlua::{Function, Table, Value, Variadic};

use crate::engine::commands::lua::call::{Call, Library};
use crate::engine::commands::lua::context::VALUE_STEPS;
use crate::engine::commands::lua::fault::{Fallible, Fault};

/// The size of a slot in a Lua table.
const SLOT_BYTES: usize = 16;

const INVALID_ORDER: &str = "invalid order function for sorting";

pub(super) fn add(library: &Library<'_>, private: &Table) -> mlua::Result<()> {
    library.add("insert", insert)?;
    library.add("remove", remove)?;
    let (pcall, hooked): (Function, Function) = (private.raw_get("pcall")?, private.raw_get("hooked")?);
    for name in ["sort", "foreach", "foreachi"] {
        let original: Function = library.table.raw_get(name)?;
        let (pcall, hooked) = (pcall.clone(), hooked.clone());
        library.add(name, move |call| {
            let (table, callback) = (call.table(1)?, call.value(2));
            if !(callback.is_function() || name == "sort" && callback.is_nil()) {
                return Err(call.mismatch(2, "function"));
            }
            // Lua's sort adds two indexes in a C `int`.
            if table.raw_len() > i32::MAX as usize / 2 {
                return Err(Fault::argument(1, "array too big"));
            }
            match call.protected(&pcall, (&original, table, hooked.call::<Function>(callback)?)) {
                Ok(result) => Ok(Variadic::from_iter(Some(result).filter(|result| !result.is_nil()))),
                Err(Fault::Value(Value::String(text))) if text == INVALID_ORDER => {
                    Err(Fault::text(INVALID_ORDER))
                }
                Err(fault) => Err(fault),
            }
        })?;
    }
    Ok(())
}

fn insert(call: &Call<'_>) -> Fallible<()> {
    let table = call.writable_table(1)?;
    let end = table.raw_len() as i64 + 1;
    let position = match call.values.len() {
        2 => return Ok(table.raw_set(end, call.value(2))?),
        3 => call.int(2)?,
        _ => return Err(Fault::text("wrong number of arguments to 'insert'")),
    };
    if (1..=end).contains(&position) && is_short(call, end - position)? {
        return Ok(table.raw_insert(position, call.value(3))?);
    }
    for from in (position..end).rev() {
        copy(call, table, from, from + 1)?;
    }
    Ok(table.raw_set(position, call.value(3))?)
}

fn remove(call: &Call<'_>) -> Fallible<Variadic<Value>> {
    let table = call.table(1)?;
    let last = table.raw_len() as i64;
    let position = call.int_or(2, last)?;
    if !(1..=last).contains(&position) {
        return Ok(Variadic::new());
    }
    let removed = table.raw_get(position)?;
    if is_short(call, last - position)? {
        table.raw_remove(position)?;
    } else {
        for to in position..last {
            copy(call, table, to + 1, to)?;
        }
        table.raw_set(last, Value::Nil)?;
    }
    Ok(Variadic::from_iter([removed]))
}

/// Whether this many entries can move in one go: the heap is large enough to hold them. Counts the work.
fn is_short(call: &Call<'_>, entries: i64) -> Fallible<bool> {
    call.spend(entries as usize)?;
    Ok(entries as usize <= call.lua.used_memory() / SLOT_BYTES)
}

fn copy(call: &Call<'_>, table: &Table, from: i64, to: i64) -> Fallible<()> {
    call.spend(VALUE_STEPS)?;
    Ok(table.raw_set(to, table.raw_get::<Value>(from)?)?)
}
