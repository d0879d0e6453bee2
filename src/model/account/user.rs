//! Users.

use std::fmt;

use super::access::Permissions;
use crate::model::Timestamp;
use crate::model::limits::{MAX_NAME_BYTES, MAX_PASSWORD_HASH_BYTES};

const CONFIGURED: &str = "configured";
const DECLARED: &str = "declared";

/// The id of a user. A cluster never reuses it, not for a credential either.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UserId(pub u64);

impl fmt::Display for UserId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The name of a user: an e-mail address or a plain name, in lower case.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UserName(Box<str>);

/// Why a text is no name of a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a user name must have 1 to {MAX_NAME_BYTES} characters from a-z, 0-9 and . _ - + @, and begin with a letter or digit"
)]
pub struct NameError;

impl UserName {
    /// Checks a name. Case does not count: `Ada` is `ada`.
    pub fn new(text: &str) -> Result<UserName, NameError> {
        let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"._-+@".contains(&byte);
        let begins_well = text.bytes().next().is_some_and(|first| first.is_ascii_alphanumeric());
        if text.len() > MAX_NAME_BYTES || !begins_well || !text.bytes().all(is_part) {
            return Err(NameError);
        }
        Ok(UserName(text.to_ascii_lowercase().into()))
    }

    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for UserName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The hash of a password: a PHC string. This floor checks only its length. `Debug` hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct PasswordHash(Box<str>);

impl PasswordHash {
    /// `None` if it is longer than `MAX_PASSWORD_HASH_BYTES`.
    pub fn new(text: impl Into<Box<str>>) -> Option<PasswordHash> {
        let text = text.into();
        (text.len() <= MAX_PASSWORD_HASH_BYTES).then_some(PasswordHash(text))
    }

    /// The hash that removes a password. Needs feature level 5.
    pub(crate) fn removal() -> PasswordHash {
        PasswordHash(Box::default())
    }

    /// Stands for the password in the configuration of each node. No password matches it.
    pub(crate) fn configured() -> PasswordHash {
        PasswordHash(CONFIGURED.into())
    }

    pub(crate) fn is_configured(&self) -> bool {
        self.as_str() == CONFIGURED
    }

    /// Marks a user of a `user` directive, and stands for the passwords there. No password matches it.
    pub(crate) fn declared() -> PasswordHash {
        PasswordHash(DECLARED.into())
    }

    pub(crate) fn is_placeholder(&self) -> bool {
        [CONFIGURED, DECLARED].contains(&self.as_str())
    }

    /// A password that such a user has got later. It keeps the mark.
    pub(crate) fn marked(&self) -> PasswordHash {
        PasswordHash::new(format!("{DECLARED}:{}", self.0)).expect("a hash of Argon2 is short")
    }

    pub(crate) fn is_marked(&self) -> bool {
        self.0.starts_with(DECLARED)
    }

    /// Undoes [`PasswordHash::marked`].
    pub(crate) fn unmarked(&self) -> PasswordHash {
        let hash = self.0.strip_prefix(DECLARED).and_then(|rest| rest.strip_prefix(':'));
        PasswordHash(hash.unwrap_or(&self.0).into())
    }

    /// A hash of any length, which is never stored.
    pub(crate) fn in_memory(text: String) -> PasswordHash {
        PasswordHash(text.into())
    }

    /// The PHC string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PasswordHash")
    }
}

/// A user who can log in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User {
    /// The id.
    pub id: UserId,
    /// The name.
    pub name: UserName,
    /// The permissions.
    pub permissions: Permissions,
    /// The hash of the password. Without one the user can only use tokens.
    pub password: Option<PasswordHash>,
    /// Grows with each new password. Principals with a lower epoch are no longer known.
    pub epoch: u64,
    /// Cluster time at which they were added.
    pub(crate) created_at: Timestamp,
}

impl User {
    /// Whether a `user` directive has made this user.
    pub(crate) fn is_declared(&self) -> bool {
        self.password.as_ref().is_some_and(PasswordHash::is_marked)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_plain_and_without_case() {
        assert_eq!(UserName::new("Ada.L+x@Example.com").expect("a name").as_str(), "ada.l+x@example.com");
        let long = "a".repeat(MAX_NAME_BYTES + 1);
        for text in ["", " a", "a b", "-a", "@a", "a\n", "ä", "a<b", "a:b", &long] {
            assert_eq!(UserName::new(text), Err(NameError), "{text:?}");
        }
    }
}
