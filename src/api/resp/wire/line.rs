//! Reads the head of an array or of an argument.

use crate::engine::commands::integer;

/// Longest line: an inline command, or the head of an array or a bulk string.
pub(super) const MAX_LINE_BYTES: usize = 64 << 10;

/// The content of a line after its first byte.
pub(super) enum Line {
    /// It does not end yet.
    Partial,
    /// A number, and the position of the next line.
    Number(i64, usize),
    /// Something else.
    Other,
}

/// Reads the number in the line that begins at `at`. Only one spelling of each number counts.
#[inline]
pub(super) fn number(buffer: &[u8], at: usize) -> Line {
    let digits = buffer.get(at + 1..).unwrap_or_default();
    let mut value = 0;
    for (n, byte) in digits.iter().enumerate().take(10) {
        match byte {
            b'0'..=b'9' if n == 0 || value > 0 => value = value * 10 + i64::from(byte - b'0'),
            b'\r' if n > 0 && digits.len() > n + 1 => return Line::Number(value, at + n + 3),
            _ => break,
        }
    }
    let Some(length) = digits.iter().position(|byte| *byte == b'\r') else { return Line::Partial };
    if digits.len() < length + 2 {
        return Line::Partial;
    }
    match digits.get(..length).and_then(integer) {
        Some(value) => Line::Number(value, at + length + 3),
        None => Line::Other,
    }
}
