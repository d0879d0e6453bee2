//! The password of the admin that the configuration names, after the cluster has begun.

use std::sync::Arc;

use super::login::{Accounts, new_password, user_name};
use crate::model::{AccountChange, PasswordHash, Principal, Role, User};
use crate::platform::auth::{Hidden, Password};
use crate::service::error::Error;

/// How a password compares with that of the admin.
pub(crate) enum AdminPassword {
    Same,
    Other(Arc<User>),
    NoAdmin,
}

impl Accounts {
    pub(crate) async fn hash_password(&self, text: &Hidden<String>) -> Result<PasswordHash, Error> {
        self.logins.passwords.hash(new_password(text.clone())?).await
    }

    /// It is no login, so it is not throttled.
    pub(crate) async fn is_password(
        &self,
        text: &Hidden<String>,
        hash: Option<PasswordHash>,
    ) -> Result<bool, Error> {
        let password = Password::unchecked(text.clone());
        self.logins.passwords.work(move || password.is(hash.as_ref())).await
    }

    pub(crate) async fn compare_admin_password(
        &self,
        name: &str,
        text: &Hidden<String>,
    ) -> Result<AdminPassword, Error> {
        let name = user_name(name)?;
        let user = self.look_at_accounts(|accounts, _| Ok(accounts.find_user(&name).cloned())).await?;
        Ok(match user.filter(|user| user.permissions.role() == Role::Admin) {
            None => AdminPassword::NoAdmin,
            Some(admin) if self.is_password(text, self.password_of(&admin)).await? => AdminPassword::Same,
            Some(admin) => AdminPassword::Other(admin),
        })
    }

    /// Fails with a conflict if the password has changed since `admin` was read. So several members end its sessions once.
    pub(crate) async fn set_admin_password(&self, admin: &User, password: PasswordHash) -> Result<(), Error> {
        let caller = Principal::Node.into();
        let change =
            AccountChange::SetPassword { user: admin.id, password, epoch: Some(admin.epoch), keep: None };
        self.account(&caller, change).await?;
        self.audit.note(&caller, "user-password", admin.name.as_str());
        Ok(())
    }
}
