//! The settings of the service.

use std::time::Duration;

use tokio::time::Instant;

use super::logins::AccountsConfig;
use super::watchers::WatchConfig;

/// How requests are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// A request that has no answer after this fails: a write with an unknown outcome, if it was proposed.
    pub request_timeout: Duration,
    /// A Redis command fails after this time if the node has lost its leader or quorum.
    pub quorum_timeout: Duration,
    /// How long a node that leaves its cluster still serves, so that clients notice.
    pub drain: Duration,
    /// Rules for logins and sessions.
    pub accounts: AccountsConfig,
    /// The limits of watches.
    pub watch: WatchConfig,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            request_timeout: Duration::from_secs(5),
            quorum_timeout: Duration::from_millis(2_500),
            drain: Duration::from_millis(500),
            accounts: AccountsConfig::default(),
            watch: WatchConfig::default(),
        }
    }
}

impl Config {
    /// The deadline of a step that starts now.
    pub(super) fn deadline(&self) -> Instant {
        Instant::now() + self.request_timeout
    }
}
