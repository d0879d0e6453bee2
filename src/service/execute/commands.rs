//! Runs Redis commands for every front-end.
//!
//! ```text
//! another shard     --> a route to its owners, which run this too
//! plain commands    --> a plan: one read, or one transaction
//! only reads        --> read barrier, then a view of this node's store
//! writes            --> a round of the leader
//! below level 4     --> a view of this node's store, then a transaction with version checks
//! ```
//!
//! A write cannot be repeated, so its replies need their memory first. The evaluation therefore gets a limit for
//! replies. A command that would pass it does not run, and is sent again once the client's share has grown.

use std::pin::pin;
use std::sync::Arc;

use tokio::time::Instant;

use super::job::{Job, keys, pace};
use super::plan::{Executed, READ_REPLY_BYTES, keys_of};
use crate::commands::{Batch, Call, Crossing, Flags, Replies, Terms, evaluate};
use crate::model::{Database, Key, Kind, Level, Principal, Query, StreamId, Timestamp};
use crate::raft::message::{RecordsReply, ShardCall, Work};
use crate::raft::{Consistency, Stream, View};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::memory::{Part, Share};
use crate::service::read_limit;
use crate::service::shards::{MALFORMED, reply_of};

/// Memory for replies that every batch has, and that each of its commands adds. Neither needs the budget.
const BATCH_REPLY_BYTES: usize = 16 << 10;
const COMMAND_REPLY_BYTES: usize = 64;

/// The most that a node's estimate of cluster time is taken to be behind. A stream entry that is stamped this long after
/// an `XREAD $` has arrived is new to that reader.
const ESTIMATE_ERROR_MS: u64 = 50;

impl Kv {
    /// Runs commands on keys, which all come from one buffer. Replies to at least one command of a pipeline; the caller
    /// sends the rest again. `terms.reply_bytes` is the expected size of the replies, or 0.
    ///
    /// # Errors
    /// After every error but [`Error::UnknownOutcome`], nothing was changed.
    pub(crate) async fn execute(
        &self,
        operation: &'static str,
        calls: &[Call<'_>],
        terms: Terms,
        consistency: Consistency,
    ) -> Result<Executed, Error> {
        let timed = self.time(operation, &terms.principal, calls.iter().flat_map(Call::keys).next());
        let job =
            Job { terms: &terms, consistency, started: timed.started(), deadline: self.deadline(&timed) };
        let is_misrouted = |replies: &Replies| replies.ends.is_empty() && replies.misrouted.is_some();
        let local =
            if self.owns_all(calls, &terms) { Some(self.execute_here(calls, job).await) } else { None };
        let result = match local
            .filter(|local| !matches!(local, Ok(Executed::Evaluated(replies)) if is_misrouted(replies)))
        {
            Some(result) => result,
            None => Box::pin(self.route(job.deadline)?.execute(calls, job)).await.map(Executed::Evaluated),
        };
        self.count_crossings(calls, &terms, result.as_ref().map_or(1, Executed::len));
        if let Ok(Executed::Evaluated(replies)) = &result {
            self.counters.evaluated(&replies.counts);
            replies.crossings.iter().for_each(|crossing| self.shards.cross_slot.add(crossing.clone()));
        }
        result
    }

    /// Runs this shard's part of commands that a route has placed. The replies have the counts of their operations.
    pub(crate) async fn execute_part(&self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let copied = Terms { takes_tail: false, ..job.terms.clone() };
        match self.execute_plan(calls, Job { terms: &copied, ..job }, false).await? {
            Some(executed) => Ok(executed.into_replies()),
            None => Box::pin(self.evaluate(calls, job)).await,
        }
    }

    /// Counts the first `done` commands, or the transaction, if a second shard would reject them by their declared keys.
    fn count_crossings(&self, calls: &[Call<'_>], terms: &Terms, done: usize) {
        let units = calls.chunks(if terms.is_atomic { calls.len().max(1) } else { 1 }).take(done.max(1));
        for unit in units.filter(|unit| terms.is_atomic || unit[0].spec.joins_keys()) {
            if let Some(crossing) = Crossing::of(&self.rules(), unit, terms) {
                self.shards.cross_slot.add(crossing);
            }
        }
    }

    async fn execute_here(&self, calls: &[Call<'_>], job: Job<'_>) -> Result<Executed, Error> {
        match self.execute_plan(calls, job, true).await? {
            Some(executed) => Ok(executed),
            // Boxed, so that a plan does not move this far larger future.
            None => Box::pin(self.evaluate(calls, job)).await.map(Executed::Evaluated),
        }
    }

    async fn evaluate(&self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let (mut terms, consistency, times) =
            (job.terms.clone(), job.consistency, (job.started, job.deadline));
        let free_reply_bytes = BATCH_REPLY_BYTES + calls.len() * COMMAND_REPLY_BYTES;
        let granted = if Share::try_grow(Part::Values, terms.reply_bytes) { terms.reply_bytes } else { 0 };
        terms.reply_bytes = free_reply_bytes + granted;
        let mut is_local = terms.receipts.is_none() && !calls.iter().any(|call| call.spec.needs_leader());
        loop {
            let replies = match is_local {
                true => self.read_locally(calls, &mut terms, consistency, times).await?,
                // Boxed, so that a read does not move the far larger future of a write.
                false => Some(Box::pin(self.write_commands(calls, &mut terms, times)).await?),
            };
            match replies {
                None => is_local = false,
                Some(replies) if replies.ends.is_empty() && replies.wanted_bytes > 0 => {
                    let wanted = replies.wanted_bytes + replies.wanted_bytes / 4;
                    Share::grow(Part::Values, wanted, times.1).await?;
                    terms.reply_bytes = free_reply_bytes + wanted;
                }
                Some(replies) => return Ok(replies),
            }
        }
    }

    /// Fails unless the cluster has collections and databases. `subject` names what needs them.
    pub(crate) async fn require_types(&self, subject: &str) -> Result<(), Error> {
        self.require_level(Level::TYPES, subject).await
    }

    async fn require_level(&self, level: Level, subject: &str) -> Result<(), Error> {
        if self.node.level() < level {
            // This node may not have applied the raise yet.
            self.node.barrier(Consistency::Linearizable, self.patience()).await?;
        }
        if self.node.level() < level {
            return Err(Error::Conflict(level.requirement(subject).into()));
        }
        Ok(())
    }

    /// Each database that has keys on this node, with their number and the number of those with a deadline.
    pub(crate) fn databases(&self, principal: &Principal) -> Result<Vec<(Database, u64, u64)>, Error> {
        self.knows(principal)?;
        Ok(self.node.databases())
    }

    /// The last id that each stream has now, even if the read barrier takes long. An absent key has `0-0`.
    pub(crate) async fn last_ids(&self, principal: &Principal, keys: &[Key]) -> Result<Vec<StreamId>, Error> {
        let deadline = self.patience();
        let call = || {
            let query = Query::Many(keys.iter().cloned().map(Query::Get).collect());
            ShardCall::LastIds(Work::encode_read(*principal, &query))
        };
        let decode = |reply| {
            let ids = reply_of!(reply, Records)?.records;
            ids.iter().map(|id| StreamId::parse(id, 0).ok_or(Error::Internal)).collect()
        };
        let here = || self.last_ids_here(principal, keys, deadline);
        self.on_owner(|| keys.iter().collect(), deadline, here, call, decode).await
    }

    pub(crate) async fn answer_last_ids(
        &self,
        work: &Work,
        deadline: Instant,
    ) -> Result<RecordsReply, Error> {
        let (principal, query) = work.decode_read().ok_or(MALFORMED)?;
        let keys: Vec<_> = keys_of([&query]).into_iter().cloned().collect();
        let ids = self.last_ids_here(&principal, &keys, deadline).await?;
        Ok(RecordsReply { records: ids.iter().map(|id| id.to_string().into()).collect() })
    }

    async fn last_ids_here(
        &self,
        principal: &Principal,
        keys: &[Key],
        deadline: Instant,
    ) -> Result<Vec<StreamId>, Error> {
        let (started, arrival) = (Instant::now(), self.node.now());
        let until = Timestamp(arrival.0 + ESTIMATE_ERROR_MS);
        let marks = self.node.mark_streams(keys, until);
        let consistency = Consistency::Linearizable;
        let view = pin!(self.view(principal, || keys.iter().cloned(), consistency, deadline));
        let mut view = self.read_with_quorum(started, consistency, view).await?;
        // After a start or a pause, the estimate at the arrival may turn out to have been far behind.
        let is_timely = self.node.now().millis_since(until) <= started.elapsed().as_millis() as u64;
        let last_id = |(key, marked): (_, Option<StreamId>)| {
            let stream = Stream::new(view.collection(key, Kind::Stream)?.clone());
            Ok(marked.filter(|_| is_timely).unwrap_or(stream.header().last_id))
        };
        keys.iter().zip(marks.passed()).map(last_id).collect()
    }

    /// Counts a client as blocked while the result lives.
    pub(crate) fn count_blocked(&self) -> impl Send + use<> {
        Arc::clone(&self.blocked)
    }

    /// A view with these keys.
    pub(crate) async fn view<I: Iterator<Item = Key>>(
        &self,
        principal: &Principal,
        keys: impl Fn() -> I,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<View<'static>, Error> {
        self.check_staleness(consistency)?;
        self.node.view(principal, keys, consistency, deadline).await?.map_err(|_| read_limit::exceeded())
    }

    /// `None` if a command reads keys that it does not declare: only a round sees those in the same state.
    async fn read_locally(
        &self,
        calls: &[Call<'_>],
        terms: &mut Terms,
        consistency: Consistency,
        (started, deadline): (Instant, Instant),
    ) -> Result<Option<Replies>, Error> {
        let granted = terms.reply_bytes;
        // A command without keys, such as DBSIZE, depends on all writes.
        if consistency == Consistency::Lease && calls.iter().any(|call| call.key_names().next().is_none()) {
            let barrier = pin!(async { Ok(self.node.barrier(consistency, deadline).await?) });
            self.read_with_quorum(started, consistency, barrier).await?;
        }
        loop {
            let mut view = {
                let view = pin!(self.view(&terms.principal, || keys(calls, terms), consistency, deadline));
                self.read_with_quorum(started, consistency, view).await?
            };
            terms.reply_bytes = granted.max(READ_REPLY_BYTES);
            view.spare_bytes = self.node.spare_bytes();
            let replies = evaluate(&mut view, None, calls, terms, &|view| pace(view, deadline));
            terms.reply_bytes = granted;
            if !view.take_missing().is_empty() {
                return Ok(None);
            }
            let bytes = replies.bytes.len();
            if Share::try_grow(Part::Values, bytes) {
                self.node.note_touches(view.take_touches());
                return Ok(Some(replies));
            }
            drop((view, replies));
            read_limit::wait_to_repeat(bytes, deadline).await?;
        }
    }

    async fn write_commands(
        &self,
        calls: &[Call<'_>],
        terms: &mut Terms,
        (started, deadline): (Instant, Instant),
    ) -> Result<Replies, Error> {
        self.admits(&terms.principal)?;
        // A leader of an earlier version does not know such a command, and would reject the whole batch as unavailable.
        let level = self.node.level().max(Level::TYPES);
        if let Some(Call { spec, .. }) = calls.iter().find(|call| call.spec.level > level) {
            Box::pin(self.require_level(spec.level, &format!("the '{}' command", spec.name))).await?;
        }
        terms.takes_tail = false;
        terms.free_bytes = self.node.free_bytes();
        if self.node.level() < Level::TYPES
            && let Some(replies) = Box::pin(self.write_with_checks(calls, terms, (started, deadline))).await?
        {
            return Ok(replies);
        }
        self.wait_for_leader(started).await?;
        let write =
            async { Ok::<_, Error>(self.node.evaluate(Batch::new(calls, terms.clone()), deadline).await?) };
        if calls.iter().any(|call| call.spec.flags.has(Flags::FLUSHES)) {
            return Box::pin(self.audited_clear(terms.principal, write, |replies| replies.counts.clears > 0))
                .await;
        }
        write.await.inspect(|replies| {
            if replies.counts.clears > 0 {
                self.note_clear(terms.principal);
            }
        })
    }
}
