//! Runs Redis commands for every front-end.
//!
//! ```text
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

use super::draft::Draft;
use super::error::Error;
use super::kv::Kv;
use super::memory::{Part, Share};
use super::pipeline::{Edit, Edited};
use super::read_limit;
use crate::commands::{Batch, Call, Counts, Pace, Replies, Terms, evaluate};
use crate::model::{Database, Key, Kind, Level, Principal, StreamId, Timestamp};
use crate::raft::{Consistency, Stream, View};

/// Memory for replies that every batch has, and that each of its commands adds. Neither needs the budget.
const BATCH_REPLY_BYTES: usize = 16 << 10;
const COMMAND_REPLY_BYTES: usize = 64;

/// Reads can be repeated, so their replies may take this much before they are counted.
pub(super) const READ_REPLY_BYTES: usize = 256 << 10;

/// The most that a node's estimate of cluster time is taken to be behind. A stream entry that is stamped this long after
/// an `XREAD $` has arrived is new to that reader.
const ESTIMATE_ERROR_MS: u64 = 50;

/// Attempts of a pipeline with version checks. Then it fails with a conflict, and its caller runs it in parts.
const PIPELINE_ATTEMPTS: usize = 2;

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
    ) -> Result<Replies, Error> {
        let timed = self.time(operation, &terms.principal, calls.iter().flat_map(Call::keys).next());
        let deadline = self.deadline(&timed);
        let replies = match self.node.is_sharded() {
            true => Box::pin(self.execute_routed(calls, &terms, (consistency, deadline))).await?,
            false => self.execute_here(calls, terms, consistency, (timed.started(), deadline)).await?,
        };
        if replies.ends.is_empty() && replies.misrouted.is_some() {
            return Err(Error::Misrouted);
        }
        self.counters.evaluated(&replies.counts);
        Ok(replies)
    }

    /// Runs commands on this shard. `times` are the start of the request and its deadline.
    pub(super) async fn execute_here(
        &self,
        calls: &[Call<'_>],
        mut terms: Terms,
        consistency: Consistency,
        times: (Instant, Instant),
    ) -> Result<Replies, Error> {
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
        if self.node.level() < Level::TYPES {
            // This node may not have applied the raise yet.
            self.node.barrier(Consistency::Linearizable, self.patience()).await?;
        }
        if self.node.level() < Level::TYPES {
            return Err(Error::Conflict(Level::TYPES.requirement(subject).into()));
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
        match self.node.is_sharded() {
            true => Box::pin(self.last_ids_routed(principal, keys)).await,
            false => self.last_ids_here(principal, keys).await,
        }
    }

    pub(super) async fn last_ids_here(
        &self,
        principal: &Principal,
        keys: &[Key],
    ) -> Result<Vec<StreamId>, Error> {
        let (started, arrival) = (Instant::now(), self.node.now());
        let until = Timestamp(arrival.0 + ESTIMATE_ERROR_MS);
        let marks = self.node.mark_streams(keys, until);
        let consistency = Consistency::Linearizable;
        let view = pin!(self.view(principal, || keys.iter().cloned(), consistency, self.patience()));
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
    pub(super) async fn view<I: Iterator<Item = Key>>(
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
        if calls.iter().any(|call| matches!(call.spec.name, "flushall" | "flushdb")) {
            return Box::pin(self.audited_clear(terms.principal, write, |replies| replies.counts.clears > 0))
                .await;
        }
        write.await.inspect(|replies| {
            if replies.counts.clears > 0 {
                self.note_clear(terms.principal);
            }
        })
    }

    /// `None` if the level turns out to have rounds.
    async fn write_with_checks(
        &self,
        calls: &[Call<'_>],
        terms: &Terms,
        (started, deadline): (Instant, Instant),
    ) -> Result<Option<Replies>, Error> {
        let attempts = (calls.len() > 1 && !terms.is_atomic).then_some(PIPELINE_ATTEMPTS);
        let edit = Edit { operation: "", watched: &[], attempts };
        let task = |Draft { view, .. }: &mut Draft| {
            (view.level() < Level::TYPES)
                .then(|| evaluate(view, None, calls, terms, &|view| pace(view, deadline)))
        };
        let edited = self
            .edit_keys(&terms.principal, edit, keys(calls, terms).collect(), (started, deadline), task)
            .await?;
        let Edited::Done(Some(replies)) = edited else { return Ok(None) };
        // The edit has counted the writes.
        let counts = Counts { hits: replies.counts.hits, misses: replies.counts.misses, ..Counts::default() };
        Ok(Some(Replies { counts, ..replies }))
    }
}

/// The keys that the commands declare, and the watched ones.
fn keys(calls: &[Call<'_>], terms: &Terms) -> impl Iterator<Item = Key> {
    calls.iter().flat_map(Call::keys).chain(terms.watched.iter().map(|(key, _)| key.clone()))
}

/// A pipeline on this node pauses after much work, so that other connections get their turn.
fn pace(view: &View<'_>, deadline: Instant) -> Pace {
    const TURN_BYTES: u64 = 64 << 20;
    match Instant::now() < deadline {
        true if view.spent_bytes() < TURN_BYTES => Pace::Go,
        true => Pace::Yield,
        false => Pace::Stop,
    }
}
