//! The arguments that take a time: a TTL such as `60s`, or a moment in the past.

use clap::Args;

use crate::model::{Timestamp, Ttl};
use crate::platform::clock::{Clock, SystemClock};
use crate::platform::text::{date, parse_millis};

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

/// A time with its zone as in RFC 3339, or a duration before now.
pub(crate) fn past(text: &str) -> Result<Timestamp, String> {
    let ago = || Some(SystemClock.wall().0.saturating_sub(parse_millis(text).ok()?));
    date::parse(text)
        .or_else(ago)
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
}
