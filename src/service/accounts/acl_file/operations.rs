//! Saves the accounts to the `aclfile`, and loads them from it.
//!
//! A user that ACL SAVE adds to the file is declared from then on: it must go when its line goes. But the mark of a
//! declared user is a new password, which would end its logins. So the process notes the saved users, and the next load
//! marks them.

use std::sync::Arc;

use super::line::{ListedUser, Passwords};
use crate::model::{AccountChange, PasswordHash, Permissions, Principal, User, UserName};
use crate::platform::auth::Password;
use crate::platform::boxed::spawn_blocking;
use crate::service::access::{ConfiguredUsers, DeclaredUser, DeclaredUsers};
use crate::service::accounts::declared::SPARE_ADMIN;
use crate::service::accounts::login::{Accounts, user_name};
use crate::service::error::Error;
use crate::service::logins::AclMemory;
use crate::service::redis_process::RedisProcess;

const NO_FILE: &str = "there is no ACL file: users are stored in the Raft log, and ACL SETUSER changes them";

impl Accounts {
    /// Call this before the first request, if there is an `aclfile`.
    pub(crate) fn enable_acl_save(&self) {
        self.logins.acl_memory.get_or_init(AclMemory::default);
    }

    /// Call this after ACL SETUSER has applied these rules.
    pub(crate) fn note_rules(&self, name: &str, rules: &[&[u8]]) {
        if let Some(memory) = self.logins.acl_memory.get()
            && let Ok(name) = UserName::new(name)
        {
            memory.note_rules(name, rules);
        }
    }

    /// Call this after a user is removed or loaded.
    pub(crate) fn forget_rules(&self, name: &str) {
        if let Some(memory) = self.logins.acl_memory.get()
            && let Ok(name) = UserName::new(name)
        {
            memory.forget_rules(&name);
        }
    }

    /// Writes the file. If that is impossible, it succeeds only if the configuration already matches the accounts.
    pub(crate) async fn save_acl_file(&self, redis: &Arc<dyn RedisProcess>) -> Result<(), Error> {
        let Some(configured) = self.access.configured.get() else { return Ok(()) };
        let turn = Arc::clone(&self.logins.acl_file_lock).lock_owned().await;
        let users = self.listed_users(configured).await?;
        let declared = configured.read().declared.clone();
        let redis = Arc::clone(redis);
        let save = move || {
            let _turn = turn;
            // A save replaces a file that is missing or invalid.
            let old = redis.read_users().unwrap_or(Ok(declared)).ok();
            let is_saved = |old: &DeclaredUsers| matches(&users, old);
            match write(&*redis, &users, old.as_ref()) {
                Err(reason) if !old.as_ref().is_some_and(is_saved) => {
                    Err(Error::Conflict(format!("cannot save the users: {reason}").into()))
                }
                _ => Ok(()),
            }
        };
        spawn_blocking(save).await.map_err(|_| Error::unexpected("the end of ACL SAVE"))?
    }

    pub(crate) async fn load_acl_file(&self, redis: Option<&dyn RedisProcess>) -> Result<(), Error> {
        let no_file = || Error::Conflict(NO_FILE.into());
        let redis = redis.ok_or_else(no_file)?;
        let _turn = self.logins.acl_file_lock.lock().await;
        let users = redis.read_users().ok_or_else(no_file)??;
        self.mark_saved_users(redis).await?;
        self.store_declared_users(users.clone()).await?;
        users.keys().for_each(|name| self.forget_rules(name.as_str()));
        Ok(())
    }

    /// Call this before a load. Until that ends, these users have no password that works.
    pub(crate) async fn mark_saved_users(&self, redis: &dyn RedisProcess) -> Result<(), Error> {
        let saved = redis.saved_users();
        if saved.is_empty() {
            return Ok(());
        }
        let mark = |user: &Arc<User>| AccountChange::SetPassword {
            user: user.id,
            password: PasswordHash::declared(),
            epoch: None,
            keep: None,
        };
        let changes = self.look_at_accounts(|accounts, _| {
            let users = saved.iter().filter_map(|id| accounts.user(*id));
            Ok(Vec::from_iter(users.filter(|user| !user.is_declared()).map(mark)))
        });
        let changes = changes.await?;
        if !changes.is_empty() {
            self.change_accounts(&Principal::Node.into(), changes).await?;
        }
        redis.note_saved_users(&[]).map_err(|reason| Error::Conflict(reason.into()))
    }

    /// All users of the file. That always has `default`, because Redis would otherwise open it to everybody.
    async fn listed_users(&self, configured: &ConfiguredUsers) -> Result<Vec<ListedUser>, Error> {
        let stored = self
            .look_at_accounts(|accounts, _| Ok(Vec::from_iter(accounts.users_after(None).cloned())))
            .await?;
        // A load adds that admin again if the accounts need it.
        let is_spare = |user: &User| {
            user.name.as_str() == SPARE_ADMIN
                && user.is_declared()
                && !configured.read().declared.contains_key(&user.name)
        };
        let users = stored.iter().filter(|user| !is_spare(user));
        let mut users = Vec::from_iter(users.map(|user| self.listed(configured, user)));
        if users.iter().all(|user| user.name != configured.default_name) {
            users.push(self.implied_default_user()?);
        }
        Ok(users)
    }

    fn listed(&self, configured: &ConfiguredUsers, user: &User) -> ListedUser {
        let memory = self.logins.acl_memory.get();
        let declared = configured.read().declared.get(&user.name).cloned();
        let is_placeholder = user.password.as_ref().is_some_and(PasswordHash::is_placeholder);
        let is_default = user.name == configured.default_name;
        let has_outside_password = is_default
            && is_placeholder
            && declared.as_ref().is_none_or(|declared| declared.digests.0.is_empty())
            && (self.config.accounts.required || configured.read().requirepass.is_some());
        let is_nopass = is_placeholder
            && !has_outside_password
            && declared.map_or(is_default, |declared| declared.is_nopass);
        let passwords = match self.password_of(user).filter(|hash| !hash.is_placeholder()) {
            None if is_nopass => Passwords::Any,
            None => Passwords::Digests([].into()),
            Some(hash) => Password::digests_in(&hash)
                .or_else(|| Some([memory?.digest(&hash)?].into()))
                .map_or(Passwords::Unknown, Passwords::Digests),
        };
        ListedUser {
            id: Some(user.id),
            name: user.name.clone(),
            permissions: user.permissions.clone(),
            passwords,
            has_outside_password,
            edit: memory.and_then(|memory| memory.edit(&user.name)),
        }
    }

    fn implied_default_user(&self) -> Result<ListedUser, Error> {
        let (permissions, passwords) = if self.door().must_log_in {
            let off = DeclaredUser::parse(&["off".to_owned()]).map_err(Error::InvalidArgument)?;
            (off.forms.exact, Passwords::Digests([].into()))
        } else {
            (Permissions::ALL, Passwords::Any)
        };
        let name = user_name("default")?;
        Ok(ListedUser { id: None, name, permissions, passwords, has_outside_password: false, edit: None })
    }
}

/// Whether the file has exactly these users.
fn matches(users: &[ListedUser], file: &DeclaredUsers) -> bool {
    let in_file = users.iter().filter(|user| file.contains_key(&user.name)).count();
    in_file == file.len() && users.iter().all(|user| user.matches(file.get(&user.name)))
}

/// Blocks. The error is the reason.
fn write(redis: &dyn RedisProcess, users: &[ListedUser], old: Option<&DeclaredUsers>) -> Result<(), String> {
    redis.writable_acl_file()?;
    let line = |user: &ListedUser| {
        let line = user.line(old.and_then(|old| old.get(&user.name)));
        line.map_err(|reason| format!("user {}: {reason}", user.name))
    };
    let written = redis.write_acl_file(&users.iter().map(line).collect::<Result<String, _>>()?)?;
    let saved = users.iter().filter(|user| written.contains_key(&user.name)).filter_map(|user| user.id);
    redis.note_saved_users(&Vec::from_iter(saved))
}
