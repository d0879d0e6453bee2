//! Points in time, as Unix milliseconds and as text. All output is in UTC.

use time::format_description::BorrowedFormatItem;
use time::format_description::well_known::Rfc3339;
use time::macros::format_description;
use time::{OffsetDateTime, UtcDateTime};

/// The layout of a date, as `format_description!` builds it.
pub(crate) type Format = &'static [BorrowedFormatItem<'static>];

/// RFC 3339 to the second.
pub(crate) const SECONDS: Format = format_description!("[year]-[month]-[day]T[hour]:[minute]:[second]Z");

/// RFC 3339 to the millisecond.
pub(crate) const MILLIS: Format =
    format_description!("[year]-[month]-[day]T[hour]:[minute]:[second].[subsecond digits:3]Z");

/// A deadline may lie after the year 9999, which has no date. It stays a number.
pub(crate) fn format(unix_ms: u64, format: Format) -> String {
    let time = UtcDateTime::from_unix_timestamp_nanos(i128::from(unix_ms) * 1_000_000).ok();
    time.and_then(|time| time.format(format).ok()).unwrap_or_else(|| unix_ms.to_string())
}

/// Parses a time since 1970 with its zone, as in RFC 3339. A typeset minus sign counts as `-`.
pub(crate) fn parse(text: &str) -> Option<u64> {
    let mut text = text.trim().replace('\u{2212}', "-");
    // Unix time has no leap seconds, so the second 60 of any minute is the start of the next minute.
    let is_leap = text.get(17..19) == Some("60");
    if is_leap {
        text.replace_range(17..19, "59");
    }
    let nanos = OffsetDateTime::parse(&text, &Rfc3339).ok()?.unix_timestamp_nanos();
    u64::try_from(nanos.div_euclid(1_000_000) + 1_000 * i128::from(is_leap)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_has_its_time() {
        for (text, unix_ms) in [
            ("2026-05-04T12:00:00Z", 1_777_896_000_000),
            (" 2026-05-04t12:00:00z\n", 1_777_896_000_000),
            ("2026-05-04 14:30:00+02:30", 1_777_896_000_000),
            ("2026-05-04T07:00:00\u{2212}05:00", 1_777_896_000_000),
            ("2026-05-04T11:59:60Z", 1_777_896_000_000),
            ("2026-05-04T12:00:00.123999999999Z", 1_777_896_000_123),
            ("9999-12-31T23:00:00-01:00", 253_402_300_800_000),
        ] {
            assert_eq!(parse(text), Some(unix_ms), "{text:?}");
        }
        for text in ["2026-05-04T12:00:00", "2026-05-04", "2026-02-30T12:00:00Z", "1969-12-31T23:59:59.9999Z"]
        {
            assert_eq!(parse(text), None, "{text:?}");
        }
    }

    #[test]
    fn times_are_written_in_utc() {
        assert_eq!(format(1_777_896_000_099, SECONDS), "2026-05-04T12:00:00Z");
        assert_eq!(format(1_777_896_000_099, MILLIS), "2026-05-04T12:00:00.099Z");
        assert_eq!(format((1 << 53) - 1, SECONDS), "9007199254740991");
    }
}
