//! [`ConfiguredUsers`]: the logins that the configuration of `redis-server` defines.
//!
//! The accounts hold a placeholder for each such password, and each node puts its own configuration in that place.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use parking_lot::{RwLock, RwLockReadGuard};

use crate::model::{PasswordHash, Permissions, User, UserName};
use crate::platform::auth::{Hidden, Password};

/// The users of the `user` directives or of the `aclfile`.
pub(crate) type DeclaredUsers = BTreeMap<UserName, DeclaredUser>;

/// The permissions that one set of ACL rules can have.
#[derive(Clone)]
pub(in crate::service) struct Forms {
    /// Follows the rules as Redis does.
    pub(in crate::service) exact: Permissions,
    /// Has only a role and grants, and may allow less. Older data has such users, and they must not gain a right. The error
    /// names a rule that grants cannot express.
    pub(in crate::service) granted: Result<Permissions, String>,
}

#[derive(Clone)]
pub(crate) struct DeclaredUser {
    pub(in crate::service) forms: Forms,
    /// The SHA-256 of each password.
    pub(in crate::service) digests: Hidden<Vec<String>>,
    pub(in crate::service) is_nopass: bool,
    /// The name and the rules as the line has them, for ACL SAVE.
    pub(crate) words: Hidden<Vec<String>>,
}

pub(in crate::service) struct ConfiguredUsers {
    pub(in crate::service) default_name: UserName,
    state: RwLock<State>,
    /// Every command reads these two, so they need no lock.
    needs_login: AtomicBool,
    is_default_pending: AtomicBool,
}

#[derive(Clone, Default)]
pub(in crate::service) struct State {
    pub(in crate::service) requirepass: Option<PasswordHash>,
    pub(in crate::service) declared: DeclaredUsers,
    /// Whether the accounts have the declared permissions. Until then, nobody acts as a declared user.
    pub(in crate::service) is_stored: bool,
}

impl DeclaredUser {
    /// Whether a client needs no password to be this user.
    pub(crate) fn is_open(&self) -> bool {
        self.is_nopass && !self.forms.exact.is_off()
    }
}

impl ConfiguredUsers {
    pub(in crate::service) fn new() -> ConfiguredUsers {
        ConfiguredUsers {
            default_name: UserName::new("default").expect("the name is valid"),
            state: RwLock::default(),
            needs_login: AtomicBool::new(false),
            is_default_pending: AtomicBool::new(false),
        }
    }

    pub(in crate::service) fn read(&self) -> RwLockReadGuard<'_, State> {
        self.state.read()
    }

    pub(in crate::service) fn update(&self, change: impl FnOnce(&mut State)) {
        let mut state = self.state.write();
        change(&mut state);
        let default = state.declared.get(&self.default_name);
        self.needs_login
            .store(state.requirepass.is_some() || default.is_some_and(|user| !user.is_open()), SeqCst);
        self.is_default_pending.store(default.is_some() && !state.is_stored, SeqCst);
    }

    /// Whether the user `default` has a password, or is off.
    pub(in crate::service) fn needs_login(&self) -> bool {
        self.needs_login.load(SeqCst)
    }

    /// Whether the user `default` has rules that are not stored yet.
    pub(super) fn is_default_pending(&self) -> bool {
        self.is_default_pending.load(SeqCst)
    }

    pub(in crate::service) fn is_default_declared(&self) -> bool {
        self.read().declared.contains_key(&self.default_name)
    }

    /// The stored password of the user `default`.
    pub(in crate::service) fn default_placeholder(&self) -> PasswordHash {
        if self.is_default_declared() { PasswordHash::declared() } else { PasswordHash::configured() }
    }

    /// The hash that a login as `user` has to match. `nopass` has none.
    pub(in crate::service) fn password_of(&self, user: &User) -> Option<PasswordHash> {
        let stored = user.password.as_ref()?;
        let state = self.read();
        let Some(declared) = state.declared.get(&user.name) else {
            return if stored.is_configured() { state.requirepass.clone() } else { Some(stored.clone()) };
        };
        if !state.is_stored || !stored.is_marked() {
            None
        } else if !stored.is_placeholder() {
            Some(stored.unmarked())
        } else if declared.digests.0.is_empty() {
            state.requirepass.clone().filter(|_| user.name == self.default_name)
        } else {
            Some(Password::any_of(&declared.digests.0))
        }
    }

    /// Whether any password is right for this name. The user `default` is open without a login, or not at all.
    pub(in crate::service) fn is_nopass(&self, name: &UserName) -> bool {
        let state = self.read();
        state.is_stored
            && *name != self.default_name
            && state.declared.get(name).is_some_and(|user| user.is_nopass)
    }
}
