//! Sessions and tokens of a user.

use std::sync::Arc;

use super::login::{Accounts, label};
use super::views::{CredentialView, Me, UserView};
use crate::engine::store;
use crate::engine::store::Rights;
use crate::model::{
    AccountChange, CredentialId, CredentialKind, NewCredential, Permissions, Principal, Role, Ttl, User,
    UserId, UserName,
};
use crate::platform::auth::{Hidden, Secret};
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::error::Error;

/// A token to be made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewToken {
    /// The user's name for it.
    pub(crate) label: String,
    /// Its permissions, limited by those of its user.
    pub(crate) permissions: Permissions,
    /// Its lifetime; for ever if absent.
    pub(crate) lifetime: Option<Ttl>,
}

impl Accounts {
    /// The caller's user, as far as this node knows; `None` where nobody needs to log in.
    pub(crate) fn known_user(&self, principal: &Principal) -> Option<UserView> {
        self.node.known_accounts(|accounts, now| {
            accounts.rights(principal, now).user().map(|user| UserView::new(user, self.node.clock_offset()))
        })
    }

    /// The caller.
    pub(crate) async fn me(&self, principal: &Principal) -> Result<Me, Error> {
        let me = self.look_at_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            rights.as_role(crate::model::Role::Reader)?;
            let current = credential_of(principal);
            let held = current.and_then(|id| accounts.credential(id));
            Ok(Me {
                user: rights.user().map(|user| UserView::new(user, self.node.clock_offset())),
                credential: held
                    .zip(rights.user())
                    .map(|(held, user)| CredentialView::new(held, user, current, self.node.clock_offset())),
            })
        });
        me.await
    }

    /// The caller's sessions and tokens, newest first. Admins may name another user.
    pub(crate) async fn credentials(
        &self,
        principal: &Principal,
        of: Option<&UserName>,
    ) -> Result<Vec<CredentialView>, Error> {
        let current = credential_of(principal);
        let found = self.look_at_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            let user = subject(accounts, &rights, of)?;
            let held = accounts.credentials_of(user.id).filter(|held| !held.has_ended(now));
            Ok(held
                .map(|held| CredentialView::new(held, user, current, self.node.clock_offset()))
                .collect::<Vec<_>>())
        });
        let mut found = found.await?;
        found.reverse();
        Ok(found)
    }

    /// Makes a token for the caller; admins may name another user. Returns the token's text. No node stores it, so
    /// nobody can see it again.
    pub(crate) async fn create_token(
        &self,
        caller: &Requester,
        of: Option<&UserName>,
        new: NewToken,
    ) -> Result<(CredentialView, Hidden<String>), Error> {
        let user = self.look_at_accounts(|accounts, now| {
            let rights = accounts.rights(&caller.principal, now);
            let user = subject(accounts, &rights, of)?;
            Ok(Arc::clone(user))
        });
        let (user, secret) = (user.await?, Secret::random());
        let label = label(&new.label);
        if label.is_empty() {
            return Err(Error::InvalidArgument("a token needs a name".to_owned()));
        }
        let issue = AccountChange::Issue(Box::new(NewCredential {
            user: user.id,
            kind: CredentialKind::Token,
            secret: secret.hash(),
            label: label.clone(),
            // A later promotion of the user gives the token no higher role.
            permissions: new.permissions.with_role(new.permissions.role().min(user.permissions.role())),
            lifetime: new.lifetime,
            idle: None,
        }));
        let id = CredentialId(self.account(caller, issue).await?);
        // Afterwards, for the id. A client that hangs up before gets no secret, so nobody can use that token.
        self.audit.note(caller, "token-create", &format!("token {id} ({label}) of {}", user.name));
        // Another node may have applied the change before this one.
        let find = |accounts: &store::Accounts, _| accounts.credential(id).cloned();
        let held = self.node.accounts(Consistency::Linearizable, self.config.deadline(), find).await;
        let held = held.ok().flatten().ok_or(Error::UnknownOutcome)?;
        Ok((CredentialView::new(&held, &user, None, self.node.clock_offset()), secret.text(id)))
    }

    /// Ends a session or a token of the caller. Admins can end anybody's.
    pub(crate) async fn revoke(&self, caller: &Requester, id: CredentialId) -> Result<(), Error> {
        // A request that would be refused stays out of the log and the audit trail.
        let allowed = self.look_at_accounts(|accounts, now| {
            let rights = accounts.rights(&caller.principal, now);
            rights.as_role(Role::Reader)?;
            let owner = accounts.credential(id).ok_or(Error::NoSuchAccount)?.user;
            if caller.credential() == Some(id) { Ok(()) } else { may_manage(&rights, owner) }
        });
        allowed.await?;
        let write = self.account(caller, AccountChange::Revoke(id));
        self.audit.audited(caller, "revoke", &format!("session or token {id}"), write).await?;
        Ok(())
    }

    /// Ends all other sessions of the caller.
    pub(crate) async fn revoke_others(&self, caller: &Requester) -> Result<(), Error> {
        let user = self.look_at_accounts(|accounts, now| {
            let rights = accounts.rights(&caller.principal, now);
            Ok(subject(accounts, &rights, None)?.id)
        });
        let (user, keep) = (user.await?, caller.credential());
        let write = self.account(caller, AccountChange::RevokeSessions { user, keep });
        self.audit.audited(caller, "revoke", "all other sessions", write).await?;
        Ok(())
    }

    /// Reads the accounts with a linearizable read.
    pub(super) async fn look_at_accounts<T>(
        &self,
        look: impl FnOnce(&store::Accounts, crate::model::Timestamp) -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.node.accounts(Consistency::Linearizable, self.config.deadline(), look).await?
    }
}

/// The user called `name`, or else the caller, if the caller may decide on that account. Only admins learn that a name
/// has no user.
fn subject<'a>(
    accounts: &'a store::Accounts,
    rights: &Rights<'a>,
    name: Option<&UserName>,
) -> Result<&'a Arc<User>, Error> {
    let user = match name {
        Some(name) => accounts.find_user(name),
        None => Some(rights.user().ok_or(Error::Unauthenticated)?),
    };
    let Some(user) = user else {
        rights.as_role(Role::Admin)?;
        return Err(Error::NoSuchAccount);
    };
    may_manage(rights, user.id)?;
    Ok(user)
}

/// Checks the right to manage the sessions and tokens of a user.
fn may_manage(rights: &Rights<'_>, user: UserId) -> Result<(), Error> {
    let is_own = rights.user().is_some_and(|own| own.id == user);
    rights.on_account(user).map_err(|denial| if is_own { Error::NeedsSession } else { denial.into() })
}

fn credential_of(principal: &Principal) -> Option<CredentialId> {
    match principal {
        Principal::Credential(id) => Some(*id),
        _ => None,
    }
}
