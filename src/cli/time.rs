//! Times as people write and read them: `60s` on the command line, `59.8 s` on a terminal.

use clap::Args;

use crate::clock::{Clock, SystemClock};
use crate::model::{Timestamp, Ttl};
use crate::text::parse_millis;

/// How long a key lives after it is written.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct TimeToLive {
    /// Time to live, as in 500ms, 60s, 5m, 12h or 7d
    #[arg(long = "ttl", value_name = "TIME", value_parser = ttl)]
    time: Option<Ttl>,
}

impl TimeToLive {
    /// In milliseconds, if there is one.
    pub(crate) fn millis(self) -> Option<u64> {
        self.time.map(Ttl::millis)
    }
}

/// Reads a time to live with its unit.
pub(crate) fn ttl(text: &str) -> Result<Ttl, String> {
    Ttl::from_millis(parse_millis(text)?).map_err(|error| error.to_string())
}

/// A time for people, in the largest unit that leaves a number of two digits or more.
pub(crate) fn shown(millis: u64) -> String {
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

/// A time with its zone as in RFC 3339, or a duration before now.
pub(crate) fn past(text: &str) -> Result<Timestamp, String> {
    let absolute = chrono::DateTime::parse_from_rfc3339(text.trim()).ok();
    let ago = || Some(SystemClock.wall().0.saturating_sub(parse_millis(text).ok()?));
    let millis = absolute.and_then(|time| u64::try_from(time.timestamp_millis()).ok()).or_else(ago);
    millis
        .map(Timestamp)
        .ok_or_else(|| "expected a time such as 2026-05-04T12:00:00Z, or a duration such as 10m".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a time is read with its unit only, so that nobody takes seconds for milliseconds.
    #[test]
    fn times_have_units() {
        let good = [
            ("500ms", 500),
            ("60s", 60_000),
            ("5m", 300_000),
            ("12h", 43_200_000),
            ("7d", 604_800_000),
            ("1.5s", 1_500),
            ("5 m", 300_000),
            ("1w", 604_800_000),
            ("1h30m", 5_400_000),
            ("20000000000000ms", 20_000_000_000_000),
        ];
        for (text, ms) in good {
            assert_eq!(ttl(text).map(Ttl::millis), Ok(ms), "{text}");
        }
        for text in
            ["", "60", "s", "0s", "-1s", "+1ms", "5M", "1.5ms", "99999999999999999999s", "300000000000d"]
        {
            assert!(ttl(text).is_err(), "{text:?}");
        }
    }

    /// Goal: a time in the past has the units of a TTL, so `5M` is not five months ago.
    #[test]
    fn the_past_has_the_same_units() {
        let at = past("5m").expect("a duration");
        assert!((300_000..360_000).contains(&SystemClock.wall().millis_since(at)), "{at:?}");
        assert_eq!(past("1970-01-01T00:00:01Z"), Ok(Timestamp(1_000)));
        assert!(past("5M").is_err() && past("1h5M").is_err());
    }

    /// Goal: people see a short number with its unit, never rounded up to a time that is not left.
    #[test]
    fn times_are_shown_in_their_unit() {
        for (ms, text) in [
            (0, "0 ms"),
            (999, "999 ms"),
            (59_899, "59.8 s"),
            (120_000, "2.0 min"),
            (7_199_999, "119.9 min"),
            (7_200_000, "2.0 h"),
            (604_800_000, "7.0 days"),
        ] {
            assert_eq!(shown(ms), text);
        }
    }
}
