//! The operations.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use tokio::time::Instant;

use super::backup::{Backup, Backups};
use super::caller::{Caller, within_deadline};
use super::edit_locks::EditLocks;
use super::error::{Error, NOT_AN_INTEGER, OVERFLOW, administration};
use super::logins::{AccountsConfig, Logins};
use super::moves::Moves;
use super::pubsub::Hub;
use super::request::{
    Countdown, Delete, Describe, Entry, Expire, Get, Incr, Page, Precondition, Put, Scan, Sum, Written,
    remaining,
};
use super::shards::{Parcels, Shards};
use super::watchers::{Patrol, WatchConfig, Watchers};
use crate::history::{Durations, Sample, Slow, SlowDetails};
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{
    Answer, Check, Command, Condition, Database, Expiry, Key, Mode, Outcome, Principal, Query, Timestamp,
    Transaction, Version,
};
use crate::raft::{Compaction, Node, Reply, Taken};
use crate::service::stats::{Counters, Log, NO_HISTORY, Operations, Series, Stats, StatsHistory, Timed};
use crate::service::watchers::OwnPops;
use crate::telemetry;

/// How requests are served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// A request that has no answer after this fails: a write with an unknown outcome, if it was proposed.
    pub request_timeout: Duration,
    /// How long a node that leaves its cluster still serves, so that clients notice.
    pub drain: Duration,
    /// Rules for logins and sessions.
    pub accounts: AccountsConfig,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            request_timeout: Duration::from_secs(5),
            drain: Duration::from_millis(500),
            accounts: AccountsConfig::default(),
        }
    }
}

/// The key-value service of one node.
pub struct Kv {
    pub(super) node: Node,
    pub(super) config: Config,
    pub(super) counters: Counters,
    pub(super) edits: EditLocks,
    pub(super) logins: Arc<Logins>,
    pub(super) quorum_timeout: Duration,
    pub(super) watchers: Watchers,
    pub(super) hub: Arc<Hub>,
    pub(super) shards: Arc<Shards>,
    pub(super) parcels: Arc<Parcels>,
    pub(super) moves: Moves,
    pub(super) backups: Backups,
    /// Each blocked client holds a clone.
    pub(super) blocked: Arc<()>,
    pub(super) patrol: Patrol,
    pub(super) own_pops: Arc<OwnPops>,
    past: Option<StatsHistory>,
    started: Instant,
}

impl Kv {
    /// Serves the keys of `node`, and keeps its history in `past`.
    pub fn new(node: Node, config: Config, past: Option<StatsHistory>) -> Kv {
        let (counters, edits, logins) = Default::default();
        let shards = Arc::new(Shards::new(node.clone()));
        Kv {
            moves: Moves::new(node.clone(), Arc::clone(&shards), config.request_timeout),
            backups: Backups::new(node.clone(), Arc::clone(&shards)),
            node,
            config,
            counters,
            edits,
            logins,
            quorum_timeout: Duration::MAX,
            watchers: Watchers::new(WatchConfig::default()),
            hub: Arc::new(Hub::new(Arc::clone(&shards))),
            parcels: Arc::new(Parcels::new(Arc::clone(&shards))),
            shards,
            blocked: Arc::default(),
            patrol: Patrol::new(),
            own_pops: Arc::default(),
            past,
            started: Instant::now(),
        }
    }

    /// Applies the settings of watches.
    pub(crate) fn with_watch(self, config: WatchConfig) -> Kv {
        self.node.resize_feed(config.buffer_bytes);
        Kv { watchers: Watchers::new(config), ..self }
    }

    /// Reads a string. [`Error::NotFound`] if there is none, [`Error::WrongType`] for a collection.
    pub async fn get(&self, principal: &Principal, request: Get) -> Result<Entry, Error> {
        let mut timed = self.begin(&self.counters.get, "get", principal, Some(&request.key));
        let query = Query::Get(request.key);
        let read = self.read(principal, &query, request.consistency, self.deadline(&timed), true).await?;
        let found = match read.answer {
            Answer::Value(found) => found,
            Answer::Collection(_) => return Err(Error::WrongType),
            _ => return Err(Error::unexpected("the answer to a get")),
        };
        self.counters.looked_up(found.is_some());
        let Some(found) = found else { return Err(self.absent(&query, read.now).await) };
        timed.bytes = found.value.len() as u64;
        Ok(Entry { value: found.value, version: found.version, ttl_ms: remaining(found.deadline, read.now) })
    }

    /// Reads a key's time to live. [`Error::NotFound`] if there is none.
    pub async fn ttl(&self, principal: &Principal, request: Describe) -> Result<Countdown, Error> {
        let timed = self.begin(&self.counters.ttl, "ttl", principal, Some(&request.key));
        let query = Query::Describe(request.key);
        let read = self.look(principal, &query, request.consistency, self.deadline(&timed)).await?;
        let Answer::Item(item) = read.answer else { return Err(Error::unexpected("the answer to a ttl")) };
        let Some(item) = item else { return Err(self.absent(&query, read.now).await) };
        Ok(Countdown {
            ttl_ms: remaining(item.deadline, read.now),
            expires_at: item.deadline,
            version: item.version,
        })
    }

    /// Writes a value.
    pub async fn put(&self, principal: &Principal, request: Put) -> Result<Written, Error> {
        let mut timed = self.begin(&self.counters.set, "set", principal, Some(&request.key));
        let Put { key, value, expiry, condition } = request;
        timed.bytes = value.len() as u64;
        let set = |condition| {
            let (key, value) = (key.clone(), value.clone());
            single(principal, Command::Set { key, value, expiry, condition })
        };
        match only(self.attempt(&timed, condition, set).await?.outcomes)? {
            Outcome::Written { version, created, .. } => Ok(Written { version, created }),
            Outcome::Unmet { version } => Err(Error::PreconditionFailed { version }),
            Outcome::ValueTooLarge => Err(Error::ValueTooLarge { limit_bytes: self.max_value_bytes() }),
            Outcome::OutOfMemory => Err(Error::OutOfMemory),
            _ => Err(Error::unexpected("the outcome of a put")),
        }
    }

    /// Removes a key. [`Error::NotFound`] if there is none.
    pub async fn delete(&self, principal: &Principal, request: Delete) -> Result<(), Error> {
        let timed = self.begin(&self.counters.delete, "delete", principal, Some(&request.key));
        let Delete { key, condition } = request;
        let delete = |condition| single(principal, Command::Delete { key: key.clone(), condition });
        match only(self.attempt(&timed, condition, delete).await?.outcomes)? {
            Outcome::Deleted => Ok(()),
            Outcome::Absent => Err(Error::NotFound(None)),
            Outcome::Unmet { version } => Err(Error::PreconditionFailed { version }),
            _ => Err(Error::unexpected("the outcome of a delete")),
        }
    }

    /// Adds to a number.
    pub async fn incr(&self, principal: &Principal, request: Incr) -> Result<Sum, Error> {
        let timed = self.begin(&self.counters.incr, "incr", principal, Some(&request.key));
        let Incr { key, by, ttl, condition } = request;
        let add = |condition| {
            let mut transaction = single(principal, Command::Add { key: key.clone(), by });
            if condition != Condition::Always {
                // The command has no condition of its own.
                transaction.mode = Mode::All;
                transaction.checks.push(Check { key: key.clone(), condition });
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
        let mut reply = self.attempt(&timed, condition, add).await?;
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
            Outcome::OutOfMemory => Err(Error::OutOfMemory),
            _ => Err(Error::unexpected("the outcome of an incr")),
        }
    }

    /// Changes a deadline. [`Error::NotFound`] if there is no such key. A deadline that has passed removes the key.
    pub async fn expire(&self, principal: &Principal, request: Expire) -> Result<Countdown, Error> {
        let timed = self.begin(&self.counters.expire, "expire", principal, Some(&request.key));
        let Expire { key, expiry, condition } = request;
        let expire = |condition| single(principal, Command::Expire { key: key.clone(), expiry, condition });
        let reply = self.attempt(&timed, condition, expire).await?;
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

    /// Reads a page of keys, in no order that means anything. A client that follows all cursors gets each key that was
    /// there all the time exactly once.
    pub async fn scan(&self, principal: &Principal, request: Scan) -> Result<Page, Error> {
        let timed = self.begin(&self.counters.scan, "scan", principal, None);
        let Scan { prefix, cursor, limit, values, consistency } = request;
        let query = Query::Scan { cursor, limit, prefix, values };
        let read = self.read(principal, &query, consistency, self.deadline(&timed), true).await?;
        let Answer::Page(page) = read.answer else { return Err(Error::unexpected("the answer to a scan")) };
        Ok(Page { items: page.items, cursor: page.cursor, now: read.now })
    }

    /// Removes every key of database 0. Returns how many there were.
    pub async fn clear(&self, principal: &Principal) -> Result<u64, Error> {
        let timed = self.begin(&self.counters.clear, "clear", principal, None);
        if self.node.is_sharded() {
            return Box::pin(self.clear_shards(principal, Database::DEFAULT)).await;
        }
        let reply = self.transact(&timed, single(principal, Command::Clear)).await?;
        match only(reply.outcomes)? {
            Outcome::Cleared { keys } => Ok(keys),
            _ => Err(Error::unexpected("the outcome of a clear")),
        }
    }

    /// Takes a snapshot and drops the log that it covers. Ignores the request's deadline: a large store takes long.
    pub async fn compact(&self, caller: &Caller) -> Result<Compaction, Error> {
        let compact =
            async { self.node.compact().await.map_err(|error| administration("compaction", error)) };
        self.as_admin(caller, "compact", "", compact).await
    }

    /// Takes a snapshot and leaves the log as it is. Not bound to the request's deadline.
    pub async fn snapshot(&self, caller: &Caller) -> Result<Taken, Error> {
        let snapshot =
            async { self.node.snapshot().await.map_err(|error| administration("snapshot", error)) };
        self.as_admin(caller, "snapshot", "", snapshot).await
    }

    /// Takes a snapshot of every shard to be read, while writes go on. Not bound to the request's deadline.
    pub async fn backup(&self, caller: &Caller) -> Result<Backup, Error> {
        // A backup has all keys, and hashes of passwords and tokens.
        self.as_admin(caller, "backup", "", Box::pin(self.backups.take())).await
    }

    /// Changes this node's log level until it stops. Returns the old level.
    pub async fn set_log_level(&self, caller: &Caller, level: &str) -> Result<String, Error> {
        self.administers(&caller.principal).await?;
        let before = telemetry::set_level(level).map_err(Error::InvalidArgument)?;
        self.note(caller, "log-level", level);
        tracing::info!(level, before, "the log level was changed");
        Ok(before)
    }

    /// The node's own figures.
    pub fn stats(&self, principal: &Principal) -> Result<Stats, Error> {
        self.knows(principal)?;
        Ok(self.known_stats())
    }

    fn known_stats(&self) -> Stats {
        let node = self.node.status();
        Stats {
            log: Log::of(&node),
            node,
            store: self.node.store_status(),
            operations: self.counters.snapshot(),
            uptime: self.started.elapsed(),
        }
    }

    /// The most accounted bytes after any entry since the start, or since [`Kv::reset_peak_bytes`].
    pub(crate) fn peak_bytes(&self) -> u64 {
        self.node.peak_bytes()
    }

    pub(crate) fn reset_peak_bytes(&self) {
        self.node.reset_peak_bytes();
    }

    /// An estimate of the mean time to live in a database, of this node's keys that have one.
    pub(crate) fn mean_ttl_ms(&self, database: Database) -> u64 {
        self.node.mean_ttl_ms(database)
    }

    /// A random number that tells this process from all others.
    pub(crate) fn boot_id(&self) -> u64 {
        self.node.boot_id()
    }

    /// How often each operation was asked for.
    pub(super) fn operations(&self) -> Operations {
        self.counters.snapshot()
    }

    /// The node's history, if it keeps one.
    pub(super) fn past(&self) -> Option<&StatsHistory> {
        self.past.as_ref()
    }

    /// The current figures. `requests` are the durations of answered requests.
    pub(super) fn measure(&self, requests: Durations) -> Result<Sample, Error> {
        Ok(self.past.as_ref().ok_or(NO_HISTORY)?.measure(&self.known_stats(), requests))
    }

    /// The node's figures from `since` on (default: an hour ago), a point each `step_s` seconds.
    pub async fn history(
        &self,
        principal: &Principal,
        since: Option<Timestamp>,
        step_s: Option<u64>,
    ) -> Result<Series, Error> {
        self.knows(principal)?;
        self.past.as_ref().ok_or(NO_HISTORY)?.series(since, step_s).await
    }

    /// The latest slow requests, newest first.
    pub async fn slow(&self, principal: &Principal, most: usize) -> Result<Vec<Slow>, Error> {
        Ok(self.detailed_slow(principal, most).await?.into_iter().map(|(slow, _)| slow).collect())
    }

    /// As [`Kv::slow`]. Admins also get the key and the client of each request.
    pub(crate) async fn detailed_slow(
        &self,
        principal: &Principal,
        most: usize,
    ) -> Result<Vec<(Slow, Option<SlowDetails>)>, Error> {
        self.knows(principal)?;
        let is_admin = self.trusts(principal).is_ok();
        let slow = self.past.as_ref().ok_or(NO_HISTORY)?.slow(most).await?;
        Ok(slow.into_iter().map(|(slow, details)| (slow, is_admin.then_some(details))).collect())
    }

    /// Requests this long or longer are slow; zero: none.
    pub fn slow_limit(&self) -> Duration {
        self.past.as_ref().map_or(Duration::ZERO, StatsHistory::slow_limit)
    }

    /// Whether the node has its role and its state is close to the committed one.
    pub fn is_ready(&self) -> bool {
        self.node.status().ready && !self.logins.awaits_admin.load(Ordering::Relaxed)
    }

    /// Whether the node's disk is full, so that it stores no more writes.
    pub fn is_out_of_disk(&self) -> bool {
        self.node.status().is_out_of_disk
    }

    /// The longest value that a front-end must read. It may refuse longer ones.
    pub fn max_value_bytes(&self) -> u64 {
        self.node.max_value_bytes().min(MAX_VALUE_BYTES)
    }

    /// Counts a request and times it.
    pub(super) fn begin(
        &self,
        counter: &AtomicU64,
        operation: &'static str,
        principal: &Principal,
        key: Option<&Key>,
    ) -> Timed<'_> {
        Counters::bump(counter);
        self.time(operation, principal, key.cloned())
    }

    /// Times a request that is counted elsewhere. `key` is its first key, for the slow log.
    pub(super) fn time(&self, operation: &'static str, principal: &Principal, key: Option<Key>) -> Timed<'_> {
        Timed::begin(self.past.as_ref(), &self.node, operation, *principal, key)
    }

    /// Writes if the precondition holds. A command checks one version. If the key has another one, the outcome names
    /// it, and this tries it next if the list has it. So each version is tried at most once.
    async fn attempt(
        &self,
        timed: &Timed<'_>,
        precondition: Precondition,
        transaction: impl Fn(Condition) -> Transaction,
    ) -> Result<Reply, Error> {
        let (mut condition, mut others) = precondition.split();
        loop {
            let reply = self.transact(timed, transaction(condition)).await?;
            let next = unmet(&reply).and_then(|version| others.iter().position(|other| *other == version));
            let Some(next) = next else { return Ok(reply) };
            condition = Condition::Version(others.swap_remove(next));
        }
    }

    async fn transact(&self, timed: &Timed<'_>, transaction: Transaction) -> Result<Reply, Error> {
        self.write(transaction, Vec::new(), self.deadline(timed)).await
    }

    pub(super) fn deadline(&self, timed: &Timed<'_>) -> Instant {
        within_deadline(timed.started() + self.config.request_timeout)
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
