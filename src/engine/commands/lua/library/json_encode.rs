//! `cjson.encode`.

use mlua::{LuaString, Table, Value};

use crate::engine::commands::lua::call::{Call, Unread, number, type_name};
use crate::engine::commands::lua::context::{Buffer, MAX_DEPTH, VALUE_STEPS};
use crate::engine::commands::lua::fault::{Fallible, Fault};
use crate::engine::commands::lua::settings::JsonSettings;

pub(super) fn encode(call: &Call<'_>, settings: &JsonSettings, value: &Value) -> Fallible<LuaString> {
    let mut encoder = Encoder { call, settings, buffer: call.buffer() };
    encoder.value(value, 0)?;
    encoder.buffer.finish()
}

struct Encoder<'a> {
    call: &'a Call<'a>,
    settings: &'a JsonSettings,
    buffer: Buffer<'a>,
}

impl Encoder<'_> {
    fn value(&mut self, value: &Value, depth: usize) -> Fallible<()> {
        self.call.spend(VALUE_STEPS)?;
        match value {
            Value::Nil | Value::LightUserData(_) => self.buffer.push(b"null"),
            Value::Boolean(flag) => self.buffer.push(if *flag { b"true" } else { b"false" }),
            Value::Integer(whole) => self.number(*whole as f64),
            Value::Number(number) => self.number(*number),
            Value::String(text) => self.string(&text.as_bytes()),
            Value::Table(_) if depth >= self.settings.encode_depth.min(MAX_DEPTH) => {
                Err(Fault::Text(format!("Cannot serialise, excessive nesting ({})", depth + 1)))
            }
            Value::Table(table) => match self.array_length(table)? {
                0 => self.object(table, depth + 1),
                length => self.array(table, length, depth + 1),
            },
            other => Err(refusal(type_name(other), "type not supported")),
        }
    }

    /// The highest index of a table that is written as an array, else 0.
    fn array_length(&self, table: &Table) -> Fallible<usize> {
        let (mut highest, mut count) = (0, 0_usize);
        for pair in table.pairs::<Value, Unread>() {
            self.call.spend(VALUE_STEPS)?;
            let (Value::Integer(index @ 1..), _) = pair? else { return Ok(0) };
            highest = highest.max(index as usize);
            count += 1;
        }
        let JsonSettings { sparse_ratio, sparse_safe, sparse_convert, .. } = *self.settings;
        match sparse_ratio > 0 && highest > count.saturating_mul(sparse_ratio).max(sparse_safe) {
            false => Ok(highest),
            true if sparse_convert == 0 && highest <= i32::MAX as usize => {
                Err(refusal("table", "excessively sparse array"))
            }
            true => Ok(0),
        }
    }

    fn array(&mut self, table: &Table, length: usize, depth: usize) -> Fallible<()> {
        for index in 1..=length {
            self.buffer.push(if index == 1 { b"[" } else { b"," })?;
            self.value(&table.raw_get(index)?, depth)?;
        }
        self.buffer.push(b"]")
    }

    fn object(&mut self, table: &Table, depth: usize) -> Fallible<()> {
        self.buffer.push(b"{")?;
        for (at, pair) in table.pairs::<Value, Value>().enumerate() {
            let (key, value) = pair?;
            if at > 0 {
                self.buffer.push(b",")?;
            }
            match (&key, number(&key)) {
                (Value::String(text), _) => self.string(&text.as_bytes())?,
                (_, Some(number)) => {
                    self.buffer.push(b"\"")?;
                    self.number(number)?;
                    self.buffer.push(b"\"")?;
                }
                _ => return Err(refusal(type_name(&key), "table key must be a number or string")),
            }
            self.buffer.push(b":")?;
            self.value(&value, depth)?;
        }
        self.buffer.push(b"}")
    }

    fn number(&mut self, number: f64) -> Fallible<()> {
        match self.settings.encode_invalid {
            _ if number.is_finite() => self.buffer.push(general(number, self.settings.precision).as_bytes()),
            0 => Err(refusal("number", "must not be NaN or Inf")),
            1 => self.buffer.push(number.to_string().to_lowercase().as_bytes()),
            _ => self.buffer.push(b"null"),
        }
    }

    fn string(&mut self, mut text: &[u8]) -> Fallible<()> {
        self.buffer.push(b"\"")?;
        while let Some(at) = text.iter().position(|byte| matches!(byte, ..b' ' | b'"' | b'/' | b'\\' | 0x7f))
        {
            self.buffer.push(&text[..at])?;
            match text[at] {
                byte @ (b'"' | b'/' | b'\\') => self.buffer.push(&[b'\\', byte]),
                0x08 => self.buffer.push(b"\\b"),
                b'\t' => self.buffer.push(b"\\t"),
                b'\n' => self.buffer.push(b"\\n"),
                0x0c => self.buffer.push(b"\\f"),
                b'\r' => self.buffer.push(b"\\r"),
                byte => self.buffer.push(format!("\\u{byte:04x}").as_bytes()),
            }?;
            text = &text[at + 1..];
        }
        self.buffer.push(text)?;
        self.buffer.push(b"\"")
    }
}

fn refusal(kind: &str, reason: &str) -> Fault {
    Fault::Text(format!("Cannot serialise {kind}: {reason}"))
}

/// A finite number in C's format `%g` with `digits` significant digits.
fn general(number: f64, digits: usize) -> String {
    if number != 0.0 && number.fract() == 0.0 && number.abs() < 10_u64.pow(digits as u32) as f64 {
        return (number as i64).to_string();
    }
    let trim = |text: &str| {
        if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text }.to_owned()
    };
    let scientific = format!("{number:.*e}", digits - 1);
    let (mantissa, exponent) = scientific.split_once('e').expect("the format has an exponent");
    let exponent: i32 = exponent.parse().expect("an exponent is an integer");
    if (-4..digits as i32).contains(&exponent) {
        trim(&format!("{number:.*}", (digits as i32 - 1 - exponent) as usize))
    } else {
        format!("{}e{exponent:+03}", trim(mantissa))
    }
}
