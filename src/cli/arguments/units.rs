//! Times and lengths in the form of the command line.

use std::ops::Range;
use std::str::FromStr;
use std::time::Duration;

use crate::platform::text::{parse_millis, parse_size};

/// Longest value of a load.
const MAX_VALUE_BYTES: u64 = 64 << 20;

/// Longest run.
const MAX_DURATION: Duration = Duration::from_secs(30 * 24 * 3_600);

/// A time such as `500ms`, `30s`, `5m` or `1h`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Time(pub(crate) Duration);

impl FromStr for Time {
    type Err = String;

    fn from_str(text: &str) -> Result<Time, String> {
        let time = Duration::from_millis(parse_millis(text)?);
        if time.is_zero() || time > MAX_DURATION {
            return Err("duration must be between 1ms and 30d".to_owned());
        }
        Ok(Time(time))
    }
}

/// The length of values: a number such as `64`, or a range that includes both ends, such as `64-1024`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lengths(pub(crate) Range<u64>);

impl FromStr for Lengths {
    type Err = String;

    fn from_str(text: &str) -> Result<Lengths, String> {
        let (shortest, longest) = text.split_once('-').unwrap_or((text, text));
        let length = |text: &str| parse_size(text.strip_prefix('+').unwrap_or(text));
        let parsed = (length(shortest), length(longest));
        let (Some(shortest), Some(longest)) = parsed else {
            return Err("expected a size in bytes or a range, as in 64 or 64-1024".to_owned());
        };
        if shortest > longest || longest > MAX_VALUE_BYTES {
            return Err(format!("expected MIN-MAX with MIN <= MAX <= {MAX_VALUE_BYTES} bytes"));
        }
        Ok(Lengths(shortest..longest + 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: valid times and lengths are parsed, and all others refused.
    #[test]
    fn times_and_lengths() {
        for (text, ms) in
            [("500ms", 500), ("1.5s", 1_500), ("30s", 30_000), ("5m", 300_000), ("1h", 3_600_000)]
        {
            assert_eq!(text.parse(), Ok(Time(Duration::from_millis(ms))));
        }
        for text in ["", "5", "s", "0s", "-1s", "31d", "99999999999999999999s", "800h"] {
            assert!(text.parse::<Time>().is_err(), "{text:?}");
        }
        assert_eq!("64".parse(), Ok(Lengths(64..65)));
        assert_eq!("0-1KiB".parse(), Ok(Lengths(0..1_025)));
        for text in ["", "-", "64-", "9-8", "65MiB", "99999999999", "1-2-3"] {
            assert!(text.parse::<Lengths>().is_err(), "{text:?}");
        }
    }
}
