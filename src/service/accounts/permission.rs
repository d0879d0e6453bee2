//! Checks permissions before an operation.
//!
//! The store judges reads and commands itself. This file covers two more cases:
//!
//! * Operations outside the store (members, snapshots, figures of the node) are judged here.
//! * A transaction that would be refused is not proposed, or anybody could fill the log.
//!
//! A refusal counts only after a barrier: this node may not know yet of a user who was added elsewhere. A permission
//! counts at once only where the store judges again.

use std::sync::Arc;

use tokio::time::Instant;

use crate::model::{
    Answer, Command, Database, Denial, Level, Outcome, Principal, Query, Role, Transaction, UserName,
};
use crate::raft::{Consistency, Read, ReadError, Reply};
use crate::service::{Error, Kv, Part, Share};

const STALE: Error = Error::Unavailable(
    "this node has had no contact with a leader for auth.max_stale_ms, so it cannot verify the session",
);

impl Kv {
    /// The principal of a request without a login.
    pub fn nobody(&self) -> Principal {
        if self.config.accounts.required { Principal::STRANGER } else { Principal::Anonymous }
    }

    /// Whether `principal` is an admin. For operations outside the store.
    ///
    /// # Errors
    /// [`Error::Unauthenticated`], [`Error::Forbidden`]; and [`Error::NoLeader`], because only a leader can confirm
    /// that the session is still valid. The node's own machine needs no leader.
    pub async fn administers(&self, principal: &Principal) -> Result<(), Error> {
        if *principal == Principal::Node {
            return Ok(());
        }
        let leader = match self.node.has_heard_leader(self.config.accounts.max_stale) {
            true => self.node.barrier(Consistency::Linearizable, self.patience()).await.err(),
            false => Some(ReadError::NoLeader),
        };
        let (judged, is_empty) = self.node.known_accounts(|accounts, now| {
            (accounts.rights(principal, now).as_role(Role::Admin), accounts.is_empty())
        });
        judged?;
        leader.filter(|_| !is_empty).map_or(Ok(()), |error| Err(error.into()))
    }

    /// Whether this node knows `principal`. For its figures and the state of the cluster, needed most without a leader.
    pub fn knows(&self, principal: &Principal) -> Result<(), Error> {
        if *principal == Principal::Anonymous && !self.node.has_users() {
            return Ok(());
        }
        self.node.known_accounts(|accounts, now| accounts.rights(principal, now).as_role(Role::Reader))?;
        Ok(())
    }

    /// Whether a client may send a body. This needs no look at the accounts: [`Kv::identify`] has just found the
    /// credentials, and the operation checks them again.
    pub fn admits(&self, principal: &Principal) -> Result<(), Error> {
        let is_known = match principal {
            Principal::Node | Principal::Credential(_) => true,
            Principal::Anonymous => !self.node.has_users(),
            Principal::Password { .. } => *principal != Principal::STRANGER,
        };
        if is_known { Ok(()) } else { Err(Error::Unauthenticated) }
    }

    /// As [`Kv::administers`], but at once, for operations of this node alone. A former admin can go on for
    /// `auth.max_stale_ms` at most.
    pub fn trusts(&self, principal: &Principal) -> Result<(), Error> {
        self.node.known_accounts(|accounts, now| accounts.rights(principal, now).as_role(Role::Admin))?;
        match !self.node.has_users() || self.node.has_heard_leader(self.config.accounts.max_stale) {
            true => Ok(()),
            false => Err(Error::NoLeader),
        }
    }

    /// The name of the user behind `principal`, if this node knows it.
    pub fn name_of(&self, principal: &Principal) -> Option<String> {
        self.node.known_accounts(|accounts, now| {
            accounts.rights(principal, now).user().map(|user| user.name.to_string())
        })
    }

    /// Whether this node knows a user of this name.
    pub fn has_user(&self, name: &str) -> bool {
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

    /// Reads on behalf of `principal`, and notes the use of the keys.
    pub(crate) async fn look(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, Error> {
        let read = self.peek(principal, query, consistency, deadline, true).await?;
        self.node.note_use(&read.answer);
        Ok(read)
    }

    /// Reads keys of this shard.
    pub(crate) async fn read_here(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, Error> {
        self.check_staleness(consistency)?;
        if self.node.level() < Level::TYPES {
            self.require_database(last_database(query)).await?;
        }
        let read = self.node.peek_keys(principal, query, consistency, deadline).await?;
        match denied(&read.answer) {
            Some(denial) => Err(denial.into()),
            None => Ok(read),
        }
    }

    /// Writes keys of this shard.
    pub(crate) async fn write_here(
        &self,
        transaction: Arc<Transaction>,
        reads: Vec<(usize, Query)>,
        deadline: Instant,
    ) -> Result<Reply, Error> {
        if self.node.level() < Level::TYPES && transaction.has_other_database() {
            Box::pin(self.require_types("a database other than 0")).await?;
        }
        let needs_look = transaction.principal != Principal::Anonymous || self.node.has_users();
        if needs_look && self.refusal(&transaction, &reads).is_some() {
            self.node.barrier(Consistency::Linearizable, deadline).await?;
            self.refusal(&transaction, &reads).map_or(Ok(()), |denial| Err(Error::from(denial)))?;
        }
        Share::grow(Part::Values, self.limit_write(&transaction, &reads)?, deadline).await?;
        let has_commands = !transaction.commands.is_empty();
        let reply = if transaction.commands.iter().any(|command| matches!(command, Command::Clear)) {
            let principal = transaction.principal;
            let has_cleared = |reply: &Reply| {
                reply.outcomes.iter().any(|outcome| matches!(outcome, Outcome::Cleared { .. }))
            };
            // Boxed, so that the future of every other write stays small.
            Box::pin(self.audited_clear(
                principal,
                self.node.transact_shared(transaction, reads, deadline),
                has_cleared,
            ))
            .await?
        } else {
            self.node.transact_shared(transaction, reads, deadline).await?
        };
        check_reply(reply, has_commands)
    }

    fn refusal(&self, transaction: &Transaction, reads: &[(usize, Query)]) -> Option<Denial> {
        self.node.known_accounts(|accounts, now| accounts.refusal(transaction, reads, now))
    }
}

/// Turns the denials in the reply to a transaction into errors.
pub(crate) fn check_reply(reply: Reply, has_commands: bool) -> Result<Reply, Error> {
    if reply.outcomes.first() == Some(&Outcome::Denied(Denial::Misrouted)) {
        return Err(Error::Misrouted);
    }
    match reply.answers.iter().find_map(denied) {
        // The permissions changed on the way. Commands before the denied read may have run.
        Some(_) if has_commands => Err(Error::UnknownOutcome),
        Some(denial) => Err(denial.into()),
        None => Ok(reply),
    }
}

/// The highest database that a query reads.
fn last_database(query: &Query) -> Database {
    match query {
        Query::Get(key) | Query::Describe(key) => key.database(),
        Query::Scan { .. } => Database::DEFAULT,
        Query::Many(queries) => queries.iter().map(last_database).max().unwrap_or_default(),
    }
}

/// The denial in an answer, if there is one.
fn denied(answer: &Answer) -> Option<Denial> {
    match answer {
        Answer::Denied(denial) => Some(*denial),
        Answer::Many(answers) => answers.iter().find_map(denied),
        Answer::Value(_) | Answer::Item(_) | Answer::Page(_) | Answer::Collection(_) => None,
    }
}
