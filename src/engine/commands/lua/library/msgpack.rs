//! The `cmsgpack` library, with the interface of lua-cmsgpack 0.4.0. It has no binary and no extension types.

use mlua::{LuaString, Table, Value, Variadic};
use rmp::Marker;
use rmp::encode::{self, ValueWriteError};

use crate::engine::commands::lua::call::{Call, Library, MAX_RESULTS, Unread, truncate};
use crate::engine::commands::lua::context::{Buffer, MAX_DEPTH, VALUE_STEPS};
use crate::engine::commands::lua::fault::{Fallible, Fault};
use crate::engine::commands::lua::reply::exactly;

/// A table at this depth is packed as nil.
const MAX_PACK_DEPTH: usize = 16;

pub(super) fn add(library: &Library<'_>) -> mlua::Result<()> {
    library.table.raw_set("_NAME", "cmsgpack")?;
    library.table.raw_set("_VERSION", "lua-cmsgpack 0.4.0")?;
    library.add("pack", pack)?;
    library.add("unpack", |call| unpack(call, 0, 0))?;
    library.add("unpack_one", |call| unpack(call, 1, call.integer_or(2, 0)?))?;
    library.add("unpack_limit", |call| unpack(call, call.integer(2)?, call.integer_or(3, 0)?))
}

fn pack(call: &Call<'_>) -> Fallible<LuaString> {
    if call.values.is_empty() {
        return Err(Fault::argument(0, "MessagePack pack needs input."));
    }
    let mut packer = Packer { call, buffer: call.buffer() };
    call.values.iter().try_for_each(|value| packer.value(value, 0))?;
    packer.buffer.finish()
}

struct Packer<'a> {
    call: &'a Call<'a>,
    buffer: Buffer<'a>,
}

impl Packer<'_> {
    fn value(&mut self, value: &Value, depth: usize) -> Fallible<()> {
        self.call.spend(VALUE_STEPS)?;
        match value {
            Value::Boolean(flag) => {
                self.buffer.push(&[if *flag { Marker::True } else { Marker::False }.to_u8()])
            }
            Value::Integer(whole) => self.number(*whole as f64),
            Value::Number(number) => self.number(*number),
            Value::String(text) => {
                let text = text.as_bytes();
                self.head(|head| encode::write_str_len(head, text.len() as u32))?;
                self.buffer.push(&text)
            }
            Value::Table(table) if depth < MAX_PACK_DEPTH => self.table(table, depth + 1),
            _ => self.buffer.push(&[Marker::Null.to_u8()]),
        }
    }

    fn number(&mut self, number: f64) -> Fallible<()> {
        if truncate(number) as f64 == number {
            self.head(|head| encode::write_sint(head, number as i64))
        } else if f64::from(number as f32) == number {
            self.head(|head| encode::write_f32(head, number as f32))
        } else {
            self.head(|head| encode::write_f64(head, number))
        }
    }

    /// A table is an array if its keys are exactly 1 to n.
    fn table(&mut self, table: &Table, depth: usize) -> Fallible<()> {
        let (mut highest, mut count) = (0, 0);
        for pair in table.pairs::<Value, Unread>() {
            self.call.spend(VALUE_STEPS)?;
            highest = if let (Value::Integer(index @ 1..), _) = pair? {
                highest.max(index as usize)
            } else {
                usize::MAX
            };
            count += 1;
        }
        if highest == count {
            self.head(|head| encode::write_array_len(head, count as u32))?;
            return (1..=count).try_for_each(|index| self.value(&table.raw_get(index)?, depth));
        }
        self.head(|head| encode::write_map_len(head, count as u32))?;
        for pair in exactly(count, table.pairs()) {
            let (key, value) = pair?;
            self.value(&key, depth)?;
            self.value(&value, depth)?;
        }
        Ok(())
    }

    /// Adds a marker with its number or length.
    fn head<T>(&mut self, write: impl FnOnce(&mut &mut [u8]) -> Result<T, ValueWriteError>) -> Fallible<()> {
        let mut head = [0; 9];
        let mut unused = &mut head[..];
        write(&mut unused).expect("a marker and 64 bits fit");
        let unused = unused.len();
        self.buffer.push(&head[..head.len() - unused])
    }
}

/// Unpacks up to `limit` values, and returns the next offset before them. With two zeros it returns just all values.
fn unpack(call: &Call<'_>, limit: i64, offset: i64) -> Fallible<Variadic<Value>> {
    let input = call.text(1)?.as_bytes();
    let length = input.len();
    if limit < 0 || offset < 0 {
        // Redis prints the length in place of the limit too.
        return Err(Fault::Text(format!(
            "Invalid request to unpack with offset of {offset} and limit of {length}."
        )));
    }
    let Some(rest) = input.get(offset as usize..) else {
        return Err(Fault::Text(format!("Start offset {offset} greater than input length {length}.")));
    };
    let is_all = limit == 0 && offset == 0;
    let mut unpacker = Unpacker { call, rest };
    let mut values = Variadic::new();
    while !unpacker.rest.is_empty() && (is_all || values.len() < limit as usize) {
        if values.len() == MAX_RESULTS {
            return Err(mlua::Error::StackError.into());
        }
        values.push(call.allocate(|| unpacker.value(0))?);
    }
    if !is_all {
        let next = if unpacker.rest.is_empty() { -1 } else { (length - unpacker.rest.len()) as i64 };
        values.insert(0, Value::Integer(next));
    }
    Ok(values)
}

struct Unpacker<'a> {
    call: &'a Call<'a>,
    rest: &'a [u8],
}

impl<'a> Unpacker<'a> {
    fn value(&mut self, depth: usize) -> Fallible<Value> {
        self.call.spend(VALUE_STEPS)?;
        let marker = Marker::from_u8(self.unsigned(1)? as u8);
        let field = match marker {
            Marker::FixPos(small)
            | Marker::FixStr(small)
            | Marker::FixArray(small)
            | Marker::FixMap(small) => small.into(),
            Marker::U8 | Marker::I8 | Marker::Str8 => self.unsigned(1)?,
            Marker::U16 | Marker::I16 | Marker::Str16 | Marker::Array16 | Marker::Map16 => {
                self.unsigned(2)?
            }
            Marker::U32 | Marker::I32 | Marker::F32 | Marker::Str32 | Marker::Array32 | Marker::Map32 => {
                self.unsigned(4)?
            }
            Marker::U64 | Marker::I64 | Marker::F64 => self.unsigned(8)?,
            _ => 0,
        };
        Ok(match marker {
            Marker::Null => Value::Nil,
            Marker::True | Marker::False => Value::Boolean(marker == Marker::True),
            Marker::FixNeg(small) => Value::Integer(small.into()),
            Marker::I8 => Value::Integer((field as i8).into()),
            Marker::I16 => Value::Integer((field as i16).into()),
            Marker::I32 => Value::Integer((field as i32).into()),
            // As in Redis, an unsigned number from 2^63 on becomes negative.
            Marker::FixPos(_) | Marker::U8 | Marker::U16 | Marker::U32 | Marker::U64 | Marker::I64 => {
                Value::Integer(field as i64)
            }
            Marker::F32 => Value::Number(f32::from_bits(field as u32).into()),
            Marker::F64 => Value::Number(f64::from_bits(field)),
            Marker::FixStr(_) | Marker::Str8 | Marker::Str16 | Marker::Str32 => {
                self.call.string(self.take(field as usize)?)?
            }
            Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => self.table(field, false, depth)?,
            Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => self.table(field, true, depth)?,
            _ => return Err(Fault::text("Bad data format in input.")),
        })
    }

    fn table(&mut self, entries: u64, has_keys: bool, depth: usize) -> Fallible<Value> {
        if depth == MAX_DEPTH {
            return Err(Fault::text("stack overflow (too many nested values)"));
        }
        let table = self.call.lua.create_table()?;
        for index in 1..=entries {
            let key = if has_keys { self.value(depth + 1)? } else { Value::Integer(index as i64) };
            table.raw_set(key, self.value(depth + 1)?)?;
        }
        Ok(Value::Table(table))
    }

    fn unsigned(&mut self, bytes: usize) -> Fallible<u64> {
        Ok(self.take(bytes)?.iter().fold(0, |number, &byte| number << 8 | u64::from(byte)))
    }

    fn take(&mut self, bytes: usize) -> Fallible<&'a [u8]> {
        self.rest.split_off(..bytes).ok_or_else(|| Fault::text("Missing bytes in input."))
    }
}
