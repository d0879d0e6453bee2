//! Sessions and tokens of users.

use std::fmt;

use super::access::Permissions;
use super::user::UserId;
use crate::model::{Timestamp, Ttl};

/// The id of a session or token. A cluster never reuses it, not for a user either.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CredentialId(pub u64);

impl fmt::Display for CredentialId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// SHA-256 of a secret. `Debug` hides it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct SecretHash(pub [u8; 32]);

impl fmt::Debug for SecretHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretHash")
    }
}

/// The kind of a credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CredentialKind {
    /// A browser, until it is closed.
    Session,
    /// A browser that stays logged in when it closes. It gets a new secret now and then.
    Remembered,
    /// A program.
    Token,
}

impl CredentialKind {
    /// Every kind, in the order of their codes in the log.
    pub const ALL: [CredentialKind; 3] =
        [CredentialKind::Session, CredentialKind::Remembered, CredentialKind::Token];

    /// Whether it belongs to a browser.
    pub(crate) fn is_session(self) -> bool {
        self != CredentialKind::Token
    }
}

/// A session or an API token of a user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Credential {
    /// The id. The client sends it before the secret, so that the node finds the credential by it.
    pub id: CredentialId,
    /// Its user.
    pub user: UserId,
    /// Its kind.
    pub kind: CredentialKind,
    /// The hash of its secret.
    pub secret: SecretHash,
    /// The hash of a new secret that was sent and not used yet. Its first use makes it the secret. If the answer with it
    /// is lost, the old secret simply stays.
    pub next: Option<SecretHash>,
    /// The hash of the secret before, if any. It still counts for a moment, because requests cross. Later it shows that
    /// somebody has a copy.
    pub previous: Option<SecretHash>,
    /// The user's name for it, or the browser's own name.
    pub label: Box<str>,
    /// Its permissions, limited by those of its user.
    pub permissions: Permissions,
    /// Cluster time at which it was made.
    pub(crate) created_at: Timestamp,
    /// Cluster time of the last noted use. Not every use is noted.
    pub(crate) used_at: Timestamp,
    /// When it ends.
    pub expires_at: Option<Timestamp>,
    /// It ends earlier when unused for this long.
    pub idle: Option<Ttl>,
}

impl Credential {
    /// When it ends if it is not used any more.
    pub fn ends_at(&self) -> Option<Timestamp> {
        let unused = self.idle.map(|idle| self.used_at.after(idle));
        [self.expires_at, unused].into_iter().flatten().min()
    }

    /// Whether it has ended at `now`.
    pub fn has_ended(&self, now: Timestamp) -> bool {
        self.ends_at().is_some_and(|end| end <= now)
    }
}
