//! Changes of accounts.

use super::access::Permissions;
use super::credential::{CredentialId, CredentialKind, SecretHash};
use super::user::{PasswordHash, UserId, UserName};
use crate::model::Ttl;

/// One change of accounts. The node and admins may ask for all; a variant names who else may.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccountChange {
    /// Adds a user. The first one is an admin, whatever `permissions` say. Anybody may add a user who is no admin: the
    /// proposing node decides whether that is allowed.
    AddUser {
        /// The name, unused so far.
        name: UserName,
        /// The hash of the password, if there is one.
        password: Option<PasswordHash>,
        /// The permissions.
        permissions: Permissions,
    },
    /// Gives a user other permissions. The last admin stays one.
    Permit {
        /// The user.
        user: UserId,
        /// The new permissions.
        permissions: Permissions,
    },
    /// Gives a user another password and ends their sessions. The user may do so too.
    SetPassword {
        /// The user.
        user: UserId,
        /// The new password's hash.
        password: PasswordHash,
        /// Only if the password has this epoch.
        epoch: Option<u64>,
        /// The session that goes on.
        keep: Option<CredentialId>,
    },
    /// Removes a user with all sessions and tokens. The last admin stays.
    RemoveUser(UserId),
    /// Makes a session or a token. The user may do so too.
    Issue(Box<NewCredential>),
    /// Notes a use of a credential; if `to` differs from `from`, also offers a new secret. The first use of that one
    /// replaces the old one. The holder may do so too.
    Renew {
        /// The credential.
        credential: CredentialId,
        /// The secret that was used.
        from: SecretHash,
        /// The new secret, or the same.
        to: SecretHash,
    },
    /// Ends a session or a token. Its user and its holder may do so too.
    Revoke(CredentialId),
    /// Ends all sessions of a user but `keep`. The user may do so too.
    RevokeSessions {
        /// The user.
        user: UserId,
        /// The session that goes on.
        keep: Option<CredentialId>,
    },
}

/// A session or a token to be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewCredential {
    /// Its user.
    pub user: UserId,
    /// Its kind.
    pub kind: CredentialKind,
    /// The hash of its secret.
    pub secret: SecretHash,
    /// Its label: at most `MAX_LABEL_BYTES`.
    pub label: Box<str>,
    /// Upper limit of its permissions.
    pub permissions: Permissions,
    /// Its lifetime; for ever if absent.
    pub lifetime: Option<Ttl>,
    /// Its lifetime without use.
    pub idle: Option<Ttl>,
}

/// The outcome of an account change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accounted {
    /// Done; `id` is that of the user or the credential.
    Done {
        /// The id.
        id: u64,
    },
    /// Nothing done: there is no such user or credential.
    NoSuch,
    /// Nothing done: the name is taken.
    NameTaken,
    /// Nothing done: the password or the secret has changed.
    Changed,
    /// Nothing done: the cluster would be left without an admin who can log in.
    LastAdmin,
    /// Nothing done: there are as many users, or tokens of the user, as there can be.
    TooMany,
}
