//! This node's rules for logins.

use std::time::Duration;

use crate::model::Role;

/// This node's rules for logins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccountsConfig {
    /// Everybody has to log in, also while there is no user.
    pub required: bool,
    /// Whether anybody may make an account.
    pub(crate) open_registration: bool,
    /// Role of such accounts.
    pub(crate) registered_role: Role,
    /// A session ends this long after login.
    pub session: Duration,
    /// It ends earlier when unused for this long.
    pub idle: Duration,
    /// A remembered session ends this long after login.
    pub(crate) remember: Duration,
    /// The node refuses stale reads when it has not heard from a leader for this long: sessions may have ended.
    pub(crate) max_stale: Duration,
}

impl Default for AccountsConfig {
    fn default() -> AccountsConfig {
        AccountsConfig {
            required: false,
            open_registration: false,
            registered_role: Role::Reader,
            session: Duration::from_secs(12 * 3_600),
            idle: Duration::from_secs(2 * 3_600),
            remember: Duration::from_secs(30 * 86_400),
            max_stale: Duration::from_secs(5),
        }
    }
}
