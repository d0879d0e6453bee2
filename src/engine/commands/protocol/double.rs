//! The text of a double, laid out as Redis 7.2 does it.
//!
//! The digits are the fewest that read back as the same number. Redis uses Grisu2, which for a few numbers in a
//! thousand picks other last digits of the same number.

use std::fmt::{self, Write};

/// Whole numbers up to this magnitude are written with all their digits.
const MAX_WHOLE: f64 = (1_u64 << 62) as f64;

/// Holds the longest text: a sign, 17 digits, and an exponent or 7 zeros.
const TEXT_BYTES: usize = 32;

/// The text of a double, on the stack.
#[derive(Default)]
pub(crate) struct Double {
    bytes: [u8; TEXT_BYTES],
    len: usize,
}

impl Double {
    pub(crate) fn new(number: f64) -> Double {
        let mut text = Double::default();
        if number.is_nan() {
            text.push(b"nan");
            return text;
        }
        if number.is_sign_negative() {
            text.push(b"-");
        }
        let magnitude = number.abs();
        if magnitude <= MAX_WHOLE && magnitude as u64 as f64 == magnitude {
            text.push_whole(magnitude as u64);
        } else if magnitude.is_infinite() {
            text.push(b"inf");
        } else {
            text.push_shortest(magnitude).expect("the text fits");
        }
        text
    }

    pub(crate) fn as_bytes(&self) -> &[u8] {
        &self.bytes[..self.len]
    }

    fn push(&mut self, bytes: &[u8]) {
        self.bytes[self.len..][..bytes.len()].copy_from_slice(bytes);
        self.len += bytes.len();
    }

    fn push_whole(&mut self, mut number: u64) {
        let end = self.len + (number | 1).ilog10() as usize + 1;
        for digit in self.bytes[self.len..end].iter_mut().rev() {
            *digit = b'0' + (number % 10) as u8;
            number /= 10;
        }
        self.len = end;
    }

    fn push_shortest(&mut self, magnitude: f64) -> fmt::Result {
        let mut buffer = zmij::Buffer::new();
        let plain = buffer.format_finite(magnitude);
        // Redis lays out most scores as this quicker library does.
        if let Some((_, decimals)) = plain.split_once('.')
            && !decimals.contains('e')
            && (decimals.len() < 7 || (1e-3..1e4).contains(&magnitude))
        {
            return self.write_str(plain);
        }
        let mut scientific = Double::default();
        write!(scientific, "{magnitude:e}")?;
        let parts = str::from_utf8(scientific.as_bytes()).ok().and_then(|text| text.split_once('e'));
        let (mantissa, exponent) = parts.ok_or(fmt::Error)?;
        let exponent: i32 = exponent.parse().map_err(|_| fmt::Error)?;
        let (first, rest) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        // Negative for a whole number that ends in zeros.
        let decimals = rest.len() as i32 - exponent;
        let zeros = |count: i32| &"0000000"[..count as usize];
        match decimals {
            -7..=0 => write!(self, "{first}{rest}{}", zeros(-decimals)),
            1.. if decimals < 7 || exponent.abs() < 4 => match usize::try_from(exponent) {
                Ok(whole) => write!(self, "{first}{}.{}", &rest[..whole], &rest[whole..]),
                Err(_) => write!(self, "0.{}{first}{rest}", zeros(-exponent - 1)),
            },
            _ => write!(self, "{mantissa}e{exponent:+}"),
        }
    }
}

impl Write for Double {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.push(text.as_bytes());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(number: f64) -> String {
        String::from_utf8(Double::new(number).as_bytes().to_vec()).unwrap()
    }

    /// Goal: each of these replies of redis-server 7.2 is written in the same way.
    #[test]
    fn doubles_are_laid_out_as_in_redis() {
        let replies = "0 -0 7 -10 inf -inf 1000000000000000000 4611686018427387904 4611686018427389000 5e+18 \
            1.234567e+19 123456789012345670000000 1.2345678901234568e+24 0.1 -123.456 0.000001 1e-7 1.5e-6 \
            1.2345e-4 0.0012345678 1234.56789012 1.2345678901234e+4 5e-324 -1.7976931348623157e+308";
        for reply in replies.split(' ') {
            assert_eq!(text(reply.parse().unwrap()), reply);
        }
    }

    /// Goal: numbers of every magnitude fit the buffer and read back exactly.
    #[test]
    fn texts_read_back() {
        for exponent in 0..0x7ff_u64 {
            for mantissa in [0, 1, 0x5_5555_5555_5555, (1 << 52) - 1] {
                let number = -f64::from_bits(exponent << 52 | mantissa);
                assert_eq!(text(number).parse(), Ok(number));
            }
        }
    }
}
