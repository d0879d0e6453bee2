//! Turns the encoded reply of a command into the value that `redis.call` returns.

use std::str::FromStr;

use mlua::{IntoLua, Value};

use crate::commands::lua::call::Call;
use crate::commands::lua::context::{MAX_DEPTH, VALUE_STEPS};
use crate::commands::lua::fault::{Fallible, Fault, error_table};
use crate::commands::lua::host::Stop;

/// Reads one reply. A malformed one is a defect of the host, and stops the script.
pub(super) fn read(call: &Call<'_>, reply: &[u8]) -> Fallible<Value> {
    Reader { call, rest: reply }.value(0)
}

struct Reader<'a> {
    call: &'a Call<'a>,
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    fn value(&mut self, depth: usize) -> Fallible<Value> {
        self.call.spend(VALUE_STEPS)?;
        let end = self.rest.iter().position(|&byte| byte == b'\r').ok_or_else(malformed)?;
        let (&kind, line) = self.take(end)?.split_first().ok_or_else(malformed)?;
        match kind {
            b'$' | b'*' if line == b"-1" => Ok(Value::Boolean(false)),
            b'$' => self.call.string(self.take(parse(line)?)?),
            b':' => Ok(Value::Number(parse::<i64>(line)? as f64)),
            b'+' => self.tagged("ok", self.call.string(line)?),
            b'-' => {
                let table = error_table(self.call.lua, line)?;
                table.raw_set("ignore_error_stats_update", true)?;
                Ok(Value::Table(table))
            }
            b'_' => Ok(Value::Nil),
            b'#' => Ok(Value::Boolean(line == b"t")),
            b',' => self.tagged("double", parse::<f64>(line)?),
            b'(' => self.tagged("big_number", self.call.string(line)?),
            b'=' => {
                let (format, text) = self.take(parse(line)?)?.split_at_checked(4).ok_or_else(malformed)?;
                let table = self.call.lua.create_table()?;
                table.raw_set("string", self.call.string(text)?)?;
                table.raw_set("format", self.call.string(&format[..3])?)?;
                self.tagged("verbatim_string", table)
            }
            b'*' if depth < MAX_DEPTH => self.array(parse(line)?, depth + 1),
            b'%' | b'~' if depth < MAX_DEPTH => {
                let table = self.call.lua.create_table()?;
                for _ in 0..parse::<usize>(line)? {
                    let key = self.value(depth + 1)?;
                    table.raw_set(
                        key,
                        if kind == b'%' { self.value(depth + 1)? } else { Value::Boolean(true) },
                    )?;
                }
                self.tagged(if kind == b'%' { "map" } else { "set" }, table)
            }
            _ => Err(malformed()),
        }
    }

    /// The table grows entry by entry as in Redis, because `#` of a table with nil depends on its growth.
    fn array(&mut self, length: usize, depth: usize) -> Fallible<Value> {
        let table = self.call.lua.create_table()?;
        for index in 1..=length {
            table.raw_seti(index, self.value(depth)?)?;
        }
        Ok(Value::Table(table))
    }

    fn tagged(&self, tag: &str, value: impl IntoLua) -> Fallible<Value> {
        Ok(Value::Table(self.call.lua.create_table_from([(tag, value)])?))
    }

    /// Takes bytes and the line break after them.
    fn take(&mut self, length: usize) -> Fallible<&'a [u8]> {
        let (bytes, rest) = self.rest.split_at_checked(length).ok_or_else(malformed)?;
        self.rest = rest.strip_prefix(b"\r\n").ok_or_else(malformed)?;
        Ok(bytes)
    }
}

fn parse<T: FromStr>(text: &[u8]) -> Fallible<T> {
    str::from_utf8(text).ok().and_then(|text| text.parse().ok()).ok_or_else(malformed)
}

fn malformed() -> Fault {
    tracing::error!("a command gave a script a malformed reply");
    Stop::Host.into()
}
