//! The `struct` library: binary records described by a format string. Sizes are those of a 64-bit little-endian machine.

use mlua::{LuaString, Value, Variadic};

use crate::engine::commands::lua::call::{Call, Library, MAX_RESULTS, truncate};
use crate::engine::commands::lua::fault::{Fallible, Fault, before_nul};

const MAX_INTEGER_BYTES: usize = 32;

/// The alignment of `!` without a number.
const NATIVE_ALIGNMENT: usize = 8;

pub(super) fn add(library: &Library<'_>) -> mlua::Result<()> {
    library.add("pack", pack)?;
    library.add("unpack", unpack)?;
    library.add("size", size)
}

/// A field of a record.
struct Field {
    letter: u8,
    size: usize,
    /// The bytes before the field that align it.
    padding: usize,
}

/// The rest of a format string, and the options that it has set.
struct Format<'a> {
    call: &'a Call<'a>,
    rest: &'a [u8],
    is_big_endian: bool,
    alignment: usize,
}

impl<'a> Format<'a> {
    fn new(call: &'a Call<'a>, text: &'a [u8]) -> Fallible<Format<'a>> {
        call.spend(text.len())?;
        Ok(Format { call, rest: before_nul(text), is_big_endian: false, alignment: 1 })
    }

    /// The next field, after `offset` bytes of the record.
    fn next(&mut self, offset: usize) -> Fallible<Option<Field>> {
        while let Some(&letter) = self.rest.split_off_first() {
            self.call.spend(4)?;
            let size = match letter {
                b'b' | b'B' | b'x' => 1,
                b'h' | b'H' => 2,
                b'f' => 4,
                b'l' | b'L' | b'T' | b'd' => 8,
                b's' => 0,
                b'c' => self.number(1)?,
                b'i' | b'I' => self.number(4)?,
                _ => {
                    self.set_option(letter)?;
                    continue;
                }
            };
            if letter != b'c' && size > MAX_INTEGER_BYTES {
                return Err(Fault::Text(format!(
                    "integral size {size} is larger than limit of {MAX_INTEGER_BYTES}"
                )));
            }
            let unit = if letter == b'c' { 1 } else { size.clamp(1, self.alignment) };
            let padding = (unit - (offset & (unit - 1))) & (unit - 1);
            return Ok(Some(Field { letter, size, padding }));
        }
        Ok(None)
    }

    fn set_option(&mut self, letter: u8) -> Fallible<()> {
        match letter {
            b' ' => {}
            b'<' | b'>' => self.is_big_endian = letter == b'>',
            b'!' => match self.number(NATIVE_ALIGNMENT)? {
                alignment if alignment.is_power_of_two() => self.alignment = alignment,
                other => return Err(Fault::Text(format!("alignment {other} is not a power of 2"))),
            },
            _ => return Err(Fault::Argument(1, format!("invalid format option '{}'", char::from(letter)))),
        }
        Ok(())
    }

    fn number(&mut self, default: usize) -> Fallible<usize> {
        let (digits, rest) =
            self.rest.split_at(self.rest.iter().take_while(|byte| byte.is_ascii_digit()).count());
        self.rest = rest;
        let number = digits
            .iter()
            .try_fold(0_i32, |sum, digit| sum.checked_mul(10)?.checked_add((digit - b'0').into()));
        let number = number.ok_or_else(|| Fault::text("integral size overflow"))?;
        Ok(if digits.is_empty() { default } else { number as usize })
    }

    /// The bytes of a number in the order of the format. Bytes past 64 bits are zero.
    fn encode(&self, bits: u64, bytes: &mut [u8]) {
        bytes.iter_mut().zip(bits.to_le_bytes()).for_each(|(to, from)| *to = from);
        if self.is_big_endian {
            bytes.reverse();
        }
    }

    /// The low 64 bits of a number.
    fn decode(&self, bytes: &[u8]) -> u64 {
        let append = |bits: u64, &byte: &u8| bits << 8 | u64::from(byte);
        if self.is_big_endian { bytes.iter().fold(0, append) } else { bytes.iter().rfold(0, append) }
    }
}

fn pack(call: &Call<'_>) -> Fallible<LuaString> {
    let text = call.text(1)?.as_bytes();
    let mut format = Format::new(call, &text)?;
    let mut buffer = call.buffer();
    let mut position = 1;
    while let Some(Field { letter, size, padding }) = format.next(buffer.len())? {
        buffer.repeat(&[0], padding + usize::from(letter == b'x'))?;
        if letter == b'x' {
            continue;
        }
        position += 1;
        // Redis reports the first missing argument as nil.
        if position == call.values.len() + 1 {
            let kind = if matches!(letter, b'c' | b's') { "string" } else { "number" };
            return Err(Fault::Argument(position, format!("{kind} expected, got nil")));
        }
        if matches!(letter, b'c' | b's') {
            let text = call.text(position)?.as_bytes();
            let part = if size == 0 { Some(&text[..]) } else { text.get(..size) };
            buffer.push(part.ok_or_else(|| Fault::argument(position + 1, "string too short"))?)?;
            buffer.repeat(&[0], usize::from(letter == b's'))?;
            continue;
        }
        let bits = match (letter, call.number(position)?) {
            (b'f', number) => (number as f32).to_bits().into(),
            (b'd', number) => number.to_bits(),
            (_, number @ 0.0..) => number as u64,
            (_, number) => truncate(number) as u64,
        };
        let bytes = &mut [0; MAX_INTEGER_BYTES][..size];
        format.encode(bits, bytes);
        buffer.push(bytes)?;
    }
    buffer.finish()
}

fn unpack(call: &Call<'_>) -> Fallible<Variadic<Value>> {
    let (text, data) = (call.text(1)?.as_bytes(), call.text(2)?.as_bytes());
    let mut format = Format::new(call, &text)?;
    let start = (call.integer_or(3, 1)? as usize).checked_sub(1);
    let mut at = start.ok_or_else(|| Fault::argument(3, "offset must be 1 or greater"))?;
    let mut values = Variadic::new();
    while let Some(Field { letter, mut size, padding }) = format.next(at)? {
        if values.len() == MAX_RESULTS {
            return Err(Fault::text("stack overflow (too many results)"));
        }
        if letter == b'c' && size == 0 {
            let previous = call.to_number(&values.pop().unwrap_or_default())?;
            size =
                truncate(previous.ok_or_else(|| Fault::text("format 'c0' needs a previous size"))?) as usize;
        }
        at = at.saturating_add(padding);
        let rest = data.get(at..).filter(|rest| rest.len() >= size);
        let rest = rest.ok_or_else(|| Fault::argument(2, "data string too short"))?;
        match letter {
            b'x' => {}
            b'c' => values.push(call.string(&rest[..size])?),
            b's' => {
                let end = rest.iter().position(|&byte| byte == 0);
                size = end.ok_or_else(|| Fault::text("unfinished string in data"))? + 1;
                values.push(call.string(&rest[..size - 1])?);
            }
            _ => values.push(Value::Number(to_number(letter, size, format.decode(&rest[..size])))),
        }
        at += size;
    }
    values.push(Value::Number(at as f64 + 1.0));
    Ok(values)
}

fn to_number(letter: u8, size: usize, bits: u64) -> f64 {
    let unused_bits = 64 - 8 * size.clamp(1, 8);
    match letter {
        b'f' => f32::from_bits(bits as u32).into(),
        b'd' => f64::from_bits(bits),
        b'a'..=b'z' => ((bits << unused_bits) as i64 >> unused_bits) as f64,
        _ => bits as f64,
    }
}

fn size(call: &Call<'_>) -> Fallible<usize> {
    let text = call.text(1)?.as_bytes();
    let mut format = Format::new(call, &text)?;
    let mut total = 0;
    while let Some(Field { letter, size, padding }) = format.next(total)? {
        match (letter, size) {
            (b's', _) => return Err(Fault::argument(1, "option 's' has no fixed size")),
            (b'c', 0) => return Err(Fault::argument(1, "option 'c0' has no fixed size")),
            _ => total += padding + size,
        }
    }
    Ok(total)
}
