//! [`Keys`], and its operations on one string.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;

use crate::model::{
    Answer, Check, Command, Condition, Database, Expiry, Key, Mode, Outcome, Principal, Query, StoreLimits,
    Transaction, Version,
};
use crate::platform::boxed::boxed;
use crate::raft::{Node, Reply};
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::config::Config;
use crate::service::context::{Context, Requester};
use crate::service::error::{Error, NOT_AN_INTEGER, OVERFLOW};
use crate::service::execute::Executor;
use crate::service::failover::Failover;
use crate::service::request::{
    Countdown, Delete, Describe, Entry, Expire, Get, Incr, Precondition, Put, Sum, Written, remaining,
};
use crate::service::routing::Router;
use crate::service::shards::Shards;
use crate::service::stats::{Counters, StatsHistory, Timed};

/// The operations on keys, for every front-end.
pub(crate) struct Keys {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) failover: Arc<Failover>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) executor: Arc<Executor>,
    pub(in crate::service) router: Arc<Router>,
    pub(in crate::service) counters: Arc<Counters>,
    pub(in crate::service) past: Option<Arc<StatsHistory>>,
}

impl Keys {
    /// Reads a string. [`Error::NotFound`] if there is none, [`Error::WrongType`] for a collection.
    pub(crate) async fn get(&self, caller: &Requester, request: Get) -> Result<Entry, Error> {
        let mut timed = self.begin(&self.counters.get, "get", caller, Some(&request.key));
        let context = &timed.context;
        let query = Query::Get(request.key);
        let read = self.read(context, &query, request.consistency, true).await?;
        let found = match read.answer {
            Answer::Value(found) => found,
            Answer::Collection(_) => return Err(Error::WrongType),
            _ => return Err(Error::unexpected("the answer to a get")),
        };
        self.counters.looked_up(found.is_some());
        let Some(found) = found else { return Err(self.absent(context, &query, read.now).await) };
        timed.bytes = found.value.len() as u64;
        Ok(Entry { value: found.value, version: found.version, ttl_ms: remaining(found.deadline, read.now) })
    }

    /// Reads a key's time to live. [`Error::NotFound`] if there is none.
    pub(crate) async fn ttl(&self, caller: &Requester, request: Describe) -> Result<Countdown, Error> {
        let timed = self.begin(&self.counters.ttl, "ttl", caller, Some(&request.key));
        let context = &timed.context;
        let query = Query::Describe(request.key);
        let read = self.look(context, &query, request.consistency).await?;
        let Answer::Item(item) = read.answer else { return Err(Error::unexpected("the answer to a ttl")) };
        let Some(item) = item else { return Err(self.absent(context, &query, read.now).await) };
        Ok(Countdown {
            ttl_ms: remaining(item.deadline, read.now),
            expires_at: item.deadline,
            version: item.version,
        })
    }

    /// Writes a value.
    pub(crate) async fn put(&self, caller: &Requester, request: Put) -> Result<Written, Error> {
        let mut timed = self.begin(&self.counters.set, "set", caller, Some(&request.key));
        let context = &timed.context;
        let Put { key, value, expiry, condition } = request;
        timed.bytes = value.len() as u64;
        let set = |condition| {
            let (key, value) = (key.clone(), value.clone());
            single(&caller.principal, Command::Set { key, value, expiry, condition })
        };
        match only(self.attempt(context, condition, set).await?.outcomes)? {
            Outcome::Written { version, created, .. } => Ok(Written { version, created }),
            Outcome::Unmet { version } => Err(Error::PreconditionFailed { version }),
            Outcome::ValueTooLarge => Err(Error::ValueTooLarge { limit_bytes: self.node.max_value_bytes() }),
            Outcome::OutOfMemory => Err(self.full_store(&key)),
            _ => Err(Error::unexpected("the outcome of a put")),
        }
    }

    /// Removes a key. [`Error::NotFound`] if there is none.
    pub(crate) async fn delete(&self, caller: &Requester, request: Delete) -> Result<(), Error> {
        let timed = self.begin(&self.counters.delete, "delete", caller, Some(&request.key));
        let context = &timed.context;
        let Delete { key, condition } = request;
        let delete = |condition| single(&caller.principal, Command::Delete { key: key.clone(), condition });
        match only(self.attempt(context, condition, delete).await?.outcomes)? {
            Outcome::Deleted => Ok(()),
            Outcome::Absent => Err(Error::NotFound(None)),
            Outcome::Unmet { version } => Err(Error::PreconditionFailed { version }),
            _ => Err(Error::unexpected("the outcome of a delete")),
        }
    }

    /// Adds to a number.
    pub(crate) async fn incr(&self, caller: &Requester, request: Incr) -> Result<Sum, Error> {
        let timed = self.begin(&self.counters.incr, "incr", caller, Some(&request.key));
        let context = &timed.context;
        let Incr { key, by, ttl, condition } = request;
        let add = |condition| {
            let mut transaction = single(&caller.principal, Command::Add { key: key.clone(), by });
            if condition != Condition::Always {
                // The command has no condition of its own.
                transaction.mode = Mode::All;
                transaction.checks.push(Check::new(key.clone(), condition));
            }
            if let Some(ttl) = ttl {
                // The set only creates an absent key with its deadline. The addition always follows.
                let (value, expiry) = (Bytes::from_static(b"0"), Expiry::After(ttl));
                let create = Command::Set { key: key.clone(), value, expiry, condition: Condition::Absent };
                transaction.mode = Mode::Multi;
                transaction.commands.insert(0, create);
            }
            transaction
        };
        let mut reply = self.attempt(context, condition, add).await?;
        if let Some(version) = unmet(&reply) {
            return Err(Error::PreconditionFailed { version });
        }
        if ttl.is_some() && reply.outcomes.len() == 2 {
            reply.outcomes.remove(0);
        }
        match only(reply.outcomes)? {
            Outcome::Number { value, version } => Ok(Sum { value, version }),
            Outcome::NotAnInteger => Err(NOT_AN_INTEGER),
            Outcome::Overflow => Err(OVERFLOW),
            Outcome::WrongType => Err(Error::WrongType),
            Outcome::OutOfMemory => Err(self.full_store(&key)),
            _ => Err(Error::unexpected("the outcome of an incr")),
        }
    }

    /// Changes a deadline. [`Error::NotFound`] if there is no such key. A deadline that has passed removes the key.
    pub(crate) async fn expire(&self, caller: &Requester, request: Expire) -> Result<Countdown, Error> {
        let timed = self.begin(&self.counters.expire, "expire", caller, Some(&request.key));
        let context = &timed.context;
        let Expire { key, expiry, condition } = request;
        let expire =
            |condition| single(&caller.principal, Command::Expire { key: key.clone(), expiry, condition });
        let reply = self.attempt(context, condition, expire).await?;
        match only(reply.outcomes)? {
            Outcome::Written { version, deadline, .. } => {
                let ttl_ms = remaining(deadline, reply.now);
                Ok(Countdown { ttl_ms, expires_at: deadline, version })
            }
            Outcome::Absent => Err(Error::NotFound(None)),
            Outcome::Unmet { version } => Err(Error::PreconditionFailed { version }),
            _ => Err(Error::unexpected("the outcome of an expire")),
        }
    }

    /// Removes every key of database 0. Returns how many there were.
    pub(crate) async fn clear(&self, caller: &Requester) -> Result<u64, Error> {
        let timed = self.begin(&self.counters.clear, "clear", caller, None);
        let context = &timed.context;
        if self.node.is_sharded() {
            return boxed(self.router.clear_shards(context, Database::DEFAULT)).await;
        }
        let reply = self.transact(context, single(&caller.principal, Command::Clear)).await?;
        match only(reply.outcomes)? {
            Outcome::Cleared { keys } => Ok(keys),
            _ => Err(Error::unexpected("the outcome of a clear")),
        }
    }

    /// The error for a write of this key that does not fit.
    pub(super) fn full_store(&self, key: &Key) -> Error {
        Error::OutOfMemory(self.shards.limits_of(key).and_then(StoreLimits::advice))
    }

    /// Starts an operation: counts it, times it and sets its deadline.
    pub(super) fn begin<'a>(
        &'a self,
        counter: &AtomicU64,
        operation: &'static str,
        caller: &'a Requester,
        key: Option<&Key>,
    ) -> Timed<'a> {
        Counters::bump(counter);
        self.time(operation, caller, key.cloned())
    }

    /// Times a request that is counted elsewhere. `key` is its first key, for the slow log.
    pub(super) fn time<'a>(
        &'a self,
        operation: &'static str,
        caller: &'a Requester,
        key: Option<Key>,
    ) -> Timed<'a> {
        let context = Context::new(caller, self.config.request_timeout);
        Timed::begin(self.past.as_deref(), &self.node, operation, context, key)
    }

    /// Writes if the precondition holds. A command checks one version. If the key has another one, the outcome names
    /// it, and this tries it next if the list has it. So each version is tried at most once.
    async fn attempt(
        &self,
        context: &Context<'_>,
        precondition: Precondition,
        transaction: impl Fn(Condition) -> Transaction,
    ) -> Result<Reply, Error> {
        let (mut condition, mut others) = precondition.split();
        loop {
            let reply = self.transact(context, transaction(condition)).await?;
            let next = unmet(&reply).and_then(|version| others.iter().position(|other| *other == version));
            let Some(next) = next else { return Ok(reply) };
            condition = Condition::Version(others.swap_remove(next));
        }
    }

    async fn transact(&self, context: &Context<'_>, transaction: Transaction) -> Result<Reply, Error> {
        self.router.write(context, transaction, Vec::new()).await
    }
}

/// A transaction of one command.
fn single(principal: &Principal, command: Command) -> Transaction {
    Transaction { mode: Mode::Each, principal: *principal, checks: Vec::new(), commands: vec![command] }
}

/// The version that the key has, if the condition of a single command did not hold.
fn unmet(reply: &Reply) -> Option<Version> {
    match (reply.failed_check, reply.outcomes.as_slice()) {
        (Some(failed), _) => Some(failed.version),
        (None, [Outcome::Unmet { version }]) => Some(*version),
        _ => None,
    }
}

/// The outcome of a single command.
fn only(mut outcomes: Vec<Outcome>) -> Result<Outcome, Error> {
    match (outcomes.pop(), outcomes.len()) {
        (Some(Outcome::Denied(denial)), 0) => Err(denial.into()),
        (Some(outcome), 0) => Ok(outcome),
        _ => Err(Error::unexpected("the number of outcomes")),
    }
}
