//! The rights of principals. Only this file judges permissions.

use std::sync::Arc;

use super::ledger::Accounts;
use crate::model::{
    Access, AccountChange, Check, Command, Credential, CredentialId, Denial, Modes, PasswordHash, Patterns,
    Permissions, Principal, Query, Restrictions, Role, Scope, Timestamp, Transaction, User, UserId,
};

/// A principal's rights.
#[derive(Clone, Copy)]
pub(crate) enum Rights<'a> {
    /// Everything: the node itself, and anybody as long as there is no user.
    All,
    /// The permissions of a user, limited by those of the session or token in use.
    Of(&'a Arc<User>, Option<&'a Arc<Credential>>),
    /// Nothing.
    None(Denial),
}

/// [`Rights`] that need no hold of the store.
#[derive(Clone)]
pub(crate) enum Permit {
    All,
    Of(Arc<User>, Option<Arc<Credential>>),
    None(Denial),
}

impl Permit {
    pub(crate) fn rights(&self) -> Rights<'_> {
        match self {
            Permit::All => Rights::All,
            Permit::Of(user, held) => Rights::Of(user, held.as_ref()),
            Permit::None(denial) => Rights::None(*denial),
        }
    }
}

impl<'a> Rights<'a> {
    pub(crate) fn permit(self) -> Permit {
        match self {
            Rights::All => Permit::All,
            Rights::Of(user, held) => Permit::Of(Arc::clone(user), held.cloned()),
            Rights::None(denial) => Permit::None(denial),
        }
    }

    /// The user, if one is known.
    pub(crate) fn user(&self) -> Option<&'a Arc<User>> {
        match self {
            Rights::Of(user, _) => Some(user),
            Rights::All | Rights::None(_) => None,
        }
    }

    /// The user's ACL rules. They concern Redis commands, so `commands` checks them.
    pub(crate) fn restrictions(&self) -> Option<&'a Restrictions> {
        let permissions = &self.user()?.permissions;
        // Rules that equal the role of an editor deny nothing more. Those of a reader also deny SORT and BITFIELD.
        permissions
            .restrictions()
            .filter(|_| permissions.has_acl_rules() || permissions.role() == Role::Reader)
    }

    /// The user's key and channel patterns, if it has them in place of grants.
    pub(crate) fn patterns(&self) -> Option<&'a Patterns> {
        self.user()?.permissions.patterns()
    }

    /// The command rules from which a user who is no admin may have commands for admins. A token that is narrower than its
    /// user has none.
    pub(crate) fn admin_command_rules(&self) -> Option<&'a str> {
        let Rights::Of(user, held) = *self else { return None };
        let own = &user.permissions;
        let is_whole = held
            .is_none_or(|held| held.permissions.role() >= own.role() && held.permissions.grants().is_empty());
        let restrictions = own.restrictions().filter(|_| is_whole && own.patterns().is_some())?;
        Some(&restrictions.commands)
    }

    /// Checks `access` to a key.
    pub(crate) fn on_key(&self, access: Access, key: &[u8]) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.allow(access, key))
    }

    /// Checks some uses of a key.
    pub(crate) fn on_key_modes(&self, needed: Modes, key: &[u8]) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.allow_modes(needed, key))
    }

    /// Checks `access` to every key with a prefix.
    pub(crate) fn on_prefix(&self, access: Access, prefix: &[u8]) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.allow_prefix(access, prefix))
    }

    /// Checks a listing or a watch of a prefix, which needs read access to at least one possible key with it.
    pub(crate) fn on_listing(&self, prefix: &[u8]) -> Result<(), Denial> {
        self.judge(|user, held| {
            // The key must also lie within a grant of the token, so it begins with the longer of that grant and the prefix.
            let grants = held.iter().flat_map(|held| held.permissions.grants());
            let longer = grants.map(|grant| &grant.prefix[..]).filter(|own| own.starts_with(prefix));
            [prefix].into_iter().chain(longer).any(|start| {
                held.is_none_or(|held| held.permissions.allow(Access::Read, start))
                    && user.permissions.read_some(start)
            })
        })
    }

    /// Checks `access` to every key.
    pub(crate) fn on_all_keys(&self, access: Access) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.allow_all(access))
    }

    /// Checks the right to publish on a channel, or for [`Access::Read`] to see it and its messages.
    pub(crate) fn on_channel(&self, access: Access, channel: &[u8]) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.allow_channel(access, channel))
    }

    /// Checks the right to subscribe to a channel or a pattern.
    pub(crate) fn on_subscription(&self, scope: Scope, name: &[u8]) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.allow_subscription(scope, name))
    }

    /// Checks a query. A scan leaves out keys without read access.
    pub(crate) fn on_query(&self, query: &Query) -> Result<(), Denial> {
        match query {
            Query::Get(key) | Query::Describe(key) => self.on_key(Access::Read, key.as_bytes()),
            Query::Scan { .. } => self.as_role(Role::Reader),
            Query::Many(queries) => queries.iter().try_for_each(|query| self.on_query(query)),
        }
    }

    /// Checks the role.
    pub(crate) fn as_role(&self, role: Role) -> Result<(), Denial> {
        self.judge_both(|permissions| permissions.role() >= role)
    }

    /// Checks the right to change a user's account. With a token only admins have it: a stolen token must not make
    /// further ones.
    pub(crate) fn on_account(&self, account: UserId) -> Result<(), Denial> {
        self.as_role(Role::Admin).or_else(|_| {
            self.judge(|user, held| user.id == account && held.is_none_or(|held| held.kind.is_session()))
        })
    }

    /// Both the user and its session or token must allow it.
    fn judge_both(&self, allow: impl Fn(&Permissions) -> bool) -> Result<(), Denial> {
        self.judge(|user, held| allow(&user.permissions) && held.is_none_or(|held| allow(&held.permissions)))
    }

    fn judge(&self, may: impl FnOnce(&User, Option<&Credential>) -> bool) -> Result<(), Denial> {
        match self {
            Rights::All => Ok(()),
            Rights::Of(user, held) if may(user, held.map(Arc::as_ref)) => Ok(()),
            Rights::Of(..) => Err(Denial::Forbidden),
            Rights::None(denial) => Err(*denial),
        }
    }
}

impl Accounts {
    /// Whether there are users that no directive of `redis-server` makes.
    pub(crate) fn has_stored_users(&self) -> bool {
        !self.users_after(None).all(|user| {
            user.password.as_ref().is_some_and(PasswordHash::is_placeholder)
                && (user.is_declared() || user.permissions == Permissions::ALL)
        })
    }

    /// The number and the label of a principal's token. `None` for any other login.
    pub(crate) fn token_of(&self, principal: &Principal) -> Option<String> {
        let Principal::Credential(id) = *principal else { return None };
        let token = self.credential(id).filter(|held| !held.kind.is_session())?;
        Some(format!("token {id} ({})", token.label))
    }

    /// A principal for an admin to read, as in `ada, token 12 (cleanup)`. `None` if it has no account.
    pub(crate) fn describe(&self, principal: &Principal) -> Option<String> {
        let user = match *principal {
            Principal::Anonymous => return None,
            Principal::Node => return Some(Principal::NODE_NAME.to_owned()),
            Principal::Credential(id) => self.credential(id)?.user,
            Principal::Password { user, .. } => user,
        };
        let name = &self.user(user)?.name;
        Some(self.token_of(principal).map_or_else(|| name.to_string(), |token| format!("{name}, {token}")))
    }

    /// Rights of `principal` at `now`.
    pub(crate) fn rights(&self, principal: &Principal, now: Timestamp) -> Rights<'_> {
        const UNKNOWN: Rights<'static> = Rights::None(Denial::Unauthenticated);
        let enabled = |id| self.user(id).filter(|user| !user.permissions.is_off());
        match principal {
            Principal::Node => Rights::All,
            Principal::Anonymous if self.is_empty() => Rights::All,
            Principal::Anonymous => UNKNOWN,
            Principal::Credential(id) => {
                let held = self.credential(*id).filter(|held| !held.has_ended(now));
                let known = held.and_then(|held| Some(Rights::Of(enabled(held.user)?, Some(held))));
                known.unwrap_or(UNKNOWN)
            }
            Principal::Password { user, epoch } => {
                let known = enabled(*user).filter(|user| user.epoch == *epoch);
                known.map_or(UNKNOWN, |user| Rights::Of(user, None))
            }
        }
    }

    /// The reason to refuse a part of a transaction or of its reads, if any.
    pub fn refusal(
        &self,
        transaction: &Transaction,
        reads: &[(usize, Query)],
        now: Timestamp,
    ) -> Option<Denial> {
        if self.allow_all(transaction, now) {
            return None;
        }
        let Transaction { principal, checks, commands, .. } = transaction;
        let rights = self.rights(principal, now);
        let denied_read = || reads.iter().find_map(|(_, query)| rights.on_query(query).err());
        self.denied_check(principal, checks, now)
            .or_else(|| commands.iter().find_map(|command| self.denial(principal, command, now)))
            .or_else(denied_read)
    }

    /// Whether no part of a transaction needs its own judgement.
    pub(crate) fn allow_all(&self, transaction: &Transaction, now: Timestamp) -> bool {
        let rights = self.rights(&transaction.principal, now);
        matches!(rights, Rights::All)
            || rights.on_all_keys(Access::Write).is_ok()
                && transaction.commands.iter().all(|command| command.key().is_some())
    }

    /// Why `principal` may not carry out a command, if so.
    pub(crate) fn denial(&self, principal: &Principal, command: &Command, now: Timestamp) -> Option<Denial> {
        let rights = self.rights(principal, now);
        let judged = match (command, command.key()) {
            (_, Some(key)) => rights.on_key(Access::Write, key.as_bytes()),
            (Command::Clear, None) => rights.on_all_keys(Access::Write),
            (Command::Account(change), None) => self.judge_change(&rights, principal, change),
            (_, None) => rights.as_role(Role::Admin),
        };
        judged.err()
    }

    /// Why `principal` may not make a check, if so: its result reveals something of the key.
    pub(crate) fn denied_check(
        &self,
        principal: &Principal,
        checks: &[Check],
        now: Timestamp,
    ) -> Option<Denial> {
        let rights = self.rights(principal, now);
        checks.iter().find_map(|check| rights.on_key(Access::Read, check.key.as_bytes()).err())
    }

    fn judge_change(
        &self,
        rights: &Rights<'_>,
        principal: &Principal,
        change: &AccountChange,
    ) -> Result<(), Denial> {
        let holds = |id: &CredentialId| *principal == Principal::Credential(*id);
        match change {
            // This is open registration. The store does not know that setting, so the service must check it.
            AccountChange::AddUser { permissions, .. }
                if *principal == Principal::Anonymous && permissions.role() != Role::Admin =>
            {
                Ok(())
            }
            AccountChange::AddUser { .. } | AccountChange::Permit { .. } | AccountChange::RemoveUser(_) => {
                rights.as_role(Role::Admin)
            }
            AccountChange::SetPassword { user, .. } | AccountChange::RevokeSessions { user, .. } => {
                rights.on_account(*user)
            }
            AccountChange::Issue(new) => rights.on_account(new.user),
            // A revoked or ended credential has no user.
            AccountChange::Renew { credential, .. } | AccountChange::Revoke(credential)
                if holds(credential) && rights.user().is_some() =>
            {
                Ok(())
            }
            AccountChange::Renew { .. } => rights.as_role(Role::Admin),
            AccountChange::Revoke(credential) => {
                let owner = self.credential(*credential).map(|held| held.user);
                owner.map_or_else(|| rights.as_role(Role::Reader), |owner| rights.on_account(owner))
            }
        }
    }
}
