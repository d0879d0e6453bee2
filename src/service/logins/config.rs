//! This node's rules for logins.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::model::Role;

/// Allowed lifetimes: a minute to ten years.
const LIFETIMES: RangeInclusive<Duration> = Duration::from_secs(60)..=Duration::from_secs(315_360_000);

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

impl AccountsConfig {
    /// Checks the settings.
    pub(crate) fn validate(&self) -> Result<(), String> {
        let lifetimes = [("session_s", self.session), ("idle_s", self.idle), ("remember_s", self.remember)];
        match lifetimes.iter().find(|(_, lifetime)| !LIFETIMES.contains(lifetime)) {
            Some((name, _)) => {
                let (least, most) = (LIFETIMES.start().as_secs(), LIFETIMES.end().as_secs());
                Err(format!("auth.{name} must be from {least} to {most}"))
            }
            None if self.registered_role == Role::Admin => {
                Err("auth.registered_role must be reader or editor: only an admin creates admins".to_owned())
            }
            None => Ok(()),
        }
    }
}
