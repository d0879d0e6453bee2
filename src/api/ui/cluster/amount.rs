//! Amounts of memory as people enter them: `512 MiB`.

use crate::platform::text::parse_size;

/// The units that amounts are written in, the largest first.
const UNITS: [(&str, u64); 4] = [("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];

/// Writes an exact amount, in the largest unit that divides it. 0 becomes an empty text.
pub(super) fn written(bytes: u64) -> String {
    match UNITS.iter().find(|(_, size)| bytes > 0 && bytes.is_multiple_of(*size)) {
        _ if bytes == 0 => String::new(),
        Some((unit, size)) => format!("{} {unit}", bytes / size),
        None => bytes.to_string(),
    }
}

/// Reads an amount; an empty text is 0.
pub(super) fn parse(text: &str) -> Result<u64, String> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(0);
    }
    // The form takes a bare number as bytes, also with a decimal point.
    let amount = parse_size(text).or_else(|| parse_size(&format!("{text} B")));
    amount.ok_or_else(|| format!("“{text}” is not a valid size. Example: 512 MiB."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back() {
        for bytes in [0, 1, 1_000_000, 8 << 20, 512 << 20, 3 << 30, (1 << 53) - 1] {
            assert_eq!(parse(&written(bytes)), Ok(bytes));
        }
        assert_eq!(written(1_536 << 20), "1536 MiB");
        for text in ["1.5 GiB", "1536M", "1536 mi", "1610612736.0", " 1536MiB "] {
            assert_eq!(parse(text), Ok(1_536 << 20), "{text}");
        }
        assert_eq!(parse("1GB"), Ok(1_000_000_000));
        for text in ["a lot", "-1", "1 MiB 2", "1..5", "99999999 TiB"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
