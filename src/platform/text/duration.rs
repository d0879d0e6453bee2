//! Durations, for flags and variables: `500ms`, `1.5s`, `1h30m`.
//!
//! jiff's parser does not fit: it rejects `1.5d` and `30m1h`, and needs a date to measure a month or a year.

const NANOS_PER_MS: u128 = 1_000_000;
const SECOND: u128 = 1_000 * NANOS_PER_MS;
const DAY: u128 = 86_400 * SECOND;

/// The names of each unit, and its nanoseconds. `M` is no unit: `5M` is usually a typo for five minutes.
const UNITS: [(&[&str], u128); 10] = [
    (&["ns", "nsec", "nanos"], 1),
    (&["us", "µs", "usec"], 1_000),
    (&["ms", "msec", "millis"], NANOS_PER_MS),
    (&["s", "sec", "secs", "second", "seconds"], SECOND),
    (&["m", "min", "mins", "minute", "minutes"], 60 * SECOND),
    (&["h", "hr", "hrs", "hour", "hours"], 3_600 * SECOND),
    (&["d", "day", "days"], DAY),
    (&["w", "wk", "wks", "week", "weeks"], 7 * DAY),
    (&["month", "months"], DAY * 3_044 / 100),
    (&["y", "yr", "yrs", "year", "years"], DAY * 36_525 / 100),
];

const EXPECTED: &str = "expected a number with a unit (ms, s, m, h, d), as in 30s";
const TOO_LONG: &str = "duration is too long";
const TOO_FINE: &str = "duration must be a whole number of milliseconds";

/// Parses a duration into milliseconds. It is `0`, or a sum of numbers with their units, such as `30s` or `1h 30m`.
pub(crate) fn parse_millis(text: &str) -> Result<u64, &'static str> {
    if text == "0" {
        return Ok(0);
    }
    let mut rest = text;
    let mut total = 0_u128;
    loop {
        let (number, after) = rest.split_at(rest.find(char::is_alphabetic).ok_or(EXPECTED)?);
        let unit;
        (unit, rest) = after.split_at(after.find(|c: char| !c.is_alphabetic()).unwrap_or(after.len()));
        total = total.checked_add(nanos(number, unit)?).ok_or(TOO_LONG)?;
        if rest.trim().is_empty() {
            break;
        }
    }
    if !total.is_multiple_of(NANOS_PER_MS) {
        return Err(TOO_FINE);
    }
    u64::try_from(total / NANOS_PER_MS).map_err(|_| TOO_LONG)
}

/// The nanoseconds of one term. The number may have a fraction, and blanks as in `86 400`.
fn nanos(number: &str, unit: &str) -> Result<u128, &'static str> {
    let (_, unit) = UNITS.iter().find(|(names, _)| names.contains(&unit)).ok_or(EXPECTED)?;
    let number = String::from_iter(number.split_whitespace());
    let (whole, fraction) = number.split_once('.').unwrap_or((&number, "0"));
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits(whole) || !is_digits(fraction) {
        return Err(EXPECTED);
    }
    let divisor = 10_u128.checked_pow(fraction.len() as u32).ok_or(TOO_FINE)?;
    let digits = format!("{whole}{fraction}").parse::<u128>().ok();
    let scaled = digits.and_then(|digits| digits.checked_mul(*unit)).ok_or(TOO_LONG)?;
    if scaled.is_multiple_of(divisor) { Ok(scaled / divisor) } else { Err(TOO_FINE) }
}

/// A duration for people, in the largest unit that leaves a number of two digits or more.
pub(crate) fn readable_duration(millis: u64) -> String {
    let tenths = |unit_ms: u64, name: &str| {
        let tenths = millis / (unit_ms / 10);
        format!("{}.{} {name}", tenths / 10, tenths % 10)
    };
    match millis {
        0..1_000 => format!("{millis} ms"),
        1_000..120_000 => tenths(1_000, "s"),
        120_000..7_200_000 => tenths(60_000, "min"),
        7_200_000..172_800_000 => tenths(3_600_000, "h"),
        _ => tenths(86_400_000, "days"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: scripts and variables spell durations in these ways, so each keeps its length.
    #[test]
    fn each_spelling_has_its_length() {
        for (text, ms) in [
            ("0", 0),
            ("1000000ns 1000000nsec 1000000nanos", 3),
            ("1000us 1000µs 1000usec", 3),
            ("1ms 1msec 1millis", 3),
            ("1s 1sec 1secs 1second 1seconds", 5_000),
            ("1m 1min 1mins 1minute 1minutes", 300_000),
            ("1h 1hr 1hrs 1hour 1hours", 18_000_000),
            ("1d 1day 1days", 259_200_000),
            ("1w 1wk 1wks 1week 1weeks", 3_024_000_000),
            ("1month 1months", 5_260_032_000),
            ("1y 1yr 1yrs 1year 1years", 157_788_000_000),
            ("30m1h", 5_400_000),
            ("1.5d", 129_600_000),
            ("1.5h30s", 5_430_000),
            ("0.5ms 0.50ms", 1),
            (" 86 400 s\n", 86_400_000),
            ("18446744073709551615ms", u64::MAX),
        ] {
            assert_eq!(parse_millis(text), Ok(ms), "{text:?}");
        }
    }

    #[test]
    fn an_error_names_its_cause() {
        for text in
            ["", " ", "60", "s", "1h30", "-1s", "+1s", ".5s", "1.s", "1,5s", "1.2.3s", "5M", "5S", "1h, 5m"]
        {
            assert_eq!(parse_millis(text), Err(EXPECTED), "{text:?}");
        }
        for text in ["1.5ms", "1us", "0.5ns"] {
            assert_eq!(parse_millis(text), Err(TOO_FINE), "{text:?}");
        }
        for text in
            ["18446744073709551616ms", &format!("{}y", "9".repeat(30)), &format!("{}s", "9".repeat(99))]
        {
            assert_eq!(parse_millis(text), Err(TOO_LONG), "{text:?}");
        }
    }

    /// Goal: people see a short number with its unit, never rounded up to a time that is not left.
    #[test]
    fn durations_are_shown_in_their_unit() {
        for (ms, text) in [
            (0, "0 ms"),
            (999, "999 ms"),
            (59_899, "59.8 s"),
            (120_000, "2.0 min"),
            (7_199_999, "119.9 min"),
            (7_200_000, "2.0 h"),
            (604_800_000, "7.0 days"),
        ] {
            assert_eq!(readable_duration(ms), text);
        }
    }
}
