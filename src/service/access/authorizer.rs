//! Checks permissions before an operation.
//!
//! The store judges reads and commands itself. The service covers two more cases:
//!
//! * Operations outside the store (members, snapshots, figures of the node) are judged here.
//! * A transaction that would be refused is not proposed, or anybody could fill the log.
//!
//! A refusal counts only after a barrier: this node may not know yet of a user who was added elsewhere. A permission
//! counts at once only where the store judges again.

use std::sync::Arc;
use std::sync::OnceLock;

use tokio::time::Instant;

use super::configured::ConfiguredUsers;
use crate::engine::commands::{
    Call, Failure, Refusal, Spec, check_admin, check_keys, check_restrictions, refusal,
};
use crate::engine::store::Permit;
use crate::model::{Access, Patterns, Principal, Role, Scope, UserName};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Node, ReadError};
use crate::service::config::Config;
use crate::service::error::Error;

const STALE: Error = Error::Unavailable(
    "this node has had no contact with a leader for auth.max_stale_ms, so it cannot verify the session",
);

/// Checks rights by the accounts that this node has.
pub(crate) struct Authorizer {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    /// Set only in a node that runs as `redis-server`.
    pub(in crate::service) configured: OnceLock<ConfiguredUsers>,
}

impl Authorizer {
    /// Whether the configuration demands a login, also of a cluster without users.
    pub(in crate::service) fn requires_login(&self) -> bool {
        self.config.accounts.required || self.configured.get().is_some_and(ConfiguredUsers::needs_login)
    }

    /// The principal of a request without a login.
    pub(crate) fn nobody(&self) -> Principal {
        match self.configured.get() {
            _ if self.config.accounts.required => Principal::STRANGER,
            None => Principal::Anonymous,
            Some(configured) if configured.is_default_pending() || configured.needs_login() => {
                Principal::STRANGER
            }
            Some(_) => self.open_default_user().unwrap_or(Principal::Anonymous),
        }
    }

    /// The stored user `default`, if it needs no password on this node.
    pub(crate) fn open_default_user(&self) -> Option<Principal> {
        let configured =
            self.configured.get().filter(|configured| !configured.needs_login() && self.node.has_users())?;
        let is_declared = configured.is_default_declared();
        self.node.known_accounts(|accounts, _| {
            let user =
                accounts.find_user(&configured.default_name).filter(|user| !user.permissions.is_off())?;
            let is_open = user.password.as_ref()?.is_placeholder() && user.is_declared() == is_declared;
            is_open.then_some(Principal::Password { user: user.id, epoch: user.epoch })
        })
    }

    /// As [`Authorizer::nobody`], for the protocols that obey neither ACL rules nor `nopass`.
    pub(crate) fn nobody_without_rules(&self) -> Principal {
        let principal = self.nobody();
        let has_rules = self.configured.get().is_some_and(|configured| {
            configured.is_default_declared()
                || self.node.known_accounts(|accounts, now| {
                    accounts
                        .rights(&principal, now)
                        .user()
                        .is_some_and(|user| user.permissions.has_acl_rules())
                })
        });
        if has_rules { Principal::STRANGER } else { principal }
    }

    /// Whether `principal` is an admin. For operations outside the store.
    ///
    /// # Errors
    /// [`Error::Unauthenticated`], [`Error::Forbidden`]; and [`Error::NoLeader`], because only a leader can confirm
    /// that the session is still valid. The node's own machine needs no leader.
    pub(crate) async fn administers(&self, principal: &Principal) -> Result<(), Error> {
        self.administers_by(principal, None).await
    }

    /// As [`Authorizer::administers`], but ACL rules that name `command` suffice too.
    pub(crate) async fn administers_by(
        &self,
        principal: &Principal,
        command: Option<&Spec>,
    ) -> Result<(), Error> {
        if *principal == Principal::Node {
            return Ok(());
        }
        let leader = match self.node.has_heard_leader(self.config.accounts.max_stale) {
            true => self.node.reads().barrier(Consistency::Linearizable, self.config.deadline()).await.err(),
            false => Some(ReadError::NoLeader),
        };
        let (judged, is_empty) = self.node.known_accounts(|accounts, now| {
            (check_admin(accounts.rights(principal, now), command), accounts.is_empty())
        });
        judged?;
        leader.filter(|_| !is_empty).map_or(Ok(()), |error| Err(error.into()))
    }

    /// Whether this node knows `principal`. For its figures and the state of the cluster, needed most without a leader.
    pub(crate) fn knows(&self, principal: &Principal) -> Result<(), Error> {
        if *principal == Principal::Anonymous && !self.node.has_users() {
            return Ok(());
        }
        self.node.known_accounts(|accounts, now| accounts.rights(principal, now).as_role(Role::Reader))?;
        Ok(())
    }

    /// Whether a client may send a body. This needs no look at the accounts: `Accounts::identify` has just found the
    /// credentials, and the operation checks them again.
    pub(crate) fn admits(&self, principal: &Principal) -> Result<(), Error> {
        let is_known = match principal {
            Principal::Node | Principal::Credential(_) => true,
            Principal::Anonymous => !self.node.has_users(),
            Principal::Password { .. } => *principal != Principal::STRANGER,
        };
        if is_known { Ok(()) } else { Err(Error::Unauthenticated) }
    }

    /// As [`Authorizer::administers`], but at once, for operations of this node alone. A former admin can go on for
    /// `auth.max_stale_ms` at most.
    pub(crate) fn trusts(&self, principal: &Principal) -> Result<(), Error> {
        self.trusts_with(principal, None)
    }

    /// As [`Authorizer::trusts`], but ACL rules that name `command` suffice too.
    pub(crate) fn trusts_with(&self, principal: &Principal, command: Option<&Spec>) -> Result<(), Error> {
        self.node.known_accounts(|accounts, now| check_admin(accounts.rights(principal, now), command))?;
        match !self.node.has_users() || self.node.has_heard_leader(self.config.accounts.max_stale) {
            true => Ok(()),
            false => Err(Error::NoLeader),
        }
    }

    /// The name of the user behind `principal`, if this node knows it.
    pub(crate) fn name_of(&self, principal: &Principal) -> Option<String> {
        self.node.known_accounts(|accounts, now| {
            accounts.rights(principal, now).user().map(|user| user.name.to_string())
        })
    }

    /// The number and the label of a principal's token. Empty for any other login.
    pub(in crate::service) fn token_of(&self, principal: &Principal) -> String {
        self.node.known_accounts(|accounts, _| accounts.token_of(principal)).unwrap_or_default()
    }

    /// Whether this node knows a user of this name.
    pub(crate) fn has_user(&self, name: &str) -> bool {
        let name = UserName::new(name);
        name.is_ok_and(|name| self.node.known_accounts(|accounts, _| accounts.find_user(&name).is_some()))
    }

    /// Rejects a stale read if this node may have missed the end of a login.
    pub(crate) fn check_staleness(&self, consistency: Consistency) -> Result<(), Error> {
        let is_unverified = consistency == Consistency::Stale
            && self.node.has_users()
            && !self.node.has_heard_leader(self.config.accounts.max_stale);
        if is_unverified { Err(STALE) } else { Ok(()) }
    }

    /// The reason for which `principal` may not run a command, as far as this node knows.
    pub(crate) fn command_refusal<'a>(
        &self,
        principal: &Principal,
        call: &'a Call<'_>,
    ) -> Option<Refusal<'a>> {
        let permit = self.node.known_accounts(|accounts, now| accounts.rights(principal, now).permit());
        refusal(permit.rights(), call)
    }

    /// Checks a command against the ACL rules that this node knows for `principal`.
    pub(crate) fn check_restrictions(&self, principal: &Principal, call: &Call<'_>) -> Result<(), Failure> {
        self.restricted(principal).map_or(Ok(()), |permit| check_restrictions(permit.rights(), call))
    }

    /// Whether commands may reach the store as a plan. The store checks only keys then, and takes every write for a read too.
    pub(crate) fn allows_plan(&self, principal: &Principal, calls: &[Call<'_>]) -> bool {
        self.restricted(principal).is_none_or(|permit| {
            !permit.rights().patterns().is_some_and(Patterns::has_write_only_keys)
                && calls.iter().all(|call| check_restrictions(permit.rights(), call).is_ok())
        })
    }

    /// The rights of `principal`, if it has ACL rules.
    fn restricted(&self, principal: &Principal) -> Option<Permit> {
        if *principal == Principal::Anonymous {
            return None;
        }
        self.node.known_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            rights.restrictions().map(|_| rights.permit())
        })
    }

    /// Checks the right of a blocked client to its keys, by the accounts that this node has.
    pub(crate) fn may_wait(&self, principal: &Principal, call: &Call<'_>) -> Result<(), Error> {
        if *principal == Principal::Anonymous && !self.node.has_users() {
            return Ok(());
        }
        Ok(self.node.known_accounts(|accounts, now| check_keys(accounts.rights(principal, now), call))?)
    }

    /// Rejects a listing or a watch of a prefix that no grant touches. Call it after the read, so that it also sees a
    /// grant that was withdrawn before that read.
    pub(in crate::service) async fn may_list(
        &self,
        principal: &Principal,
        prefix: &[u8],
        consistency: Consistency,
    ) -> Result<(), Error> {
        let check =
            || self.node.known_accounts(|accounts, now| accounts.rights(principal, now).on_listing(prefix));
        if check().is_ok() {
            return Ok(());
        }
        // Another shard may have served the read, so this node may lack a new grant.
        boxed(self.node.reads().barrier(consistency, self.config.deadline())).await?;
        Ok(check()?)
    }

    /// Whether `principal` may read every key, and so the commands of other clients.
    pub(crate) fn reads_all_keys(&self, principal: &Principal) -> bool {
        self.node
            .known_accounts(|accounts, now| accounts.rights(principal, now).on_all_keys(Access::Read).is_ok())
    }

    /// Whether `principal` may write a key, or for `None` has a role that writes. This only selects the controls of
    /// a page: the store checks each write.
    pub(crate) fn may_write(&self, principal: &Principal, key: Option<&[u8]>) -> bool {
        self.node.known_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            key.map_or_else(|| rights.as_role(Role::Editor), |key| rights.on_key(Access::Write, key)).is_ok()
        })
    }

    /// Waits until this node can serve a read of that consistency, if `principal` may read.
    pub(crate) async fn settle(&self, principal: &Principal, consistency: Consistency) -> Result<(), Error> {
        self.node.reads().barrier(consistency, Instant::now() + self.config.request_timeout).await?;
        self.knows(principal)
    }

    /// Checks the right to subscribe. Each message is checked too.
    pub(crate) fn may_subscribe(&self, principal: &Principal, scope: Scope, name: &[u8]) -> bool {
        self.node.known_accounts(|accounts, now| {
            accounts.rights(principal, now).on_subscription(scope, name).is_ok()
        })
    }
}
