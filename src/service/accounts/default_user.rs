//! The user `default` of a node that runs as `redis-server`.
//!
//! The accounts hold only a [placeholder](PasswordHash::configured) for its password. Each node puts its `requirepass` in
//! that place. Without one, clients are that user from the start. For any other node the user has no password that works.

use std::sync::atomic::Ordering::Relaxed;

use super::login::Accounts;
use crate::auth::{Hidden, Password};
use crate::model::{AccountChange, PasswordHash, Permissions, Principal, User};
use crate::service::access::DefaultUser;
use crate::service::error::Error;

impl Accounts {
    /// Call this before the first request, and then [`Accounts::prepare_default_user`].
    pub(crate) fn configure_default_user(&self, password: Option<Hidden<String>>) {
        if password.is_some() {
            self.logins.awaits_default_user.store(true, Relaxed);
        }
        let password = password.map(|text| Password::unchecked(text).hash_in_memory());
        _ = self.access.default_user.set(DefaultUser::new(password));
    }

    /// Makes a configured password work.
    pub(crate) async fn prepare_default_user(&self) -> Result<(), Error> {
        if self.configured_password().is_some() { self.store_default_user().await } else { Ok(()) }
    }

    /// Lets logins through, also if the preparation has failed.
    pub(crate) fn end_default_user_wait(&self) {
        self.logins.awaits_default_user.store(false, Relaxed);
    }

    /// The hash that a login as `user` has to match.
    pub(super) fn password_of(&self, user: &User) -> Option<PasswordHash> {
        let stored = user.password.as_ref()?;
        if stored.is_configured() { self.configured_password().cloned() } else { Some(stored.clone()) }
    }

    /// Stores the user with the placeholder. Its browser sessions end, because the password may have changed.
    pub(super) async fn store_default_user(&self) -> Result<(), Error> {
        let Some(DefaultUser { name, .. }) = self.access.default_user.get() else { return Ok(()) };
        let change = self.look_at_accounts(|accounts, _| {
            let password = PasswordHash::configured();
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

    fn configured_password(&self) -> Option<&PasswordHash> {
        self.access.default_user.get()?.password.as_ref()
    }
}
