//! Settings of the history.

use std::time::Duration;

/// Settings of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// Time between two samples.
    pub sample: Duration,
    /// The slow log holds requests that take at least this long. Zero: none.
    pub slow: Duration,
}

impl Default for Config {
    fn default() -> Config {
        Config { sample: Duration::from_secs(10), slow: Duration::from_millis(100) }
    }
}

impl Config {
    /// Checks the settings. The error names the wrong one.
    pub(crate) fn validate(&self) -> Result<(), String> {
        if !(1..=3_600).contains(&self.sample.as_secs()) {
            return Err("history.sample_s must be from 1 to 3600".to_owned());
        }
        if self.slow > Duration::from_secs(3_600) {
            return Err("history.slow_ms must be from 0 to 3600000".to_owned());
        }
        Ok(())
    }
}
