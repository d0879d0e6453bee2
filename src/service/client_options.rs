//! [`ClientOptions`]: the directives of `redis-server` that apply to each Redis connection.

use std::time::Duration;

/// The directives `tcp-keepalive` and `client-output-buffer-limit`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClientOptions {
    /// The idle time before the first keepalive of a new connection; zero for none. `None` keeps that of the listener.
    pub(crate) keep_alive: Option<Duration>,
    pub(crate) output: OutputLimits,
}

/// The limits for each class of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OutputLimits {
    pub(crate) normal: OutputLimit,
    pub(crate) pubsub: OutputLimit,
}

/// A client is closed when `hard_bytes` wait for it, or `soft_bytes` for longer than `soft_time`. A size of 0 is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct OutputLimit {
    pub(crate) hard_bytes: usize,
    pub(crate) soft_bytes: usize,
    pub(crate) soft_time: Duration,
}

impl Default for OutputLimits {
    /// The hard limits of Redis.
    fn default() -> OutputLimits {
        OutputLimits {
            normal: OutputLimit::default(),
            pubsub: OutputLimit { hard_bytes: 32 << 20, ..OutputLimit::default() },
        }
    }
}

impl OutputLimit {
    pub(crate) fn is_above_hard(&self, bytes: usize) -> bool {
        self.hard_bytes > 0 && bytes >= self.hard_bytes
    }
}

impl OutputLimits {
    /// The memory that the backlog of one subscriber may need.
    pub(super) fn subscriber_bytes(&self) -> usize {
        if self.pubsub.hard_bytes == 0 { usize::MAX } else { self.pubsub.hard_bytes }
    }
}
