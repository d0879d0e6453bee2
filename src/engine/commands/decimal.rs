//! Numbers with a fraction as INCRBYFLOAT of Redis has them: extended precision, a mantissa of 64 bits.
//!
//! `f64` holds less, and its results differ in their last digits. So `0.1 + 0.2` is `0.3` here, as it is in Redis.
//! Rounding is to the nearest, halves to even.

use std::cmp::Ordering;

/// Most digits that are written after the point.
const FRACTION_DIGITS: u32 = 17;

/// Longest text that is read as a number.
const MAX_BYTES: usize = 5 << 10;

/// The largest exponent of a mantissa of 64 bits, and the smallest that is not taken for zero.
const EXPONENTS: std::ops::RangeInclusive<i64> = -16_508..=16_320;

/// A number: `mantissa * 2^exponent`, the highest bit of the mantissa set unless the number is zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Decimal {
    is_negative: bool,
    mantissa: u64,
    exponent: i64,
}

/// A number that a text spells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Number {
    Finite(Decimal),
    Infinite,
}

impl Decimal {
    pub(super) const ZERO: Decimal = Decimal { is_negative: false, mantissa: 0, exponent: 0 };
    pub(super) const MAX: Decimal =
        Decimal { is_negative: false, mantissa: u64::MAX, exponent: *EXPONENTS.end() };

    pub(super) fn of_integer(number: i64) -> Decimal {
        Decimal::round(number < 0, number.unsigned_abs().into(), 0, false).expect("an integer is in range")
    }

    /// The exact value of a finite double.
    pub(super) fn of_finite(number: f64) -> Decimal {
        let (fraction, biased) = (number.to_bits() % (1 << 52), (number.abs().to_bits() >> 52) as i64);
        let mantissa = fraction | u64::from(biased > 0) << 52;
        Decimal::round(number < 0.0, mantissa.into(), biased.max(1) - 1_075, false)
            .expect("a double is in range")
    }

    pub(super) fn negated(self) -> Decimal {
        Decimal { is_negative: !self.is_negative, ..self }
    }

    /// Compares the values, so both zeros are equal.
    pub(super) fn compare(self, other: Decimal) -> Ordering {
        let key = |Decimal { is_negative, mantissa, exponent }| {
            let sign = i64::from(mantissa > 0) * if is_negative { -1 } else { 1 };
            (sign, sign * exponent, i128::from(sign) * i128::from(mantissa))
        };
        key(self).cmp(&key(other))
    }

    /// Rounds `mantissa * 2^exponent`. `is_more`: there are bits below the last one. `None` if it is too large.
    fn round(is_negative: bool, mantissa: u128, exponent: i64, is_more: bool) -> Option<Decimal> {
        if mantissa == 0 {
            return Some(Decimal::ZERO);
        }
        let zeros = mantissa.leading_zeros();
        let (mantissa, mut exponent) = (mantissa << zeros, exponent - i64::from(zeros) + 64);
        let (mut high, low) = ((mantissa >> 64) as u64, mantissa as u64);
        const HALF: u64 = 1 << 63;
        let is_up = low > HALF || low == HALF && (is_more || high & 1 == 1);
        if is_up {
            (high, exponent) = match high.checked_add(1) {
                Some(high) => (high, exponent),
                None => (HALF, exponent + 1),
            };
        }
        (exponent <= *EXPONENTS.end()).then_some(Decimal { is_negative, mantissa: high, exponent })
    }

    /// The sum, if it is not too large.
    pub(super) fn add(self, other: Decimal) -> Option<Decimal> {
        let size = |number: &Decimal| (number.mantissa > 0, number.exponent, number.mantissa);
        let (large, small) = if size(&self) >= size(&other) { (self, other) } else { (other, self) };
        // 62 bits remain below the mantissa. Bits lost below those only decide halves.
        let distance = u32::try_from(large.exponent - small.exponent).unwrap_or(u32::MAX);
        let (whole, part) = (u128::from(large.mantissa) << 62, u128::from(small.mantissa) << 62);
        let shifted = part.checked_shr(distance).unwrap_or(0);
        let is_more = part != 0 && shifted.checked_shl(distance) != Some(part);
        let exponent = large.exponent - 62;
        if large.is_negative == small.is_negative {
            return Decimal::round(large.is_negative, whole + shifted, exponent, is_more);
        }
        // Subtract one for the lost bits. The true difference lies a little above that.
        let difference = whole - shifted - u128::from(is_more);
        Decimal::round(large.is_negative, difference, exponent, is_more)
    }

    /// Reads `-12.5e3` and its like, and `inf`.
    pub(super) fn parse(text: &[u8]) -> Option<Number> {
        if text.len() >= MAX_BYTES {
            return None;
        }
        let (is_negative, text) = match text {
            [b'-', rest @ ..] => (true, rest),
            [b'+', rest @ ..] => (false, rest),
            rest => (false, rest),
        };
        if text.eq_ignore_ascii_case(b"inf") || text.eq_ignore_ascii_case(b"infinity") {
            return Some(Number::Infinite);
        }
        let (number, power) = match text.iter().position(|byte| byte.eq_ignore_ascii_case(&b'e')) {
            Some(at) => (text.get(..at)?, exponent(text.get(at + 1..)?)?),
            None => (text, 0),
        };
        let point = number.iter().position(|byte| *byte == b'.').unwrap_or(number.len());
        let digits: Vec<u8> = [number.get(..point)?, number.get(point + 1..).unwrap_or_default()].concat();
        if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
            return None;
        }
        let power = power - number.len().saturating_sub(point + 1) as i64;
        Decimal::of_digits(is_negative, &digits, power)
    }

    /// `digits * 10^power`. `None` if that is too near to zero.
    fn of_digits(is_negative: bool, digits: &[u8], power: i64) -> Option<Number> {
        let significant =
            digits.iter().position(|digit| *digit != b'0').map_or(0, |at| digits.len() - at) as i64;
        if significant == 0 {
            return Some(Number::Finite(Decimal { is_negative, ..Decimal::ZERO }));
        }
        match significant + power {
            4_934.. => return Some(Number::Infinite),
            ..=-4_951 => return None,
            _ => {}
        }
        let rounded = match (significant, power) {
            (..=38, -26..=0) => Decimal::of_few_digits(is_negative, digits, power),
            _ => Decimal::of_many_digits(is_negative, digits, power),
        };
        Some(rounded.map_or(Number::Infinite, Number::Finite))
    }

    /// The common case in one division: 38 digits fit in 128 bits, and 5^26 leaves a quotient of 66 bits.
    fn of_few_digits(is_negative: bool, digits: &[u8], power: i64) -> Option<Decimal> {
        let whole = digits.iter().fold(0_u128, |whole, digit| whole * 10 + u128::from(digit - b'0'));
        let shift = whole.leading_zeros();
        let (above, below) = (whole << shift, 5_u128.pow(-power as u32));
        Decimal::round(is_negative, above / below, power - i64::from(shift), above % below > 0)
    }

    fn of_many_digits(is_negative: bool, digits: &[u8], power: i64) -> Option<Decimal> {
        let (mut above, mut below) = (Big::default(), Big(vec![1]));
        digits.iter().for_each(|digit| above.multiply_add(10, u32::from(digit - b'0')));
        let scaled = if power < 0 { &mut below } else { &mut above };
        (0..power.unsigned_abs()).for_each(|_| scaled.multiply_add(10, 0));
        // Shift so that the quotient has 65 or 66 bits, and correct the exponent.
        let shift = 66 - (above.bits() - below.bits());
        if shift >= 0 {
            above.shift_left(shift as usize)
        } else {
            below.shift_left(-shift as usize)
        }
        let (quotient, is_more) = above.divide(&below);
        Decimal::round(is_negative, quotient, -shift, is_more)
    }

    /// Writes up to seventeen digits after the point, without the zeros at their end.
    pub(super) fn write(self) -> String {
        let sign = if self.is_negative { "-" } else { "" };
        if self.exponent >= 0 {
            let mut whole = Big(vec![self.mantissa as u32, (self.mantissa >> 32) as u32]);
            whole.shift_left(self.exponent as usize);
            let text = whole.write();
            return if text == "0" { text } else { format!("{sign}{text}") };
        }
        let scale = 10_u128.pow(FRACTION_DIGITS);
        let (scaled, shift) = (u128::from(self.mantissa) * scale, -self.exponent as u32);
        let kept = scaled.checked_shr(shift).unwrap_or(0);
        let half = 1_u128.checked_shl(shift - 1).unwrap_or(0);
        let lost = scaled - kept.checked_shl(shift).unwrap_or(0);
        let is_up = half > 0 && (lost > half || lost == half && kept & 1 == 1);
        let rounded = kept + u128::from(is_up);
        let text = format!("{}.{:017}", rounded / scale, rounded % scale);
        let text = text.trim_end_matches('0').trim_end_matches('.');
        if text == "0" { text.to_owned() } else { format!("{sign}{text}") }
    }
}

/// The number after an `e`. Caps numbers far out of range.
fn exponent(text: &[u8]) -> Option<i64> {
    let (is_negative, digits) = match text {
        [b'-', rest @ ..] => (true, rest),
        [b'+', rest @ ..] => (false, rest),
        rest => (false, rest),
    };
    if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let add = |value: i64, digit: &u8| (value * 10 + i64::from(digit - b'0')).min(1_000_000);
    let value = digits.iter().fold(0, add);
    Some(if is_negative { -value } else { value })
}

/// A natural number of any size, its lowest digits first.
#[derive(Clone, Debug, Default)]
struct Big(Vec<u32>);

impl Big {
    fn multiply_add(&mut self, factor: u32, add: u32) {
        let mut carry = u64::from(add);
        for digit in &mut self.0 {
            let product = u64::from(*digit) * u64::from(factor) + carry;
            (*digit, carry) = (product as u32, product >> 32);
        }
        if carry > 0 {
            self.0.push(carry as u32);
        }
    }

    fn bits(&self) -> i64 {
        let top = self.0.iter().rposition(|digit| *digit > 0);
        top.map_or(0, |at| at as i64 * 32 + 32 - i64::from(self.0.get(at).map_or(0, |d| d.leading_zeros())))
    }

    fn shift_left(&mut self, bits: usize) {
        self.multiply_add(1 << (bits % 32), 0);
        self.0.splice(0..0, std::iter::repeat_n(0, bits / 32));
    }

    fn is_less(&self, other: &Big) -> bool {
        let length = self.0.len().max(other.0.len());
        let digit = |number: &Big, at: usize| number.0.get(at).copied().unwrap_or(0);
        let differs = (0..length).rev().find(|at| digit(self, *at) != digit(other, *at));
        differs.is_some_and(|at| digit(self, at) < digit(other, at))
    }

    /// Subtracts a number that is not larger.
    fn subtract(&mut self, other: &Big) {
        let mut borrow = 0;
        for (at, digit) in self.0.iter_mut().enumerate() {
            let take = i64::from(other.0.get(at).copied().unwrap_or(0)) + borrow;
            let left = i64::from(*digit) - take;
            borrow = i64::from(left < 0);
            *digit = left as u32;
        }
    }

    /// The quotient, which has at most 68 bits, and whether there is a remainder.
    fn divide(mut self, by: &Big) -> (u128, bool) {
        let mut quotient = 0;
        for bit in (0..68).rev() {
            let mut part = by.clone();
            part.shift_left(bit);
            if !self.is_less(&part) {
                self.subtract(&part);
                quotient |= 1 << bit;
            }
        }
        (quotient, self.bits() > 0)
    }

    fn write(mut self) -> String {
        let mut groups = Vec::new();
        while self.bits() > 0 {
            let mut rest = 0;
            for digit in self.0.iter_mut().rev() {
                let value = (rest << 32) | u64::from(*digit);
                (*digit, rest) = ((value / 1_000_000_000) as u32, value % 1_000_000_000);
            }
            groups.push(rest);
        }
        let Some(first) = groups.pop() else { return "0".to_owned() };
        groups.iter().rev().fold(first.to_string(), |text, group| format!("{text}{group:09}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sum(a: &str, b: &str) -> Option<String> {
        let read = |text: &str| match Decimal::parse(text.as_bytes())? {
            Number::Finite(number) => Some(number),
            Number::Infinite => None,
        };
        Some(read(a)?.add(read(b)?)?.write())
    }

    /// Goal: sums are those of redis-server 7 on x86-64, which gave each of these.
    #[test]
    fn sums_are_those_of_redis() {
        let cases = [
            ("10.50", "0.1", "10.6"),
            ("0.1", "0.2", "0.3"),
            ("5.0e3", "2.0e2", "5200"),
            ("3", "-3", "0"),
            ("-1.5", "0.25", "-1.25"),
            ("1e17", "0.5", "100000000000000000.5"),
            ("0", "1e-17", "0.00000000000000001"),
            ("1", "-1e-30", "1"),
            ("18446744073709551615", "1", "18446744073709551616"),
            (".5", "5.", "5.5"),
        ];
        for (a, b, wanted) in cases {
            assert_eq!(sum(a, b).as_deref(), Some(wanted), "{a} + {b}");
        }
        assert_eq!(sum("1e4932", "9e4932"), None, "it is too large");
        for text in ["", "-", ".", "1x", "e5", "1e", " 1", "1 ", "nan", "1e-5000"] {
            assert_eq!(Decimal::parse(text.as_bytes()), None, "{text:?}");
        }
    }

    /// Goal: the short division rounds as the long one does, halves included.
    #[test]
    fn both_divisions_agree() {
        let mut number = 1_u128;
        let random = std::iter::repeat_with(|| {
            number = number.wrapping_mul(0x2360_ed05_1fc6_5da4_4385_df64_9fcc_f645).wrapping_add(1);
            (number >> 2 >> (number >> 121)).max(1)
        });
        let halves = (1..8).flat_map(|low| [1, 5, 625].map(|factor| ((1 << 64) + low) * factor));
        for whole in random.take(200).chain(halves) {
            let digits = whole.to_string().into_bytes();
            for power in -26..=0 {
                let short = Decimal::of_few_digits(false, &digits, power);
                assert_eq!(short, Decimal::of_many_digits(false, &digits, power), "{whole}e{power}");
            }
        }
    }

    /// Goal: integers stay exact, whatever their length in bits.
    #[test]
    fn integers_are_exact() {
        for shift in 0..64 {
            let number = u64::MAX >> shift;
            assert_eq!(sum(&number.to_string(), "0"), Some(number.to_string()));
        }
        assert_eq!(sum("1e30", "0"), Some("1000000000000000000024696061952".to_owned()));
    }
}
