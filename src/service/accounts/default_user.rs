//! The user `default` of a node that runs as `redis-server`.
//!
//! The accounts hold only a [placeholder](PasswordHash::configured) for its password. Each node puts its `requirepass` in
//! that place. Without one, clients are that user from the start. For any other node the user has no password that works.

use std::sync::atomic::Ordering::Relaxed;

use super::login::Accounts;
use super::withdrawn::without_mark;
use crate::model::{AccountChange, PasswordHash, Permissions, Principal, User};
use crate::platform::auth::{Hidden, Password};
use crate::service::access::{ConfiguredUsers, DeclaredUsers};
use crate::service::context::Requester;
use crate::service::error::Error;

impl Accounts {
    /// Call this before the first request, and then [`Accounts::prepare_configured_users`].
    pub(crate) fn configure_users(&self, requirepass: Option<Hidden<String>>, declared: DeclaredUsers) {
        if requirepass.is_some() || !declared.is_empty() {
            self.logins.awaits_default_user.store(true, Relaxed);
        }
        self.access.configured.get_or_init(ConfiguredUsers::new).update(|state| {
            state.requirepass = requirepass.map(|text| Password::unchecked(text).hash_in_memory());
            state.declared = declared;
        });
    }

    /// Makes the configured users and passwords work. `newer` replaces the users of the start.
    pub(crate) async fn prepare_configured_users(&self, newer: Option<DeclaredUsers>) -> Result<(), Error> {
        let Some(configured) = self.access.configured.get() else { return Ok(()) };
        let declared = newer.unwrap_or_else(|| configured.read().declared.clone());
        self.store_declared_users(declared).await?;
        let has_password = configured.read().requirepass.is_some();
        if has_password { self.store_default_user().await } else { Ok(()) }
    }

    /// CONFIG SET requirepass. Returns the caller's next login if the change has ended the present one.
    pub(crate) async fn set_requirepass(
        &self,
        caller: &Requester,
        text: &str,
    ) -> Result<Option<Principal>, Error> {
        let Some(configured) = self.access.configured.get() else { return Ok(None) };
        if text.is_empty() && !self.door().must_log_in {
            return Ok(None);
        }
        // A password in this node's memory would leave the other members as they are.
        if self.node.peer_addresses().len() > 1 || self.node.is_sharded() {
            if text.is_empty() {
                return Err(Error::Conflict("a running cluster cannot remove its password".into()));
            }
            return self.set_user(caller, "default", &[b"resetpass", format!(">{text}").as_bytes()]).await;
        }
        let is_default = self.access.name_of(&caller.principal).is_none_or(|name| name == "default");
        let password = (!text.is_empty()).then(|| Password::unchecked(text.into()).hash_in_memory());
        let change = async {
            let before = configured.read().clone();
            // First, because the placeholder must not be stored without its password.
            configured.update(|state| {
                state.requirepass = password;
                if let Some(default) = state.declared.get_mut(&configured.default_name) {
                    default.digests.0.clear();
                    default.is_nopass = true;
                }
            });
            let stored = self.store_default_user().await;
            if stored.as_ref().is_err_and(|error| *error != Error::UnknownOutcome) {
                configured.update(|state| *state = before);
            }
            stored
        };
        self.audit.as_admin(caller, "user-password", "default", change).await?;
        let user =
            self.node.known_accounts(|accounts, _| accounts.find_user(&configured.default_name).cloned());
        Ok(user.filter(|_| is_default).map(|user| Principal::Password { user: user.id, epoch: user.epoch }))
    }

    /// Lets logins through, also if the preparation has failed.
    pub(crate) fn end_default_user_wait(&self) {
        self.logins.awaits_default_user.store(false, Relaxed);
    }

    /// The hash that a login as `user` has to match.
    pub(super) fn password_of(&self, user: &User) -> Option<PasswordHash> {
        let hash = match self.access.configured.get() {
            Some(configured) => configured.password_of(user),
            None => user.password.clone().filter(|stored| !stored.is_placeholder()),
        };
        hash.map(without_mark)
    }

    /// Stores the user with the placeholder. Its browser sessions end, because the password may have changed.
    pub(super) async fn store_default_user(&self) -> Result<(), Error> {
        let Some(configured) = self.access.configured.get() else { return Ok(()) };
        let name = &configured.default_name;
        let password = configured.default_placeholder();
        let change = self.look_at_accounts(|accounts, _| {
            Ok(match accounts.find_user(name) {
                None => Some(AccountChange::AddUser {
                    name: name.clone(),
                    password: Some(password),
                    permissions: Permissions::ALL,
                }),
                Some(user) if user.password.as_ref() != Some(&password) => Some(AccountChange::SetPassword {
                    user: user.id,
                    password,
                    epoch: Some(user.epoch),
                    keep: None,
                }),
                Some(user) => accounts
                    .credentials_of(user.id)
                    .any(|held| held.kind.is_session())
                    .then_some(AccountChange::RevokeSessions { user: user.id, keep: None }),
            })
        });
        let Some(change) = change.await? else { return Ok(()) };
        self.account(&Principal::Node.into(), change).await?;
        // Waits until this node has the change.
        self.look_at_accounts(|_, _| Ok(())).await
    }
}
