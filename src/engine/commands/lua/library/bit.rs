//! The `bit` library: operations on signed 32-bit integers, with the interface of LuaBitOp.

use crate::engine::commands::lua::call::{Call, Library};
use crate::engine::commands::lua::fault::Fallible;

/// Adding 2^52 + 2^51 rounds a double and leaves the integer in the low bits of its mantissa.
const ROUNDING: f64 = (3_u64 << 51) as f64;

pub(super) fn add(library: &Library<'_>) -> mlua::Result<()> {
    library.add("tobit", |call| bits(call, 1))?;
    library.add("bnot", |call| Ok(!bits(call, 1)?))?;
    library.add("bswap", |call| Ok(bits(call, 1)?.swap_bytes()))?;
    library.add("band", |call| fold(call, |a, b| a & b))?;
    library.add("bor", |call| fold(call, |a, b| a | b))?;
    library.add("bxor", |call| fold(call, |a, b| a ^ b))?;
    library.add("lshift", |call| shift(call, i32::wrapping_shl))?;
    library.add("rshift", |call| shift(call, |bits, by| (bits as u32 >> by) as i32))?;
    library.add("arshift", |call| shift(call, i32::wrapping_shr))?;
    library.add("rol", |call| shift(call, i32::rotate_left))?;
    library.add("ror", |call| shift(call, i32::rotate_right))?;
    library.add("tohex", to_hex)
}

fn bits(call: &Call<'_>, position: usize) -> Fallible<i32> {
    Ok((call.number(position)? + ROUNDING).to_bits() as i32)
}

fn fold(call: &Call<'_>, operation: fn(i32, i32) -> i32) -> Fallible<i32> {
    let mut others = (2..=call.values.len()).rev();
    others.try_fold(bits(call, 1)?, |result, position| Ok(operation(result, bits(call, position)?)))
}

fn shift(call: &Call<'_>, operation: fn(i32, u32) -> i32) -> Fallible<i32> {
    Ok(operation(bits(call, 1)?, bits(call, 2)? as u32 % i32::BITS))
}

/// A negative number of digits asks for capitals.
fn to_hex(call: &Call<'_>) -> Fallible<String> {
    let value = bits(call, 1)?;
    let digits = if call.values.len() < 2 { 8 } else { bits(call, 2)? };
    let mut text = if digits < 0 { format!("{value:08X}") } else { format!("{value:08x}") };
    Ok(text.split_off(8 - digits.unsigned_abs().min(8) as usize))
}
