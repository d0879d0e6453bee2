//! The public operations on accounts and permissions.

use std::net::IpAddr;

use super::parts::Kv;
use crate::auth::{Hidden, Presented};
use crate::history::Audit;
use crate::model::{CredentialId, Principal, Timestamp, UserName};
use crate::raft::Consistency;
use crate::service::accounts::{
    CredentialView, Credentials, Door, Identity, Me, NewToken, NewUser, UserChange, UserView,
};
use crate::service::caller::{Caller, Origin, SessionChange};
use crate::service::error::Error;

impl Kv {
    /// The newest entries of the node's audit trail that are older than `before`, newest first. For admins.
    pub async fn audit(
        &self,
        principal: &Principal,
        before: Option<Timestamp>,
        most: usize,
    ) -> Result<Vec<Audit>, Error> {
        self.audit.audit(principal, before, most).await
    }

    /// The caller's user, as far as this node knows; `None` where nobody needs to log in.
    pub fn known_user(&self, principal: &Principal) -> Option<UserView> {
        self.accounts.known_user(principal)
    }

    /// The caller.
    pub async fn me(&self, principal: &Principal) -> Result<Me, Error> {
        self.accounts.me(principal).await
    }

    /// The caller's sessions and tokens, newest first. Admins may name another user.
    pub async fn credentials(
        &self,
        principal: &Principal,
        of: Option<&UserName>,
    ) -> Result<Vec<CredentialView>, Error> {
        self.accounts.credentials(principal, of).await
    }

    /// Makes a token for the caller; admins may name another user. Returns the token's text. No node stores it, so
    /// nobody can see it again.
    pub async fn create_token(
        &self,
        caller: &Caller,
        of: Option<&UserName>,
        new: NewToken,
    ) -> Result<(CredentialView, Hidden<String>), Error> {
        self.accounts.create_token(&caller.into(), of, new).await
    }

    /// Ends a session or a token of the caller. Admins can end anybody's.
    pub async fn revoke(&self, caller: &Caller, id: CredentialId) -> Result<(), Error> {
        self.accounts.revoke(&caller.into(), id).await
    }

    /// Ends all other sessions of the caller.
    pub async fn revoke_others(&self, caller: &Caller) -> Result<(), Error> {
        self.accounts.revoke_others(&caller.into()).await
    }

    /// Keeps the node unready until [`Kv::begin_with_admin`] succeeds, so that clients of a ready node can log in.
    pub fn await_admin(&self) {
        self.accounts.await_admin()
    }

    /// Makes an admin called `name` if there is no user. Returns once there is one. All nodes try, and one succeeds.
    pub async fn begin_with_admin(&self, name: &str, password: Hidden<String>) -> Result<(), Error> {
        self.accounts.begin_with_admin(name, password).await
    }

    /// Identifies a caller by a session or a token. Each operation checks the permissions itself.
    pub async fn identify(&self, presented: &Presented, address: Option<IpAddr>) -> Result<Identity, Error> {
        self.accounts.identify(presented, address).await
    }

    /// Identifies a Redis client by name and password, or by a token in place of the password. A token needs no name.
    pub async fn authenticate(
        &self,
        origin: &Origin,
        name: Option<&str>,
        password: Hidden<String>,
    ) -> Result<Principal, Error> {
        self.accounts.authenticate(origin, name, password).await
    }

    /// The rules for clients without a session.
    pub fn door(&self) -> Door {
        self.accounts.door()
    }

    /// Begins a session.
    ///
    /// # Errors
    /// [`Error::WrongPassword`] for a wrong name too; [`Error::RateLimited`] after several failures.
    pub async fn login(&self, origin: &Origin, shown: Credentials) -> Result<SessionChange, Error> {
        Ok(self.accounts.login(origin, shown).await?.0)
    }

    /// Makes an account and logs in. The first one is an admin.
    pub async fn register(&self, origin: &Origin, wanted: Credentials) -> Result<SessionChange, Error> {
        self.accounts.register(origin, wanted).await
    }

    /// Ends the caller's session or token on all nodes.
    pub async fn logout(&self, caller: &Caller) -> Result<SessionChange, Error> {
        self.accounts.logout(&caller.into()).await
    }

    /// Changes the caller's password. All old sessions end, and a new one begins.
    pub async fn change_password(
        &self,
        caller: &Caller,
        old: Hidden<String>,
        new: Hidden<String>,
    ) -> Result<SessionChange, Error> {
        self.accounts.change_password(&caller.into(), old, new).await
    }

    /// The principal of a request without a login.
    pub fn nobody(&self) -> Principal {
        self.access.nobody_without_rules()
    }

    /// Whether `principal` is an admin. For operations outside the store.
    pub async fn administers(&self, principal: &Principal) -> Result<(), Error> {
        self.access.administers(principal).await
    }

    /// Whether this node knows `principal`. For its figures and the state of the cluster, needed most without a leader.
    pub fn knows(&self, principal: &Principal) -> Result<(), Error> {
        self.access.knows(principal)
    }

    /// Whether a client may send a body. This needs no look at the accounts: [`Kv::identify`] has just found the
    /// credentials, and the operation checks them again.
    pub fn admits(&self, principal: &Principal) -> Result<(), Error> {
        self.access.admits(principal)
    }

    /// As [`Kv::administers`], but at once, for operations of this node alone. A former admin can go on for
    /// `auth.max_stale_ms` at most.
    pub fn trusts(&self, principal: &Principal) -> Result<(), Error> {
        self.access.trusts(principal)
    }

    /// The name of the user behind `principal`, if this node knows it.
    pub fn name_of(&self, principal: &Principal) -> Option<String> {
        self.access.name_of(principal)
    }

    /// Whether this node knows a user of this name.
    pub fn has_user(&self, name: &str) -> bool {
        self.access.has_user(name)
    }

    /// Users in the order of their names, behind `after`.
    pub async fn users(
        &self,
        principal: &Principal,
        after: Option<&UserName>,
        most: usize,
    ) -> Result<Vec<UserView>, Error> {
        self.accounts.users(principal, after, most).await
    }

    /// A user.
    pub async fn user(&self, principal: &Principal, name: &UserName) -> Result<UserView, Error> {
        self.accounts.user(principal, name).await
    }

    /// Adds a user. The first one is an admin whatever `new` says.
    pub async fn add_user(&self, caller: &Caller, new: NewUser) -> Result<UserView, Error> {
        self.accounts.add_user(&caller.into(), new).await
    }

    /// Changes a user.
    pub async fn change_user(
        &self,
        caller: &Caller,
        name: &UserName,
        change: UserChange,
    ) -> Result<UserView, Error> {
        self.accounts.change_user(&caller.into(), name, change).await
    }

    /// Removes a user, with all sessions and tokens.
    pub async fn remove_user(&self, caller: &Caller, name: &UserName) -> Result<(), Error> {
        self.accounts.remove_user(&caller.into(), name).await
    }

    /// Waits until this node can serve a read of that consistency, if `principal` may read.
    pub async fn settle(&self, principal: &Principal, consistency: Consistency) -> Result<(), Error> {
        self.access.settle(principal, consistency).await
    }
}
