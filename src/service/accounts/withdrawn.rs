//! Turns off a user whose files have left `auth.users_dir`, and turns it on again.
//!
//! A node that still has the files must undo that, but must not undo the `off` of an admin. So a *withdrawn* user also has
//! a mark in front of its password's hash. The next declaration stores a hash without it.

use super::login::{Accounts, user_name};
use crate::model::{AccountChange, PasswordHash, Principal, ShardId, User, UserId, UserName};
use crate::service::access::DeclaredUser;
use crate::service::error::Error;

const MARK: &str = "withdrawn:";

impl Accounts {
    /// Applies the files of a user, and returns its id. `None` if this node only copies the accounts of shard 0.
    pub(crate) async fn apply_user_files(
        &self,
        name: &str,
        rules: &[Vec<u8>],
    ) -> Result<Option<UserId>, Error> {
        if self.is_withdrawn(name) && turns_on(rules) {
            // The user gets its new password and rights while it is off.
            self.declare_user(name, &[rules, &[b"off".to_vec()]].concat()).await?;
            self.set_user(&Principal::Node.into(), name, &[b"on"]).await?;
        } else {
            self.declare_user(name, rules).await?;
        }
        if self.node.shard().is_some_and(|shard| shard.id != ShardId::FIRST) {
            return Ok(None);
        }
        let name = user_name(name)?;
        self.look_at_accounts(|accounts, _| Ok(accounts.find_user(&name).map(|user| user.id))).await
    }

    /// Whether a node has withdrawn this user, as far as this node knows.
    pub(crate) fn is_withdrawn(&self, name: &str) -> bool {
        let Ok(name) = UserName::new(name) else { return false };
        self.node.known_accounts(|accounts, _| {
            let password = accounts.find_user(&name).and_then(|user| user.password.as_ref());
            password.is_some_and(|password| password.as_str().starts_with(MARK))
        })
    }

    /// Returns whether the user was on.
    ///
    /// # Errors
    /// [`Error::Conflict`] for the last admin.
    pub(crate) async fn withdraw_user(&self, id: UserId) -> Result<bool, Error> {
        let user = self.look_at_accounts(|accounts, _| Ok(accounts.user(id).cloned())).await?;
        let Some(user) = user.filter(|user| !user.permissions.is_off()) else { return Ok(false) };
        let caller = Principal::Node.into();
        self.set_user(&caller, user.name.as_str(), &[b"off"]).await?;
        let change = AccountChange::SetPassword {
            user: id,
            password: marked(&user),
            epoch: Some(user.epoch),
            keep: None,
        };
        self.account(&caller, change).await.map(|_| true)
    }
}

/// The hash of a password that may have the mark. The password works again if an admin turns the user on.
pub(super) fn without_mark(hash: PasswordHash) -> PasswordHash {
    hash.as_str().strip_prefix(MARK).and_then(PasswordHash::new).unwrap_or(hash)
}

fn marked(user: &User) -> PasswordHash {
    let hash = user.password.clone().map(without_mark);
    PasswordHash::new(format!("{MARK}{}", hash.as_ref().map_or("", PasswordHash::as_str)))
        .expect("a hash of Argon2 is short")
}

fn turns_on(rules: &[Vec<u8>]) -> bool {
    let rules = Vec::from_iter(rules.iter().map(|rule| String::from_utf8_lossy(rule).into_owned()));
    DeclaredUser::parse(&rules).is_ok_and(|user| !user.forms.exact.is_off())
}
