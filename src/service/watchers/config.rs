//! Settings of watches.

use crate::model::sizing::MAX_FEED_BYTES;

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
        WatchConfig { buffer_bytes: MAX_FEED_BYTES, max_watchers: 8_000 }
    }
}
