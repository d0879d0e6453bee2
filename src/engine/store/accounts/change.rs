//! Carries out allowed changes of accounts.

use std::sync::Arc;

use super::ledger::Accounts;
use crate::engine::store::level::{MAX_SESSIONS, MAX_TOKENS, MAX_USERS, OFFER_MS};
use crate::model::codec::AccountRecord;
use crate::model::{
    AccountChange, Accounted, Credential, CredentialId, NewCredential, PasswordHash, Permissions, SecretHash,
    Timestamp, User, UserId, UserName,
};

impl Accounts {
    /// Carries out a change at `now`.
    pub(crate) fn change(&mut self, change: &AccountChange, now: Timestamp) -> Accounted {
        let changed = match change {
            AccountChange::AddUser { name, password, permissions } => {
                self.add_user(name, password.as_ref(), permissions, now)
            }
            AccountChange::Permit { user, permissions } => self.permit(*user, permissions),
            AccountChange::SetPassword { user, password, epoch, keep } => {
                self.set_password(*user, password, *epoch, *keep)
            }
            AccountChange::RemoveUser(user) => self.dismiss(*user),
            AccountChange::Issue(new) => self.issue(new, now),
            AccountChange::Renew { credential, from, to } => self.renew(*credential, *from, *to, now),
            AccountChange::Revoke(credential) => {
                self.remove_credential(*credential).map(|held| held.id.0).ok_or(Accounted::NoSuch)
            }
            AccountChange::RevokeSessions { user, keep } => {
                self.revoke_sessions(*user, *keep);
                Ok(user.0)
            }
        };
        changed.map_or_else(|failed| failed, |id| Accounted::Done { id })
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn enter_user(&mut self, user: User) -> u64 {
        let id = user.id.0;
        assert!(self.put(AccountRecord::User(Arc::new(user))), "it was looked at before");
        id
    }

    fn enter_credential(&mut self, held: Credential) -> u64 {
        let id = held.id.0;
        assert!(self.put(AccountRecord::Credential(Arc::new(held))), "it was looked at before");
        id
    }

    fn add_user(
        &mut self,
        name: &UserName,
        password: Option<&PasswordHash>,
        permissions: &Permissions,
        now: Timestamp,
    ) -> Result<u64, Accounted> {
        if self.find_user(name).is_some() {
            return Err(Accounted::NameTaken);
        }
        if self.totals().users >= MAX_USERS {
            return Err(Accounted::TooMany);
        }
        // The first user must be able to add more.
        let permissions = if self.is_empty() { Permissions::ALL } else { permissions.clone() };
        let id = UserId(self.next_id());
        let password = password.cloned();
        Ok(self.enter_user(User { id, name: name.clone(), permissions, password, epoch: 0, created_at: now }))
    }

    fn permit(&mut self, user: UserId, permissions: &Permissions) -> Result<u64, Accounted> {
        let user = self.user(user).ok_or(Accounted::NoSuch)?;
        if *permissions != Permissions::ALL {
            self.without_last_admin(user)?;
        }
        let user = User { permissions: permissions.clone(), ..User::clone(user) };
        Ok(self.enter_user(user))
    }

    fn set_password(
        &mut self,
        user: UserId,
        password: &PasswordHash,
        epoch: Option<u64>,
        keep: Option<CredentialId>,
    ) -> Result<u64, Accounted> {
        let known = self.user(user).ok_or(Accounted::NoSuch)?;
        if epoch.is_some_and(|epoch| epoch != known.epoch) {
            return Err(Accounted::Changed);
        }
        let password = (*password != PasswordHash::removal()).then(|| password.clone());
        let known = User { password, epoch: known.epoch + 1, ..User::clone(known) };
        self.revoke_sessions(user, keep);
        Ok(self.enter_user(known))
    }

    fn dismiss(&mut self, id: UserId) -> Result<u64, Accounted> {
        let user = self.user(id).ok_or(Accounted::NoSuch)?;
        self.without_last_admin(user)?;
        self.revoke(id, |_| true);
        self.remove_user(id);
        Ok(id.0)
    }

    /// Fails if `user` is the only admin without restrictions.
    fn without_last_admin(&self, user: &User) -> Result<(), Accounted> {
        let is_last = user.permissions == Permissions::ALL && self.admins == 1;
        if is_last { Err(Accounted::LastAdmin) } else { Ok(()) }
    }

    fn issue(&mut self, new: &NewCredential, now: Timestamp) -> Result<u64, Accounted> {
        let NewCredential { user, kind, secret, label, permissions, lifetime, idle } = new;
        if self.user(*user).is_none() {
            return Err(Accounted::NoSuch);
        }
        let is_alike = |held: &&Arc<Credential>| held.kind.is_session() == kind.is_session();
        let others: Vec<_> = self.credentials_of(*user).filter(is_alike).cloned().collect();
        if kind.is_session() && others.len() >= MAX_SESSIONS {
            // The caller could not choose one, so the longest unused session ends.
            let oldest = others.iter().min_by_key(|held| (held.used_at, held.id));
            oldest.and_then(|held| self.remove_credential(held.id));
        } else if others.len() >= MAX_TOKENS {
            return Err(Accounted::TooMany);
        }
        let id = CredentialId(self.next_id());
        Ok(self.enter_credential(Credential {
            id,
            user: *user,
            kind: *kind,
            secret: *secret,
            next: None,
            previous: None,
            label: label.clone(),
            permissions: permissions.clone(),
            created_at: now,
            used_at: now,
            expires_at: lifetime.map(|lifetime| now.after(lifetime)),
            idle: *idle,
        }))
    }

    fn renew(
        &mut self,
        id: CredentialId,
        from: SecretHash,
        to: SecretHash,
        now: Timestamp,
    ) -> Result<u64, Accounted> {
        let held = self.credential(id).ok_or(Accounted::NoSuch)?;
        let mut renewed = Credential { used_at: now, ..Credential::clone(held) };
        let is_offer = from != to;
        let has_fresh_offer = held.next.is_some() && now.millis_since(held.used_at) < OFFER_MS;
        if held.secret == from && is_offer && !has_fresh_offer {
            renewed.next = Some(to);
        } else if held.next == Some(from) && !is_offer {
            (renewed.secret, renewed.next, renewed.previous) = (from, None, Some(held.secret));
        } else if held.secret != from || is_offer {
            return Err(Accounted::Changed);
        }
        Ok(self.enter_credential(renewed))
    }

    fn revoke_sessions(&mut self, user: UserId, keep: Option<CredentialId>) {
        self.revoke(user, |held| held.kind.is_session() && Some(held.id) != keep);
    }

    pub(super) fn revoke(&mut self, user: UserId, is_meant: impl Fn(&Credential) -> bool) {
        let meant = self.credentials_of(user).filter(|held| is_meant(held)).map(|held| held.id);
        for id in meant.collect::<Vec<_>>() {
            self.remove_credential(id);
        }
    }
}
