//! Reads the arguments of a request: by position, or with a cursor.

use std::num::FpCategory;

use super::failure::Failure;
use super::request::Request;
use crate::model::{Database, Key};

/// Parses a number in the store's format: no sign but `-`, no leading zeros.
pub(crate) fn integer(value: &[u8]) -> Option<i64> {
    let digits = value.strip_prefix(b"-").unwrap_or(value);
    let is_plain = match digits {
        [] => false,
        [b'0'] => value.len() == 1,
        [first, ..] => *first != b'0' && digits.len() <= 19 && digits.iter().all(u8::is_ascii_digit),
    };
    if !is_plain {
        return None;
    }
    str::from_utf8(value).ok()?.parse().ok()
}

/// Parses a double as C writes it: decimal, hexadecimal or `inf`. Rejects NaN, spaces, and a number so large or so
/// small that it would round to infinity or to zero.
pub(crate) fn float(value: &[u8]) -> Option<f64> {
    rounded_float(value).and_then(|(number, is_in_range)| is_in_range.then_some(number))
}

/// Parses a double as Redis parses the bound of a range: an empty word is 0, leading spaces are skipped, and a number
/// out of range is rounded.
pub(crate) fn lenient_float(value: &[u8]) -> Option<f64> {
    if value.is_empty() {
        Some(0.0)
    } else {
        rounded_float(value.trim_ascii_start()).map(|(number, _)| number)
    }
}

/// The nearest double, and whether the number is within the range of doubles.
fn rounded_float(value: &[u8]) -> Option<(f64, bool)> {
    let text = str::from_utf8(value).ok()?;
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (number, digits) = match unsigned.strip_prefix("0x").or_else(|| unsigned.strip_prefix("0X")) {
        Some(hex) => {
            let (digits, exponent) = hex.split_once(['p', 'P']).unwrap_or((hex, "0"));
            let magnitude = hexadecimal(digits, exponent.parse().ok()?)?;
            (if text.starts_with('-') { -magnitude } else { magnitude }, digits)
        }
        None => (text.parse::<f64>().ok()?, unsigned.split(['e', 'E']).next()?),
    };
    let is_in_range = match number.classify() {
        FpCategory::Nan => return None,
        FpCategory::Infinite => digits.starts_with(['i', 'I']),
        FpCategory::Zero => digits.bytes().all(|digit| matches!(digit, b'0' | b'.')),
        FpCategory::Normal | FpCategory::Subnormal => true,
    };
    Some((number, is_in_range))
}

/// Hexadecimal digits with an optional point, times two to the power of `exponent`.
fn hexadecimal(digits: &str, exponent: i32) -> Option<f64> {
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    if whole.is_empty() && fraction.is_empty() {
        return None;
    }
    let (mut mantissa, mut exponent) = (0_u64, i64::from(exponent) - 4 * fraction.len() as i64);
    for digit in whole.chars().chain(fraction.chars()) {
        let digit = u64::from(digit.to_digit(16)?);
        if mantissa >> 60 == 0 {
            mantissa = mantissa << 4 | digit;
        } else {
            // Further digits only decide how a half rounds.
            mantissa |= u64::from(digit != 0);
            exponent += 4;
        }
    }
    // In two steps, because the whole power of two may be out of range while the result is not.
    let exponent = exponent.clamp(-2_000, 2_000) as i32;
    Some(mantissa as f64 * 2_f64.powi(exponent / 2) * 2_f64.powi(exponent - exponent / 2))
}

impl<'a> Request<'a> {
    /// The key at that position, in the request's database.
    pub(crate) fn key(&self, at: usize) -> Result<Key, Failure> {
        match Key::new(self.share(at)) {
            Err(_) if self.takes_invalid_keys => {
                Ok(Key::unchecked(self.share(at)).in_database(self.database))
            }
            key => Ok(key?.in_database(self.database)),
        }
    }

    pub(crate) fn integer(&self, at: usize) -> Result<i64, Failure> {
        integer(self.word(at)).ok_or(Failure::NOT_AN_INTEGER)
    }

    /// Whether the word at that position is `name`, in any case.
    pub(crate) fn is(&self, at: usize, name: &str) -> bool {
        self.word(at).eq_ignore_ascii_case(name.as_bytes())
    }

    /// A cursor over the words from a position on.
    pub(crate) fn args(&self, from: usize) -> Args<'a> {
        Args { request: *self, at: from }
    }
}

/// The arguments that are not read yet. Reading past their end is a syntax error.
#[derive(Clone, Copy)]
pub(crate) struct Args<'a> {
    request: Request<'a>,
    at: usize,
}

impl<'a> Args<'a> {
    pub(crate) fn len(&self) -> usize {
        self.request.len().saturating_sub(self.at)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Skips the next word if it is `name`, in any case.
    pub(crate) fn flag(&mut self, name: &str) -> bool {
        let is_next = !self.is_empty() && self.request.is(self.at, name);
        self.at += usize::from(is_next);
        is_next
    }

    /// As [`Args::flag`], but only if at least `values` words follow it.
    pub(crate) fn option(&mut self, name: &str, values: usize) -> bool {
        self.len() > values && self.flag(name)
    }

    /// Skips a word, and returns its position.
    pub(crate) fn skip(&mut self) -> Result<usize, Failure> {
        if self.is_empty() {
            return Err(Failure::SYNTAX);
        }
        self.at += 1;
        Ok(self.at - 1)
    }

    pub(crate) fn word(&mut self) -> Result<&'a [u8], Failure> {
        let at = self.skip()?;
        Ok(self.request.word(at))
    }

    pub(crate) fn integer(&mut self) -> Result<i64, Failure> {
        integer(self.word()?).ok_or(Failure::NOT_AN_INTEGER)
    }

    pub(crate) fn database(&mut self) -> Result<Database, Failure> {
        let number = self.integer()?;
        if i32::try_from(number).is_err() {
            return Err(Failure::of(
                "ERR value is out of range, value must between -2147483648 and 2147483647",
            ));
        }
        Database::new(number).map_err(|_| Failure::of("ERR DB index is out of range"))
    }

    /// Checks that no word is left.
    pub(crate) fn finish(self) -> Result<(), Failure> {
        if self.is_empty() { Ok(()) } else { Err(Failure::SYNTAX) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn floats_are_read_as_in_redis() {
        let numbers = [("+1.", 1.0), ("-.5e1", -5.0), ("0e9", 0.0), ("5e-324", 5e-324), ("-0x1.8p-1", -0.75)];
        for (text, number) in numbers.into_iter().chain([("+inf", f64::INFINITY), ("0X10", 16.0)]) {
            assert_eq!(float(text.as_bytes()), Some(number), "{text}");
        }
        for (text, number) in [("", 0.0), (" 1", 1.0), ("1e400", f64::INFINITY), ("1e-400", 0.0)] {
            assert_eq!(
                (float(text.as_bytes()), lenient_float(text.as_bytes())),
                (None, Some(number)),
                "{text}"
            );
        }
        for text in ["nan", "1 ", " ", "1e", "--1", "0x", "0x1p", "0xg", "1_0"] {
            assert_eq!((float(text.as_bytes()), lenient_float(text.as_bytes())), (None, None), "{text}");
        }
    }

    #[test]
    fn integers_have_one_spelling() {
        for number in [0, 1, -1, 10, i64::MAX, i64::MIN] {
            assert_eq!(integer(number.to_string().as_bytes()), Some(number));
        }
        for text in ["", "-", "+1", "01", "-0", "-01", " 1", "1 ", "1.0", "9223372036854775808", "1e3"] {
            assert_eq!(integer(text.as_bytes()), None, "{text:?}");
        }
    }
}
