//! The checks of accounts and permissions that all front-ends share.

use super::parts::Kv;
use crate::model::Principal;
use crate::service::accounts::{Credentials, Door, UserView};
use crate::service::caller::{Origin, SessionChange};
use crate::service::error::Error;

impl Kv {
    /// The caller's user, as far as this node knows; `None` where nobody needs to log in.
    pub(crate) fn known_user(&self, principal: &Principal) -> Option<UserView> {
        self.accounts.known_user(principal)
    }

    /// Keeps the node unready until [`Accounts::begin_with_admin`](crate::service::accounts::Accounts::begin_with_admin) succeeds, so that clients of a ready node can log in.
    pub(crate) fn await_admin(&self) {
        self.accounts.await_admin()
    }

    /// The rules for clients without a session.
    pub(crate) fn door(&self) -> Door {
        self.accounts.door()
    }

    /// Begins a session.
    ///
    /// # Errors
    /// [`Error::WrongPassword`] for a wrong name too; [`Error::RateLimited`] after several failures.
    pub(crate) async fn login(&self, origin: &Origin, shown: Credentials) -> Result<SessionChange, Error> {
        Ok(self.accounts.login(origin, shown).await?.0)
    }

    /// The principal of a request without a login.
    pub(crate) fn nobody(&self) -> Principal {
        self.access.nobody_without_rules()
    }

    /// Whether this node knows `principal`. For its figures and the state of the cluster, needed most without a leader.
    pub(crate) fn knows(&self, principal: &Principal) -> Result<(), Error> {
        self.access.knows(principal)
    }

    /// Whether a client may send a body. This needs no look at the accounts: the front-end has just found the
    /// credentials, and the operation checks them again.
    pub(crate) fn admits(&self, principal: &Principal) -> Result<(), Error> {
        self.access.admits(principal)
    }

    /// The name of the user behind `principal`, if this node knows it.
    pub(crate) fn name_of(&self, principal: &Principal) -> Option<String> {
        self.access.name_of(principal)
    }

    /// Whether this node knows a user of this name.
    pub(crate) fn has_user(&self, name: &str) -> bool {
        self.access.has_user(name)
    }
}
