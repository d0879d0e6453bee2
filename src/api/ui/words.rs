//! Figures and times as people read them. `assets/times.js` updates spans and ages by the same rules in an open page.

use time::macros::format_description;

use crate::model::Timestamp;
use crate::platform::text::date;
pub(super) use crate::platform::text::{grouped as number, readable_bytes as size};

const SECOND_MS: u64 = 1_000;
const MINUTE_MS: u64 = 60 * SECOND_MS;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;

/// A number of things: `1 key`, `1,204 keys`.
pub(super) fn count(count: u64, thing: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{} {thing}{plural}", number(count))
}

/// A span of time by its two largest units: `3 d 4 h`, `28 min 04 s`. A part of a second counts as a whole one.
pub(super) fn span(ms: u64) -> String {
    let ms = ms.div_ceil(SECOND_MS) * SECOND_MS;
    let (days, hours) = (ms / DAY_MS, ms % DAY_MS / HOUR_MS);
    let (minutes, seconds) = (ms % HOUR_MS / MINUTE_MS, ms % MINUTE_MS / SECOND_MS);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds} s"),
        (0, 0, _) => format!("{minutes} min {seconds:02} s"),
        (0, _, _) => format!("{hours} h {minutes:02} min"),
        (1..10, _, _) => format!("{days} d {hours} h"),
        _ => format!("{} d", number(days)),
    }
}

/// How long ago something was: `just now`, `3 min ago`.
pub(super) fn ago(ms: u64) -> String {
    match ms {
        0..5_000 => "just now".to_owned(),
        5_000..MINUTE_MS => format!("{} s ago", ms / SECOND_MS),
        MINUTE_MS..HOUR_MS => format!("{} min ago", ms / MINUTE_MS),
        HOUR_MS..DAY_MS => format!("{} h ago", ms / HOUR_MS),
        _ => format!("{} d ago", ms / DAY_MS),
    }
}

/// A point in time, written for browsers and for people.
#[derive(Clone, Debug)]
pub(super) struct Moment {
    /// In the format of RFC 3339.
    pub(super) iso: String,
    /// Date and time to the second.
    pub(super) exact: String,
    /// Its age: `3 min ago`.
    pub(super) ago: String,
}

impl Moment {
    pub(super) fn new(at: Timestamp, now: Timestamp) -> Moment {
        Moment {
            iso: date::format(at.0, date::MILLIS),
            exact: date::format(
                at.0,
                format_description!("[year]-[month]-[day] [hour]:[minute]:[second] UTC"),
            ),
            ago: ago(now.millis_since(at)),
        }
    }
}

/// Writes bytes as a line of text. Bytes that are no text, and letters that are invisible or move others, get the
/// escapes of redis-cli.
pub(super) fn line(bytes: &[u8]) -> String {
    escaped(bytes, &[])
}

/// A [`line()`] in double quotes, which redis-cli and the console read back as the same bytes.
pub(super) fn quoted(bytes: &[u8]) -> String {
    format!("\"{}\"", escaped(bytes, &['"', '\\']))
}

/// A [`line()`] in which the letters of `special` follow a backslash.
fn escaped(bytes: &[u8], special: &[char]) -> String {
    let mut text = String::with_capacity(bytes.len());
    let hex =
        |text: &mut String, bytes: &[u8]| text.extend(bytes.iter().map(|byte| format!("\\x{byte:02x}")));
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match letter {
                '\n' => text.push_str("\\n"),
                '\r' => text.push_str("\\r"),
                '\t' => text.push_str("\\t"),
                '\x07' => text.push_str("\\a"),
                '\x08' => text.push_str("\\b"),
                _ if special.contains(&letter) => text.extend(['\\', letter]),
                _ if is_plain(letter) => text.push(letter),
                _ => hex(&mut text, letter.encode_utf8(&mut [0; 4]).as_bytes()),
            }
        }
        hex(&mut text, chunk.invalid());
    }
    text
}

/// Whether a letter is visible in its place: no control, no mark that turns the direction of text, none without width.
pub(super) fn is_plain(letter: char) -> bool {
    !letter.is_control()
        && !matches!(letter, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}')
}

/// The first `most` letters, with an ellipsis where there are more.
pub(super) fn beginning(text: &str, most: usize) -> String {
    match text.char_indices().nth(most) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// The first `most` bytes as a [`line()`], cut between two letters, with an ellipsis where there are more.
pub(super) fn excerpt(bytes: &[u8], most: usize) -> String {
    if bytes.len() <= most {
        return line(bytes);
    }
    // A letter has at most three continuation bytes.
    let end = (most.saturating_sub(3)..=most).rfind(|end| bytes[*end] & 0xc0 != 0x80).unwrap_or(most);
    line(&bytes[..end]) + "…"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_written_for_people() {
        assert_eq!([0, 999, 1_000, 1_204_331].map(number), ["0", "999", "1,000", "1,204,331"]);
        assert_eq!([count(1, "key"), count(2_000, "key")], ["1 key", "2,000 keys"]);
        assert_eq!(
            [1, 1_023, 1_234, 312 << 10, 512 << 20, u64::MAX].map(size),
            ["1 byte", "1023 bytes", "1.2 KiB", "312.0 KiB", "512.0 MiB", "16777216.0 TiB"]
        );
    }

    #[test]
    fn times_have_two_units_at_most() {
        let spans = [0, 1, 40_001, 1_684_000, 7_860_000, 273_600_000, 40 * DAY_MS].map(span);
        assert_eq!(spans, ["0 s", "1 s", "41 s", "28 min 04 s", "2 h 11 min", "3 d 4 h", "40 d"]);
        let ages = [0, 12_999, 180_000, 7_200_000, 3 * DAY_MS].map(ago);
        assert_eq!(ages, ["just now", "12 s ago", "3 min ago", "2 h ago", "3 d ago"]);
        let moment = Moment::new(Timestamp(1_796_045_590_214), Timestamp(1_796_045_590_214));
        assert_eq!(moment.iso, "2026-11-30T13:33:10.214Z");
        assert_eq!(moment.exact, "2026-11-30 13:33:10 UTC");
    }

    /// Goal: two keys that differ never look the same because a part of one is invisible.
    #[test]
    fn what_cannot_be_seen_is_escaped() {
        assert_eq!(line("größe:1".as_bytes()), "größe:1");
        assert_eq!(line(b"a\x00\xff\x01\r\n\t\x07\x08"), r"a\x00\xff\x01\r\n\t\a\b");
        assert_eq!([line(br#"a"\"#), quoted(br#"a"\"#)], [r#"a"\"#, r#""a\"\\""#]);
        assert_eq!(line("a\u{202e}b".as_bytes()), r"a\xe2\x80\xaeb");
        assert_eq!([beginning("äbc", 2), beginning("äb", 2)], ["äb…", "äb"]);
        assert_eq!([1, 2, 3, 4].map(|most| excerpt("aäb".as_bytes(), most)), ["a…", "a…", "aä…", "aäb"]);
    }
}
