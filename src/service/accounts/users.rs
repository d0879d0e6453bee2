//! Users, for admins.

use super::login::{Accounts, new_password, user_name};
use super::views::UserView;
use crate::model::{AccountChange, Grant, Permissions, Principal, Role, UserName};
use crate::platform::auth::Hidden;
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::error::Error;

/// Most users in a page.
const MOST: usize = 1_000;

/// A user to be added.
#[derive(Debug)]
pub(crate) struct NewUser {
    /// The name.
    pub(crate) name: String,
    /// The password; without one only tokens work.
    pub(crate) password: Option<Hidden<String>>,
    /// The permissions.
    pub(crate) permissions: Permissions,
}

/// Changes of a user. `None` changes nothing.
#[derive(Debug, Default)]
pub(crate) struct UserChange {
    /// A new role.
    pub(crate) role: Option<Role>,
    /// The keys that the user is limited to, in place of the old ones.
    pub(crate) grants: Option<Vec<Grant>>,
    /// A new password. All sessions of the user end, except the one of the caller.
    pub(crate) password: Option<Hidden<String>>,
}

impl Accounts {
    /// Users in the order of their names, behind `after`.
    pub(crate) async fn users(
        &self,
        principal: &Principal,
        after: Option<&UserName>,
        most: usize,
    ) -> Result<Vec<UserView>, Error> {
        let users = self.look_at_accounts(|accounts, now| {
            accounts.rights(principal, now).as_role(Role::Admin)?;
            Ok(accounts
                .users_after(after)
                .take(most.min(MOST))
                .map(|user| UserView::new(user, self.node.clock_offset()))
                .collect())
        });
        users.await
    }

    /// A user.
    pub(crate) async fn user(&self, principal: &Principal, name: &UserName) -> Result<UserView, Error> {
        let user = self.look_at_accounts(|accounts, now| {
            accounts.rights(principal, now).as_role(Role::Admin)?;
            accounts
                .find_user(name)
                .map(|user| UserView::new(user, self.node.clock_offset()))
                .ok_or(Error::NoSuchAccount)
        });
        user.await
    }

    /// Adds a user. The first one is an admin whatever `new` says.
    pub(crate) async fn add_user(&self, caller: &Requester, new: NewUser) -> Result<UserView, Error> {
        // First, so that only admins make the node hash.
        self.access.administers(&caller.principal).await?;
        let name = user_name(&new.name)?;
        if new.password.is_none() && !self.node.has_users() {
            let what = "the first user needs a password: once it exists, every client must log in";
            return Err(Error::InvalidArgument(what.to_owned()));
        }
        let password = match new.password {
            Some(password) => Some(self.logins.passwords.hash(new_password(password)?).await?),
            None => None,
        };
        // An anonymous caller may add only the first user. Of two at once the store accepts one, because only an admin may
        // make an admin.
        let permissions =
            if caller.principal == Principal::Anonymous { Permissions::ALL } else { new.permissions };
        let role = if self.node.has_users() { permissions.role() } else { Role::Admin };
        let change = AccountChange::AddUser { name: name.clone(), password, permissions };
        self.audit
            .audited(caller, "user-add", &format!("{name}, {role}"), self.account(caller, change))
            .await?;
        // Another node may have applied the change before this one.
        let find = |accounts: &crate::engine::store::Accounts, _| {
            accounts.find_user(&name).map(|user| UserView::new(user, self.node.clock_offset()))
        };
        let user = self.node.accounts(Consistency::Linearizable, self.config.deadline(), find).await;
        user.ok().flatten().ok_or(Error::UnknownOutcome)
    }

    /// Changes a user.
    pub(crate) async fn change_user(
        &self,
        caller: &Requester,
        name: &UserName,
        change: UserChange,
    ) -> Result<UserView, Error> {
        let known = self.user(&caller.principal, name).await?;
        let user = known.id;
        if change.role.is_some() || change.grants.is_some() {
            let replaces_all = change.role.is_some_and(|role| role == Role::Admin || change.grants.is_some());
            if known.permissions.has_acl_rules() && !replaces_all {
                let what = "this user has ACL rules: use ACL SETUSER, or set both the role and the keys to remove them";
                return Err(Error::Conflict(what.into()));
            }
            let role = change.role.unwrap_or(known.permissions.role());
            let permissions = match change.grants {
                Some(grants) => Permissions::new(role, grants)?,
                None => known.permissions.with_role(role),
            };
            let write = self.account(caller, AccountChange::Permit { user, permissions });
            self.audit.audited(caller, "user-change", &format!("{name}, {role}"), write).await?;
        }
        if let Some(password) = change.password {
            let password = self.logins.passwords.hash(new_password(password)?).await?;
            let change =
                AccountChange::SetPassword { user, password, epoch: None, keep: caller.credential() };
            let write = self.account(caller, change);
            self.audit.audited(caller, "user-password", name.as_str(), write).await?;
        }
        self.user(&caller.principal, name).await
    }

    /// Removes a user, with all sessions and tokens.
    pub(crate) async fn remove_user(&self, caller: &Requester, name: &UserName) -> Result<(), Error> {
        let user = self.user(&caller.principal, name).await?.id;
        let write = self.account(caller, AccountChange::RemoveUser(user));
        self.audit.audited(caller, "user-remove", name.as_str(), write).await?;
        Ok(())
    }
}
