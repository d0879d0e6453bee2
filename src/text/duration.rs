//! Durations, for flags and variables: `500ms`, `1.5s`, `1h30m`.

/// Parses a duration with its unit, such as `30s` or `1h30m`, into milliseconds.
pub(crate) fn parse_millis(text: &str) -> Result<u64, String> {
    const EXPECTED: &str = "expected a number with a unit (ms, s, m, h, d), as in 30s";
    const TOO_LONG: &str = "duration is too long";
    // humantime reads `5M` as five months, but it is usually a typo for five minutes.
    if text.contains('M') {
        return Err(EXPECTED.to_owned());
    }
    // humantime counts `ms` in 64-bit nanoseconds, which overflow below the maximum TTL.
    let digits = text.strip_suffix("ms").filter(|digits| !digits.starts_with('+'));
    if let Some(millis) = digits.and_then(|digits| digits.parse::<u64>().ok()) {
        return Ok(millis);
    }
    let duration = humantime::parse_duration(text).map_err(|_| EXPECTED.to_owned())?;
    if !duration.subsec_nanos().is_multiple_of(1_000_000) {
        return Err("duration must be a whole number of milliseconds".to_owned());
    }
    u64::try_from(duration.as_millis()).map_err(|_| TOO_LONG.to_owned())
}
