//! Settings of watches.

use crate::sizing::MAX_FEED_BYTES;

/// Settings of watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchConfig {
    /// Bytes of recent events that a node keeps for watchers that lag or resume.
    pub buffer_bytes: u64,
    /// Maximum number of watchers on a node.
    pub max_watchers: usize,
}

impl Default for WatchConfig {
    fn default() -> WatchConfig {
        // Fewer than `http.max_connections`, so that watchers leave connections to other requests.
        WatchConfig { buffer_bytes: MAX_FEED_BYTES, max_watchers: 8_000 }
    }
}

impl WatchConfig {
    /// Checks the settings. The error names the wrong one.
    pub(crate) fn validate(&self) -> Result<(), String> {
        if !(64 << 10..=64 << 30).contains(&self.buffer_bytes) {
            return Err("watch.buffer_bytes must be from 64KiB to 64GiB".to_owned());
        }
        if !(1..=1_000_000).contains(&self.max_watchers) {
            return Err("watch.max_watchers must be from 1 to 1000000".to_owned());
        }
        Ok(())
    }
}
