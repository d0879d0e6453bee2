//! Sizes in bytes, for settings, flags and the dashboard: `67108864`, `64MiB`, `1.5 GiB`, `10MB`.
//!
//! The bytesize crate does not fit: it reads `K` to `T` as powers of 1,000, and saturates on overflow.

/// Parses a size. `KB` to `TB` are powers of 1,000. `KiB`, `Ki` and `K` to `T` are powers of 1,024. Case does not
/// matter. A fraction needs a unit, and is rounded to whole bytes.
pub(crate) fn parse_size(text: &str) -> Option<u64> {
    let text = text.trim();
    let end = text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len());
    let (number, unit) = text.split_at(end);
    let factor = factor(&unit.trim().to_ascii_uppercase())?;
    if !number.contains('.') {
        return number.parse::<u64>().ok()?.checked_mul(factor);
    }
    let bytes = (number.parse::<f64>().ok()? * factor as f64).round();
    (!unit.is_empty() && bytes < u64::MAX as f64).then_some(bytes as u64)
}

fn factor(unit: &str) -> Option<u64> {
    if matches!(unit, "" | "B") {
        return Some(1);
    }
    let mut prefixes = ['K', 'M', 'G', 'T'].into_iter().zip(1..);
    prefixes.find_map(|(prefix, power)| match unit.strip_prefix(prefix)? {
        "B" => Some(1_000_u64.pow(power)),
        "" | "I" | "IB" => Some(1_024_u64.pow(power)),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_units() {
        for (text, bytes) in [
            ("0", 0),
            ("5B", 5),
            ("64MiB", 64 << 20),
            (" 1 gib ", 1 << 30),
            ("2Gi", 2 << 30),
            ("1536M", 1_536 << 20),
            ("1.5GiB", 1_536 << 20),
            ("1GB", 1_000_000_000),
            ("1.1 kb", 1_100),
            ("18446744073709551615", u64::MAX),
        ] {
            assert_eq!(parse_size(text), Some(bytes), "{text}");
        }
        for text in
            ["", "MiB", "-1", "1.000", "1,5GB", "1XiB", "99999999999999999999", "99999999TiB", "99999999.5T"]
        {
            assert_eq!(parse_size(text), None, "{text}");
        }
    }
}
