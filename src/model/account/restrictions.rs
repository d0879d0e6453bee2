//! The ACL rules of a user that a role and grants do not express.

/// The channels that a user may use. Grants limit channels in any case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

/// Takes rights away from a role and its grants. Needs feature level 5.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Restrictions {
    /// Whether the user is disabled: no password, session or token works.
    pub(crate) is_off: bool,
    pub(crate) all_keys: AllKeys,
    pub(crate) channels: Channels,
    /// Rules such as `+@all -@dangerous +info`. The last one that matches a command decides.
    pub(crate) commands: String,
    /// Bit `n` limits grant `n` to the key that equals its prefix. Needs feature level 6.
    pub(crate) exact: u64,
}

impl Channels {
    /// In the order of their codes in the log.
    pub(crate) const ALL: [Channels; 3] = [Channels::None, Channels::Granted, Channels::All];
}

impl AllKeys {
    /// In the order of their codes in the log.
    pub(crate) const ALL: [AllKeys; 3] = [AllKeys::None, AllKeys::Read, AllKeys::Write];
}
