//! Roles and grants.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;

use super::patterns::{KeyPattern, Modes, Patterns};
use super::restrictions::{AllKeys, Channels, Reach, Restrictions};
use crate::model::limits::{MAX_GRANTS, MAX_PREFIX_BYTES};
use crate::model::message::{Notifications, Scope};

/// The role of a user or a token. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Reads keys, and looks at the figures of nodes and cluster.
    Reader,
    /// Writes keys as well.
    Editor,
    /// Does everything: users, members, settings, backups.
    Admin,
}

/// No role has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown role {0:?}: expected reader, editor or admin")]
pub struct UnknownRole(pub String);

impl Role {
    /// Every role, in the order of their codes in the log.
    pub const ALL: [Role; 3] = [Role::Reader, Role::Editor, Role::Admin];

    /// The name in API, configuration and command line.
    pub fn name(self) -> &'static str {
        match self {
            Role::Reader => "reader",
            Role::Editor => "editor",
            Role::Admin => "admin",
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Role {
    type Err = UnknownRole;

    fn from_str(name: &str) -> Result<Role, UnknownRole> {
        Role::ALL.into_iter().find(|role| role.name() == name).ok_or_else(|| UnknownRole(name.to_owned()))
    }
}

/// A kind of access to a key. Write access includes read access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// See it.
    Read,
    /// Change it.
    Write,
}

impl From<Access> for Modes {
    fn from(access: Access) -> Modes {
        Modes { read: true, write: access == Access::Write }
    }
}

/// Access to the keys that begin with a prefix. `Debug` prints the length only: keys never reach logs.
#[derive(Clone, PartialEq, Eq)]
pub struct Grant {
    /// The prefix of the keys. At most `MAX_PREFIX_BYTES` long.
    pub prefix: Bytes,
    /// The access to these keys.
    pub access: Access,
}

impl fmt::Debug for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Grant({:?}, {} bytes)", self.access, self.prefix.len())
    }
}

/// A role on all keys or on some.
#[derive(Clone, PartialEq, Eq)]
pub struct Permissions {
    role: Role,
    grants: Vec<Grant>,
    restrictions: Option<Arc<Restrictions>>,
}

/// Invalid permissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PermissionError {
    /// More than [`MAX_GRANTS`].
    #[error("at most {MAX_GRANTS} key prefixes can be granted")]
    TooMany,
    /// More than [`MAX_PREFIX_BYTES`].
    #[error("a granted key prefix must have at most {MAX_PREFIX_BYTES} bytes")]
    TooLong,
    /// An admin has all keys.
    #[error("an admin has access to all keys: key prefixes are for readers and editors")]
    OfAdmin,
}

/// Shows restrictions only if there are any, because golden files hold this text.
impl fmt::Debug for Permissions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Permissions");
        fields.field("role", &self.role).field("grants", &self.grants);
        if let Some(restrictions) = &self.restrictions {
            fields.field("restrictions", restrictions);
        }
        fields.finish()
    }
}

impl Permissions {
    /// Everything.
    pub const ALL: Permissions = Permissions { role: Role::Admin, grants: Vec::new(), restrictions: None };

    /// `role` on the keys of `grants`; on all keys if there are none.
    pub fn new(role: Role, grants: Vec<Grant>) -> Result<Permissions, PermissionError> {
        if grants.len() > MAX_GRANTS {
            return Err(PermissionError::TooMany);
        }
        if grants.iter().any(|grant| grant.prefix.len() > MAX_PREFIX_BYTES) {
            return Err(PermissionError::TooLong);
        }
        if role == Role::Admin && !grants.is_empty() {
            return Err(PermissionError::OfAdmin);
        }
        Ok(Permissions { role, grants, restrictions: None })
    }

    /// Another role on the same keys, without ACL rules. An admin has all keys.
    pub(crate) fn with_role(&self, role: Role) -> Permissions {
        if role == Role::Admin {
            return Permissions::ALL;
        }
        Permissions { role, grants: self.grants.clone(), restrictions: None }
    }

    /// Patterns replace the grants. The new ones only describe them.
    pub(crate) fn restricted(mut self, restrictions: Restrictions) -> Permissions {
        if let Reach::Patterns { patterns, .. } = &restrictions.reach {
            self.grants = described(patterns.keys(), self.role);
        }
        Permissions { restrictions: Some(Arc::new(restrictions)), ..self }
    }

    pub(crate) fn restrictions(&self) -> Option<&Restrictions> {
        self.restrictions.as_deref()
    }

    /// Whether the user has rules that only Redis commands obey. Other protocols must reject it.
    pub(crate) fn has_acl_rules(&self) -> bool {
        self.reach().is_some_and(|reach| !matches!(reach, Reach::Patterns { equals_role: true, .. }))
    }

    pub(crate) fn patterns(&self) -> Option<&Patterns> {
        match self.reach()? {
            Reach::Patterns { patterns, .. } => Some(patterns),
            Reach::Grants { .. } => None,
        }
    }

    fn reach(&self) -> Option<&Reach> {
        self.restrictions().map(|restrictions| &restrictions.reach)
    }

    /// Whether the user is disabled.
    pub(crate) fn is_off(&self) -> bool {
        self.restrictions().is_some_and(|restrictions| restrictions.is_off)
    }

    /// The role.
    pub fn role(&self) -> Role {
        self.role
    }

    /// The granted keys; empty for all.
    pub fn grants(&self) -> &[Grant] {
        &self.grants
    }

    /// Whether these allow `access` to a key.
    pub(crate) fn allow(&self, access: Access, key: &[u8]) -> bool {
        self.allow_modes(access.into(), key)
    }

    /// Whether these allow some uses of a key. Only a pattern can allow writes without reads.
    pub(crate) fn allow_modes(&self, needed: Modes, key: &[u8]) -> bool {
        if let Some(patterns) = self.patterns() {
            return patterns.allow_key(needed, key);
        }
        let access = if needed.write { Access::Write } else { Access::Read };
        let covers = |(at, grant): (usize, &Grant)| {
            grant.access >= access
                && key.starts_with(&grant.prefix)
                && (key.len() == grant.prefix.len() || !self.is_exact(at))
        };
        self.allow_in_general(access)
            && (self.grants.is_empty() || self.grants.iter().enumerate().any(covers))
    }

    /// Whether the grant at this position is for one key.
    pub(crate) fn is_exact(&self, grant: usize) -> bool {
        matches!(self.reach(), Some(Reach::Grants { exact, .. }) if exact & (1 << grant) != 0)
    }

    /// Whether these allow reads of some key with a prefix.
    pub(crate) fn read_some(&self, prefix: &[u8]) -> bool {
        if let Some(patterns) = self.patterns() {
            return patterns.read_some(prefix);
        }
        let longer = self.grants.iter().map(|grant| &grant.prefix[..]).filter(|own| own.starts_with(prefix));
        [prefix].into_iter().chain(longer).any(|key| self.allow(Access::Read, key))
    }

    /// Whether one grant or pattern allows `access` to every key with a prefix.
    pub(crate) fn allow_prefix(&self, access: Access, prefix: &[u8]) -> bool {
        if let Some(patterns) = self.patterns() {
            return patterns.allow_prefix(access.into(), prefix);
        }
        let covers = |(at, grant): (usize, &Grant)| {
            grant.access >= access && prefix.starts_with(&grant.prefix) && !self.is_exact(at)
        };
        self.allow_in_general(access)
            && (self.grants.is_empty() || self.grants.iter().enumerate().any(covers))
    }

    /// Whether these allow `access` to every key.
    pub(crate) fn allow_all(&self, access: Access) -> bool {
        match self.patterns() {
            Some(patterns) => patterns.allow_all_keys(access.into()),
            None => self.allow_in_general(access) && self.grants.is_empty(),
        }
    }

    /// Whether these allow to publish on a channel, or for [`Access::Read`] to see it and its messages. Grants cover a
    /// channel as they cover the key of that name.
    pub(crate) fn allow_channel(&self, access: Access, channel: &[u8]) -> bool {
        match self.reach() {
            Some(Reach::Patterns { patterns, .. }) => patterns.allow_channel(channel),
            Some(Reach::Grants { channels: Channels::None, .. }) if access == Access::Write => false,
            _ => self.allow(access, channel),
        }
    }

    /// Whether these allow a subscription. Each of its messages is checked too.
    pub(crate) fn allow_subscription(&self, scope: Scope, name: &[u8]) -> bool {
        match self.reach() {
            Some(Reach::Patterns { patterns, .. }) if scope == Scope::Pattern => {
                patterns.allow_channel_pattern(name)
            }
            Some(Reach::Grants { channels: Channels::None, .. }) => false,
            None | Some(Reach::Grants { channels: Channels::All, .. })
                if scope == Scope::Pattern || Notifications::is_channel(name) =>
            {
                true
            }
            _ => self.allow_channel(Access::Read, name),
        }
    }

    fn allow_in_general(&self, access: Access) -> bool {
        let has_no_keys = self.grants.is_empty()
            && matches!(self.reach(), Some(Reach::Grants { all_keys: AllKeys::None, .. }));
        (access == Access::Read || self.role >= Role::Editor) && !has_no_keys
    }
}

/// The grants that the lists of users show for patterns. A glob appears as its text.
fn described(keys: &[KeyPattern], role: Role) -> Vec<Grant> {
    let grant = |key: &KeyPattern| Grant {
        prefix: key.pattern.unescaped().clone(),
        access: if key.modes.write { Access::Write } else { Access::Read },
    };
    match keys {
        [only] if only.pattern.is_all() && (only.modes == Modes::BOTH || role == Role::Reader) => Vec::new(),
        keys => keys.iter().map(grant).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grant(prefix: &'static str, access: Access) -> Grant {
        Grant { prefix: prefix.into(), access }
    }

    /// Goal: access to a key needs both the role and a grant.
    #[test]
    fn a_key_needs_both_the_role_and_a_grant() {
        let of = |role, grants| Permissions::new(role, grants).expect("valid");
        let free = of(Role::Editor, vec![]);
        assert!(free.allow(Access::Write, b"a") && free.allow_all(Access::Write));
        let reader = of(Role::Reader, vec![grant("app:", Access::Write)]);
        assert!(reader.allow(Access::Read, b"app:1") && !reader.allow(Access::Write, b"app:1"));
        let editor = of(Role::Editor, vec![grant("app:", Access::Write), grant("shared:", Access::Read)]);
        assert!(editor.allow(Access::Write, b"app:1") && editor.allow(Access::Read, b"app:1"));
        assert!(editor.allow(Access::Read, b"shared:1") && !editor.allow(Access::Write, b"shared:1"));
        assert!(!editor.allow(Access::Read, b"app") && !editor.allow(Access::Read, b"other"));
        assert!(!editor.allow_all(Access::Read));
    }

    /// Goal: another role opens no key by itself.
    #[test]
    fn a_change_of_role_keeps_the_keys() {
        let limited = Permissions::new(Role::Editor, vec![grant("app:", Access::Write)]).expect("valid");
        let reader = limited.with_role(Role::Reader);
        assert!(reader.allow(Access::Read, b"app:1") && !reader.allow(Access::Read, b"other"));
        assert!(!reader.allow(Access::Write, b"app:1"));
        assert_eq!(limited.with_role(Role::Admin), Permissions::ALL);
    }

    #[test]
    fn permissions_are_bounded() {
        let many = vec![grant("a", Access::Read); MAX_GRANTS + 1];
        assert_eq!(Permissions::new(Role::Reader, many), Err(PermissionError::TooMany));
        let long = Grant { prefix: vec![0; MAX_PREFIX_BYTES + 1].into(), access: Access::Read };
        assert_eq!(Permissions::new(Role::Reader, vec![long]), Err(PermissionError::TooLong));
        let limited = vec![grant("a", Access::Read)];
        assert_eq!(Permissions::new(Role::Admin, limited), Err(PermissionError::OfAdmin));
    }
}
