//! Turns the encoded reply of a command into the value that `redis.call` returns.

use mlua::{IntoLua, Value};

use crate::engine::commands::lua::call::Call;
use crate::engine::commands::lua::context::{MAX_DEPTH, VALUE_STEPS};
use crate::engine::commands::lua::fault::{Fallible, Fault, error_table};
use crate::engine::commands::lua::host::Stop;
use crate::engine::commands::protocol::{Protocol, Token, Tokens};

/// Reads one reply. A malformed one is a defect of the host, and stops the script.
pub(super) fn read(call: &Call<'_>, reply: &[u8]) -> Fallible<Value> {
    let mut reader = Reader { call, tokens: Tokens(reply) };
    // An integer is the most common reply, and takes no memory.
    if reply.starts_with(b":") { reader.value(0) } else { call.allocate(|| reader.value(0)) }
}

struct Reader<'a> {
    call: &'a Call<'a>,
    tokens: Tokens<'a>,
}

impl Reader<'_> {
    fn value(&mut self, depth: usize) -> Fallible<Value> {
        self.call.spend(VALUE_STEPS)?;
        match self.tokens.next().ok_or_else(malformed)? {
            Token::Null => Ok(Value::Nil),
            Token::Absent => Ok(Value::Boolean(false)),
            Token::Boolean(value) => Ok(Value::Boolean(value)),
            Token::Integer(number) => Ok(Value::Number(number as f64)),
            Token::Double(number) => self.tagged("double", number),
            Token::BigNumber(digits) => self.tagged("big_number", self.call.string(digits)?),
            Token::String(bytes) => self.call.string(bytes),
            Token::Status(word) => self.tagged("ok", self.call.string(word)?),
            Token::Error(text) => {
                let table = error_table(self.call.lua, text)?;
                table.raw_set("ignore_error_stats_update", true)?;
                Ok(Value::Table(table))
            }
            Token::Verbatim { format, text } => {
                let table = self.call.lua.create_table()?;
                table.raw_set("string", self.call.string(text)?)?;
                table.raw_set("format", self.call.string(format)?)?;
                self.tagged("verbatim_string", table)
            }
            _ if depth >= MAX_DEPTH => Err(malformed()),
            Token::Array(length) => self.array(length, depth + 1),
            token @ (Token::Map(length) | Token::Set(length)) => {
                let is_map = matches!(token, Token::Map(_));
                let table = self.call.lua.create_table()?;
                for _ in 0..length {
                    let key = self.value(depth + 1)?;
                    table.raw_set(key, if is_map { self.value(depth + 1)? } else { Value::Boolean(true) })?;
                }
                self.tagged(if is_map { "map" } else { "set" }, table)
            }
        }
    }

    /// `#` of a table with nil depends on its capacity, so that is what Redis reaches by adding entry after entry. With the nulls
    /// of RESP3, only that growth gives the same result.
    fn array(&mut self, length: usize, depth: usize) -> Fallible<Value> {
        let Call { lua, context, .. } = self.call;
        let is_dense = length > 0 && context.settings.get().protocol == Protocol::Two;
        let table = context.sequence(lua, if is_dense { length.next_power_of_two() } else { 0 })?;
        for index in 1..=length {
            table.raw_seti(index, self.value(depth)?)?;
        }
        Ok(Value::Table(table))
    }

    fn tagged(&self, tag: &str, value: impl IntoLua) -> Fallible<Value> {
        Ok(Value::Table(self.call.lua.create_table_from([(tag, value)])?))
    }
}

fn malformed() -> Fault {
    tracing::error!("a command gave a script a malformed reply");
    Stop::Host.into()
}
