//! Writes the result or the error of a script as a reply.

use mlua::{Lua, LuaString, Table, Value};

use super::call::{Call, Unread, number, recover, truncate};
use super::context::{MAX_DEPTH, VALUE_STEPS};
use super::fault::{Fallible, before_nul};
use super::host::Stop;
use crate::engine::commands::protocol::{Output, Protocol};

/// The field names that every run needs, as Lua strings.
pub(super) struct Fields {
    pub(super) keys: LuaString,
    pub(super) arguments: LuaString,
    error: LuaString,
    status: LuaString,
    double: LuaString,
    big_number: LuaString,
    verbatim: LuaString,
    map: LuaString,
    set: LuaString,
}

impl Fields {
    pub(super) fn new(lua: &Lua) -> mlua::Result<Fields> {
        Ok(Fields {
            keys: lua.create_string("KEYS")?,
            arguments: lua.create_string("ARGV")?,
            error: lua.create_string("err")?,
            status: lua.create_string("ok")?,
            double: lua.create_string("double")?,
            big_number: lua.create_string("big_number")?,
            verbatim: lua.create_string("verbatim_string")?,
            map: lua.create_string("map")?,
            set: lua.create_string("set")?,
        })
    }
}

/// Writes the result of a script. Runs no code of the script: all reads are raw.
pub(super) fn write(call: &Call<'_>, fields: &Fields, value: &Value, output: &mut Output) -> Fallible<()> {
    let max_bytes = output.wanted_bytes().saturating_add(call.context.budget_bytes());
    Writer { call, fields, output, max_bytes }.value(value, 0)
}

/// Writes an error that the script did not catch. `name` is its SHA-1, or the name of the function.
pub(super) fn write_error(call: &Call<'_>, error: Value, name: &str, output: &mut Output) -> Fallible<()> {
    let mut text = error_text(call, error)?;
    if let Some(line) = call.context.error_line.get() {
        text.extend(format!(" script: {name}, on {}:{line}.", call.context.chunk_name()).bytes());
    }
    output.error_bytes(&text);
    Ok(())
}

/// The text of an error value, with its code.
pub(super) fn error_text(call: &Call<'_>, error: Value) -> Fallible<Vec<u8>> {
    Ok(match recover(call, error)? {
        Value::Table(table) => match call.to_text(&table.raw_get("err")?)? {
            Some(text) => before_nul(&text.as_bytes()).to_vec(),
            None => b"ERR unknown error".to_vec(),
        },
        other => match call.to_text(&other)? {
            Some(text) => [b"ERR ", before_nul(&text.as_bytes())].concat(),
            None => format!("ERR {}", other.to_string()?).into_bytes(),
        },
    })
}

struct Writer<'a> {
    call: &'a Call<'a>,
    fields: &'a Fields,
    output: &'a mut Output,
    /// A few tables that refer to each other can expand to a reply of any size.
    max_bytes: usize,
}

impl Writer<'_> {
    fn value(&mut self, value: &Value, depth: usize) -> Fallible<()> {
        let before = self.output.wanted_bytes();
        match value {
            Value::String(text) => self.output.bulk(&text.as_bytes()),
            Value::Integer(whole) => self.output.integer(truncate(*whole as f64)),
            Value::Number(number) => self.output.integer(truncate(*number)),
            Value::Boolean(flag) if self.call.context.settings.get().protocol == Protocol::Three => {
                self.output.boolean(*flag);
            }
            Value::Boolean(true) => self.output.integer(1),
            Value::Table(_) if depth == MAX_DEPTH => self.output.error("ERR reached lua stack limit"),
            Value::Table(table) if self.scalar(table)? => {}
            Value::Table(table) => return self.collection(table, depth + 1),
            _ => self.output.null(),
        }
        if self.output.wanted_bytes() > self.max_bytes {
            return Err(Stop::Memory.into());
        }
        self.call.spend(VALUE_STEPS + (self.output.wanted_bytes() - before) / 8)
    }

    /// Writes a table that stands for a single value. Returns false for any other table.
    fn scalar(&mut self, table: &Table) -> Fallible<bool> {
        if let Value::String(text) = table.raw_get(&self.fields.error)? {
            let text = text.as_bytes();
            let text = before_nul(&text);
            let breaks = text.iter().rev().take_while(|byte| matches!(byte, b'\r' | b'\n')).count();
            self.call.spend(breaks)?;
            self.output.error_bytes(&text[..text.len() - breaks]);
        } else if let Value::String(text) = table.raw_get(&self.fields.status)? {
            self.output.simple_bytes(before_nul(&text.as_bytes()));
        } else if let Some(double) = number(&table.raw_get(&self.fields.double)?) {
            self.output.double(double);
        } else if let Value::String(digits) = table.raw_get(&self.fields.big_number)? {
            self.output.big_number(&digits.as_bytes());
        } else if let Value::Table(verbatim) = table.raw_get(&self.fields.verbatim)?
            && let Value::String(format) = verbatim.raw_get("format")?
            && let Value::String(text) = verbatim.raw_get("string")?
        {
            let mut padded = *b"   ";
            let format = format.as_bytes();
            padded
                .iter_mut()
                .zip(format.iter().take_while(|&&byte| byte != 0))
                .for_each(|(to, from)| *to = *from);
            self.output.verbatim(padded, &text.as_bytes());
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn collection(&mut self, table: &Table, depth: usize) -> Fallible<()> {
        if let Value::Table(map) = table.raw_get(&self.fields.map)? {
            let count = self.count(map.pairs::<Unread, Unread>())?;
            self.output.map(count);
            for pair in exactly(count, map.pairs()) {
                let (key, value) = pair?;
                self.value(&key, depth)?;
                self.value(&value, depth)?;
            }
        } else if let Value::Table(set) = table.raw_get(&self.fields.set)? {
            let count = self.count(set.pairs::<Unread, Unread>())?;
            self.output.set(count);
            for pair in exactly(count, set.pairs::<Value, Value>()) {
                self.value(&pair?.0, depth)?;
            }
        } else {
            let count = self.count(table.sequence_values::<Unread>())?;
            self.output.array(count);
            for value in exactly(count, table.sequence_values()) {
                self.value(&value?, depth)?;
            }
        }
        if self.output.wanted_bytes() > self.max_bytes { Err(Stop::Memory.into()) } else { Ok(()) }
    }

    fn count<T>(&self, items: impl Iterator<Item = mlua::Result<T>>) -> Fallible<usize> {
        let mut count = 0;
        for item in items {
            item?;
            self.call.spend(VALUE_STEPS)?;
            count += 1;
        }
        Ok(count)
    }
}

/// `count` items, filled up with nil. A weak table can lose entries after they were counted.
pub(super) fn exactly<T: Default>(
    count: usize,
    items: impl Iterator<Item = mlua::Result<T>>,
) -> impl Iterator<Item = mlua::Result<T>> {
    items.chain(std::iter::repeat_with(|| Ok(T::default()))).take(count)
}
