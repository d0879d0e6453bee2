//! The node's own state and stats. None of this asks another node.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::parts::Kv;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Database, Level, Policy, Principal, Timestamp};
use crate::platform::telemetry;
use crate::raft::{Base, Saves};
use crate::service::caller::Caller;
use crate::service::error::Error;
use crate::service::stats::{Log, NO_HISTORY, Operations, Series, Stats, StatsHistory};
use crate::storage::history::{Durations, Sample, Slow, SlowDetails};

impl Kv {
    /// The level in force, and the highest that this node understands.
    pub fn level(&self, principal: &Principal) -> Result<(Level, Level), Error> {
        self.access.knows(principal)?;
        let status = self.node.status();
        Ok((status.level, status.max_level))
    }

    /// The eviction policy, as this node has it.
    pub(crate) fn eviction_policy(&self) -> Policy {
        self.node.readings().eviction_policy()
    }

    /// The log index of the last swap of a database that this node has applied, or 0.
    pub(crate) fn last_swap(&self, database: Database) -> u64 {
        self.node.readings().last_swap(database)
    }

    /// The progress and the results of this node's snapshots, or of the files of `redis-server`.
    pub(crate) fn saves(&self) -> Saves {
        self.redis.as_ref().map_or_else(|| self.node.compactor().saves(), |redis| redis.saves())
    }

    /// The oldest state that can be rebuilt from this node's files.
    pub(crate) fn oldest_state(&self) -> Option<Base> {
        let mut oldest = self.node.compactor().oldest_state()?;
        oldest.at = self.node.clock_offset().to_wall(oldest.at);
        Some(oldest)
    }

    /// This node's wall clock, unless it differs from those of the voters.
    pub(crate) fn wall_time(&self) -> Timestamp {
        self.node.wall_time()
    }

    /// The stored scripts and their bytes, as this node has them.
    pub(crate) fn scripts(&self) -> (usize, usize) {
        let registry = self.node.registry();
        (registry.script_count(), registry.script_bytes())
    }

    /// Ends each script after a short time, or lets scripts run in full again.
    pub(crate) fn set_scripts_stopping(&self, is_stopping: bool) {
        self.node.rounds().script_stops().set_stopping(is_stopping);
    }

    /// The accounted bytes of all libraries.
    pub(crate) fn library_bytes(&self) -> usize {
        self.node.registry().libraries().iter().map(|library| library.size()).sum()
    }

    /// The numbers of libraries and of functions, as this node has them.
    pub(crate) fn libraries(&self) -> (usize, usize) {
        let registry = self.node.registry();
        (registry.libraries().iter().len(), registry.libraries().function_count())
    }

    /// Each database that has keys on this node, with their number and the number of those with a deadline.
    pub(crate) fn databases(&self, principal: &Principal) -> Result<Vec<(Database, u64, u64)>, Error> {
        self.access.knows(principal)?;
        Ok(self.node.readings().databases())
    }

    /// Changes this node's log level until it stops. Returns the old level.
    pub async fn set_log_level(&self, caller: &Caller, level: &str) -> Result<String, Error> {
        self.access.administers(&caller.principal).await?;
        let before = telemetry::set_level(level).map_err(Error::InvalidArgument)?;
        self.audit.note(&caller.into(), "log-level", level);
        tracing::info!(level, before, "the log level was changed");
        Ok(before)
    }

    /// The node's own figures.
    pub(crate) fn stats(&self, principal: &Principal) -> Result<Stats, Error> {
        self.access.knows(principal)?;
        Ok(self.known_stats())
    }

    fn known_stats(&self) -> Stats {
        let node = self.node.status();
        Stats {
            log: Log::of(&node),
            node,
            store: self.node.store_status(),
            operations: self.keys.counters.snapshot(),
            uptime: self.started.elapsed(),
        }
    }

    /// Whether this node lacks the memory for any growth of the store.
    pub(crate) fn is_container_full(&self) -> bool {
        self.node.memory().free_bytes() == 0
    }

    /// The most accounted bytes after any entry since the start, or since [`Kv::reset_peak_bytes`].
    pub(crate) fn peak_bytes(&self) -> u64 {
        self.node.readings().peak_bytes()
    }

    pub(crate) fn reset_peak_bytes(&self) {
        self.node.readings().reset_peak_bytes();
    }

    /// An estimate of the mean time to live in a database, of this node's keys that have one.
    pub(crate) fn mean_ttl_ms(&self, database: Database) -> u64 {
        self.node.readings().mean_ttl_ms(database)
    }

    /// A random number that tells this process from all others.
    pub(crate) fn boot_id(&self) -> u64 {
        self.node.boot_id()
    }

    /// How often each operation was asked for.
    pub(crate) fn operations(&self) -> Operations {
        self.keys.counters.snapshot()
    }

    /// The node's history, if it keeps one.
    pub(crate) fn past(&self) -> Option<&StatsHistory> {
        self.past.as_deref()
    }

    /// The current figures. `requests` are the durations of answered requests, and `errors` counts the failed ones.
    pub(crate) fn measure(&self, requests: Durations, errors: u64) -> Result<Sample, Error> {
        Ok(self.past.as_deref().ok_or(NO_HISTORY)?.measure(&self.known_stats(), requests, errors))
    }

    /// The node's figures from `since` on (default: an hour ago), a point each `step_s` seconds.
    pub(crate) async fn history(
        &self,
        principal: &Principal,
        since: Option<Timestamp>,
        step_s: Option<u64>,
    ) -> Result<Series, Error> {
        self.access.knows(principal)?;
        self.past.as_deref().ok_or(NO_HISTORY)?.series(since, step_s).await
    }

    /// The latest slow requests, newest first. Admins also get the key and the client of each request.
    pub(crate) async fn slow(
        &self,
        principal: &Principal,
        most: usize,
    ) -> Result<Vec<(Slow, Option<SlowDetails>)>, Error> {
        self.access.knows(principal)?;
        let is_admin = self.access.trusts(principal).is_ok();
        let slow = self.past.as_deref().ok_or(NO_HISTORY)?.slow(most).await?;
        Ok(slow.into_iter().map(|(slow, details)| (slow, is_admin.then_some(details))).collect())
    }

    /// Requests this long or longer are slow; zero: none.
    pub(crate) fn slow_limit(&self) -> Duration {
        self.past.as_deref().map_or(Duration::ZERO, StatsHistory::slow_limit)
    }

    /// Whether the node has its role and its state is close to the committed one.
    pub(crate) fn is_ready(&self) -> bool {
        self.node.status().ready && !self.accounts.logins.awaits_admin.load(Ordering::Relaxed)
    }

    /// Whether the node's disk is full, so that it stores no more writes.
    pub(crate) fn is_out_of_disk(&self) -> bool {
        self.node.status().is_out_of_disk
    }

    /// The longest value that a front-end must read. It may refuse longer ones. Only Redis commands can write a value
    /// above [`MAX_VALUE_BYTES`].
    pub(crate) fn max_value_bytes(&self) -> u64 {
        self.node.max_value_bytes().min(MAX_VALUE_BYTES)
    }

    /// Whether this node has the memory to receive a long request of `bytes`. It may wait briefly for that.
    pub(crate) async fn has_memory_to_receive(&self, bytes: usize) -> bool {
        self.node.memory().has_memory_to_receive(bytes).await
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.node.memory().spare_bytes()
    }

    /// Whether there has ever been a second shard or a placement rule.
    pub(crate) fn is_sharded(&self) -> bool {
        self.node.is_sharded()
    }
}
