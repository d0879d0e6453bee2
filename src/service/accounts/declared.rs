//! Makes the accounts equal to the `user` directives of `redis-server`.
//!
//! Invariant: the stored password of a declared user always has a [mark](PasswordHash::is_marked). So a start finds the
//! users that the configuration no longer has, and removes no other user.

use std::sync::Arc;

use super::acl_passwords::{Given, NO_SUCH_PASSWORD};
use super::acl_rules::AclUser;
use super::login::Accounts;
use crate::engine::commands::{is_absent, is_rule_name};
use crate::engine::store;
use crate::model::{AccountChange, PasswordHash, Permissions, Principal, User, UserName};
use crate::platform::auth::{Hidden, Password};
use crate::service::access::{DeclaredUser, DeclaredUsers, Forms};
use crate::service::error::Error;

/// Accounts need one admin without restrictions. If the directives leave none, it is this user, who has no password.
pub(super) const SPARE_ADMIN: &str = "kvorum-internal";

/// A user as the accounts should have it.
struct Wanted {
    name: UserName,
    permissions: Permissions,
    password: PasswordHash,
}

impl DeclaredUser {
    /// The error names a rule by its position, because a mistyped one may be a password.
    pub(crate) fn parse(rules: &[String]) -> Result<DeclaredUser, String> {
        let mut rights = AclUser::default();
        let forms = Forms { exact: Permissions::ALL, granted: Ok(Permissions::ALL) };
        let mut user =
            DeclaredUser { forms, digests: Hidden::default(), is_nopass: false, words: Hidden::default() };
        for (rule, number) in rules.iter().zip(1..) {
            user.apply(rule, &mut rights).map_err(|reason| format!("rule {number}: {reason}"))?;
        }
        Ok(DeclaredUser { forms: rights.forms()?, ..user })
    }

    /// Whether these are the rules that the user `default` has without a directive.
    pub(crate) fn is_unrestricted(&self) -> bool {
        self.is_nopass && self.forms.exact == Permissions::ALL
    }

    fn apply(&mut self, rule: &str, rights: &mut AclUser) -> Result<(), &'static str> {
        let digests = &mut self.digests.0;
        if rule.starts_with(['>', '#', '<', '!']) {
            let Given { text, is_digest } = Given::parse(rule.as_bytes())?;
            let digest = if is_digest { text.to_owned() } else { Password::unchecked(text.into()).digest() };
            let was_known = digests.extract_if(.., |known| *known == digest).count() > 0;
            if rule.starts_with(['<', '!']) {
                return if was_known { Ok(()) } else { Err(NO_SUCH_PASSWORD) };
            }
            digests.push(digest);
            self.is_nopass = false;
            return Ok(());
        }
        let lower = rule.to_ascii_lowercase();
        if ["reset", "resetpass", "nopass"].contains(&lower.as_str()) {
            digests.clear();
            self.is_nopass = lower == "nopass";
        }
        let grants_nothing =
            lower.strip_prefix('+').is_some_and(|name| !is_rule_name(name) && is_absent(name));
        if grants_nothing || lower == "resetpass" || lower == "nopass" {
            Ok(())
        } else {
            rights.apply(rule.as_bytes())
        }
    }
}

impl Accounts {
    /// Stores these users in place of those that were declared before. Writes only differences.
    pub(crate) async fn store_declared_users(&self, declared: DeclaredUsers) -> Result<(), Error> {
        let Some(configured) = self.access.configured.get() else { return Ok(()) };
        let changes = self.differences(&declared).await?;
        if !changes.is_empty() {
            self.shards.check_floor(self.config.deadline()).await?;
            self.change_accounts(&Principal::Node.into(), changes).await?;
        }
        // This also waits until this node has the changes. Browser sessions end, because a password may have changed.
        let logouts = self.look_at_accounts(|accounts, _| {
            let users = declared.keys().filter_map(|name| Some(accounts.find_user(name)?.id));
            let logged_in =
                users.filter(|user| accounts.credentials_of(*user).any(|held| held.kind.is_session()));
            Ok(logged_in.map(|user| AccountChange::RevokeSessions { user, keep: None }).collect::<Vec<_>>())
        });
        let logouts = logouts.await?;
        configured.update(|state| {
            state.declared = declared;
            state.is_stored = true;
        });
        if !logouts.is_empty() {
            self.change_accounts(&Principal::Node.into(), logouts).await?;
        }
        Ok(())
    }

    /// The user of this name, if a Redis client needs no password for it.
    pub(crate) async fn nopass_user(&self, name: &str) -> Result<Option<Arc<User>>, Error> {
        let is_nopass =
            |name: &UserName| self.access.configured.get().is_some_and(|users| users.is_nopass(name));
        let Some(name) = UserName::new(name).ok().filter(is_nopass) else { return Ok(None) };
        let user = self.look_at_accounts(|accounts, _| Ok(accounts.find_user(&name).cloned())).await?;
        Ok(user.filter(|user| !user.permissions.is_off() && user.password == Some(PasswordHash::declared())))
    }

    /// Marks a new password of a declared user.
    pub(super) fn keep_mark(&self, mut change: AccountChange) -> AccountChange {
        if let AccountChange::SetPassword { user, password, .. } = &mut change
            && self.access.configured.get().is_some()
            && !password.is_placeholder()
            && self
                .node
                .known_accounts(|accounts, _| accounts.user(*user).is_some_and(|user| user.is_declared()))
        {
            *password = password.marked();
        }
        change
    }

    async fn differences(&self, declared: &DeclaredUsers) -> Result<Vec<AccountChange>, Error> {
        self.look_at_accounts(|accounts, _| {
            let wanted = wanted_users(accounts, declared);
            for one in &wanted {
                let Some(user) = declared.get(&one.name) else { continue };
                user.forms.warn_if_narrowed(one.name.as_str(), &one.permissions);
            }
            let is_gone =
                |user: &&Arc<User>| user.is_declared() && wanted.iter().all(|one| one.name != user.name);
            let removals =
                accounts.users_after(None).filter(is_gone).map(|user| AccountChange::RemoveUser(user.id));
            Ok(wanted.iter().flat_map(|one| one.changes(accounts)).chain(removals).collect())
        })
        .await
    }
}

/// The declared users, and those that they imply. Admins come first, so that there is one after each change.
fn wanted_users(accounts: &store::Accounts, declared: &DeclaredUsers) -> Vec<Wanted> {
    let mut wanted = Wanted::of(accounts, declared);
    let default = Wanted::admin("default", PasswordHash::configured());
    // Stored users without `default` have closed the server, and it stays closed.
    let is_implied = match accounts.find_user(&default.name) {
        Some(stored) => stored.is_declared(),
        None => accounts.is_empty() && !declared.is_empty(),
    };
    if is_implied && !declared.contains_key(&default.name) {
        wanted.push(default);
    }
    let others =
        accounts.users_after(None).filter(|user| !user.is_declared() && !declared.contains_key(&user.name));
    let mut remaining = others.map(|user| &user.permissions).chain(wanted.iter().map(|one| &one.permissions));
    if !(accounts.is_empty() && wanted.is_empty()
        || remaining.any(|permissions| *permissions == Permissions::ALL))
    {
        wanted.push(Wanted::admin(SPARE_ADMIN, PasswordHash::declared()));
    }
    wanted.sort_by_key(|one| one.permissions != Permissions::ALL);
    wanted
}

impl Wanted {
    fn of(accounts: &store::Accounts, declared: &DeclaredUsers) -> Vec<Wanted> {
        let wanted = |(name, user): (&UserName, &DeclaredUser)| {
            let stored = accounts.find_user(name).map(|stored| &stored.permissions);
            let permissions = user.forms.declared(stored);
            Wanted { name: name.clone(), permissions, password: PasswordHash::declared() }
        };
        declared.iter().map(wanted).collect()
    }

    fn admin(name: &str, password: PasswordHash) -> Wanted {
        Wanted {
            name: UserName::new(name).expect("the name is valid"),
            permissions: Permissions::ALL,
            password,
        }
    }

    fn changes(&self, accounts: &store::Accounts) -> Vec<AccountChange> {
        let permissions = self.permissions.clone();
        let password = self.password.clone();
        let Some(stored) = accounts.find_user(&self.name) else {
            return vec![AccountChange::AddUser {
                name: self.name.clone(),
                password: Some(password),
                permissions,
            }];
        };
        let mut changes = Vec::new();
        if stored.permissions != permissions {
            changes.push(AccountChange::Permit { user: stored.id, permissions });
        }
        if stored.password.as_ref() != Some(&password) {
            changes.push(AccountChange::SetPassword {
                user: stored.id,
                password,
                epoch: Some(stored.epoch),
                keep: None,
            });
        }
        changes
    }
}
