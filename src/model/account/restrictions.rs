//! The ACL rules of a user that a role and grants do not express.

use super::patterns::Patterns;

/// The channels that a user with grants may use. The grants limit channels in any case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Channels {
    None = 0,
    /// Only names and patterns that begin with a granted prefix.
    Granted = 1,
    /// Also other patterns, and keyspace notifications.
    All = 2,
}

/// The meaning of permissions without grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AllKeys {
    /// No key.
    None = 0,
    /// The pattern `%R~*`.
    Read = 1,
    /// The pattern `~*`.
    Write = 2,
}

/// Needs feature level 5.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Restrictions {
    /// Whether the user is disabled: no password, session or token works.
    pub(crate) is_off: bool,
    /// Rules such as `+@all -@dangerous +info`. The last one that matches a command decides.
    pub(crate) commands: String,
    pub(crate) reach: Reach,
}

/// The keys and channels of a user with ACL rules.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Takes rights away from the grants, which cover both keys and channels.
    Grants {
        all_keys: AllKeys,
        channels: Channels,
        /// Bit `n` limits grant `n` to the key that equals its prefix. Needs feature level 6.
        exact: u64,
    },
    /// Takes the place of the grants. Needs feature level 10.
    Patterns {
        patterns: Patterns,
        /// Whether the user has all channels, and all commands of its role on key prefixes. No rule then concerns HTTP.
        equals_role: bool,
    },
}

impl Channels {
    /// In the order of their codes in the log.
    pub(crate) const ALL: [Channels; 3] = [Channels::None, Channels::Granted, Channels::All];
}

impl AllKeys {
    /// In the order of their codes in the log.
    pub(crate) const ALL: [AllKeys; 3] = [AllKeys::None, AllKeys::Read, AllKeys::Write];
}
