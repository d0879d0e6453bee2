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
