//! The principal of a request.

use super::credential::CredentialId;
use super::user::UserId;

/// On whose behalf a transaction or a read runs.
///
/// It travels with them to the store. The store looks it up in the accounts of its state, so every node refuses a
/// principal that a majority has revoked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Principal {
    /// A client without a login: may do everything while there is no user, and nothing afterwards.
    #[default]
    Anonymous,
    /// The node itself, or an administrator on its own machine.
    Node,
    /// The holder of this credential.
    Credential(CredentialId),
    /// A user, by name and password.
    Password {
        /// The user.
        user: UserId,
        /// The password's epoch: `User::epoch`.
        epoch: u64,
    },
}

impl Principal {
    /// No login, where a login is required. No user has this id, so it may never do anything.
    pub(crate) const STRANGER: Principal = Principal::Password { user: UserId(0), epoch: 0 };

    /// The name of [`Principal::Node`] in the audit trail, and as the author of a removal.
    pub(crate) const NODE_NAME: &str = "the node's own machine";
}

/// Why a request is denied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The login is missing or has ended.
    Unauthenticated,
    /// The permissions forbid it.
    Forbidden,
    /// This shard does not serve the key now. The service sends the request to the right one.
    Misrouted,
}
