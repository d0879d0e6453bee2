//! Accounts as users see them, without secrets.

use crate::model::{
    ClockOffset, Credential, CredentialId, CredentialKind, Permissions, Timestamp, User, UserId, UserName,
};

/// A user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct UserView {
    /// The id.
    pub(crate) id: UserId,
    /// The name.
    pub(crate) name: UserName,
    /// The permissions.
    pub(crate) permissions: Permissions,
    /// Whether they can log in with a password.
    pub(crate) has_password: bool,
    /// The time at which they were added.
    pub(crate) created_at: Timestamp,
}

impl UserView {
    pub(super) fn new(user: &User, offset: ClockOffset) -> UserView {
        UserView {
            id: user.id,
            name: user.name.clone(),
            permissions: user.permissions.clone(),
            has_password: user.password.is_some(),
            created_at: offset.to_wall(user.created_at),
        }
    }
}

/// A session or a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CredentialView {
    /// The id.
    pub(crate) id: CredentialId,
    /// Its kind.
    pub(crate) kind: CredentialKind,
    /// The user's name for it, or the browser's own name.
    pub(crate) label: Box<str>,
    /// Upper limit of its permissions. The role is never above its user's.
    pub(crate) permissions: Permissions,
    /// The time at which it was made.
    pub(crate) created_at: Timestamp,
    /// The time of the last noted use: for a token, at most one a day.
    pub(crate) used_at: Timestamp,
    /// When it ends if it is not used any more; `None`: never.
    pub(crate) ends_at: Option<Timestamp>,
    /// Whether the caller uses it now.
    pub(crate) is_current: bool,
}

impl CredentialView {
    pub(super) fn new(
        held: &Credential,
        user: &User,
        current: Option<CredentialId>,
        offset: ClockOffset,
    ) -> CredentialView {
        let role = held.permissions.role().min(user.permissions.role());
        CredentialView {
            id: held.id,
            kind: held.kind,
            label: held.label.clone(),
            permissions: held.permissions.with_role(role),
            created_at: offset.to_wall(held.created_at),
            used_at: offset.to_wall(held.used_at),
            ends_at: held.ends_at().map(|at| offset.to_wall(at)),
            is_current: Some(held.id) == current,
        }
    }
}

/// A caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Me {
    /// The user; `None` where nobody needs to log in.
    pub(crate) user: Option<UserView>,
    /// The session or token of the caller, if any.
    pub(crate) credential: Option<CredentialView>,
}
