//! Routes Redis commands.
//!
//! The commands of a pipeline that have keys run on their shards at the same time, and in order on each shard. Every
//! other command runs after those before it, and before those after it.

use std::collections::BTreeMap;

use super::retry::{Attempt, Routed};
use super::route::Route;
use crate::engine::commands::{Batch, Call, Replies, Spread, Target, Terms};
use crate::engine::store::Fault;
use crate::model::limits::{MAX_BATCH_BYTES, MAX_READ_BYTES, MAX_ROUND_BYTES};
use crate::model::{HashSlot, Shard, ShardId};
use crate::platform::boxed::{boxed, join_all};
use crate::raft::WriteError;
use crate::service::error::Error;
use crate::service::execute::{Job, read_limit};

/// The most memory that the next replies of a shard get because the last ones were large.
const MAX_GUESS_BYTES: usize = 4 << 20;

/// A command or a transaction. It runs on the shard of its keys, or on that of the first key that it turns out to use.
struct Unit<'a, 'c> {
    calls: &'a [Call<'c>],
    job: Job<'a>,
    /// The slot of an undeclared key that a shard has met.
    needed: Option<HashSlot>,
}

/// The commands of a pipeline on their way to several shards.
struct Scatter<'a, 'c> {
    calls: &'a [Call<'c>],
    job: Job<'a>,
    /// The terms of the next attempt.
    terms: Terms,
    /// The slot of each command; `None` once it has no single one.
    slots: Vec<Option<HashSlot>>,
    /// The results of the shards so far.
    results: Vec<Replies>,
    /// For each command that has run: the index of its result, and the number of its reply there.
    replies: Vec<Option<(usize, usize)>>,
}

impl Route<'_> {
    /// Runs a transaction, or at least the first command of a pipeline.
    pub(crate) async fn execute(mut self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        if job.terms.is_atomic && calls.iter().any(|call| call.spec.changes_libraries()) {
            return boxed(self.change_libraries(calls, job)).await;
        }
        if job.terms.is_atomic || calls.is_empty() {
            return self.execute_unit(calls, job).await;
        }
        let first = &calls[0];
        let is_alike = |call: &&Call<'_>| {
            (call.spec.spread == Spread::Channel) == (first.spec.spread == Spread::Channel)
        };
        let slots = calls.iter().take_while(is_alike).map_while(|call| self.slot_of(call, job.terms));
        let slots: Vec<_> = slots.map(Some).collect();
        let replies = if first.spec.changes_libraries() {
            boxed(self.change_libraries(&calls[..1], job)).await
        } else if matches!(first.spec.spread, Spread::Keyspace | Spread::Shards) {
            boxed(self.fan_out(first, job)).await
        // A blocked client needs its error as such, so a blocking command is not batched.
        } else if slots.is_empty() || calls.len() == 1 && first.spec.may_block(&first.request) {
            boxed(self.execute_unit(&calls[..1], job)).await
        } else {
            Ok(self.scatter(&calls[..slots.len()], slots, job).await)
        };
        // The error is that of the first command. The others may have their shards.
        replies.or_else(|error| if calls.len() > 1 { Ok(Replies::failed(&error.into())) } else { Err(error) })
    }

    fn slot_of(&self, call: &Call<'_>, terms: &Terms) -> Option<HashSlot> {
        if let Target::Slot(slot) = self.map.target(&[*call], terms) { Some(slot) } else { None }
    }

    async fn execute_unit(&mut self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        match self.run(&mut Unit { calls, job, needed: None }).await? {
            Some(replies) => Ok(replies),
            None => boxed(self.divide(calls, job)).await,
        }
    }

    async fn scatter(&mut self, calls: &[Call<'_>], slots: Vec<Option<HashSlot>>, job: Job<'_>) -> Replies {
        let mut terms = job.terms.clone();
        // A tail must be the last of all replies.
        terms.takes_tail &= calls.len() == 1;
        let mut scatter =
            Scatter { calls, job, terms, slots, results: Vec::new(), replies: vec![None; calls.len()] };
        if let Err(error) = self.run(&mut scatter).await {
            // Each command has its own reply, so only those that have not run fail.
            scatter.record(&Vec::from_iter(0..calls.len()), Err(error));
        }
        scatter.finish()
    }

    /// As [`Route::execute_at`], in a request that other connections may share.
    async fn execute_shared(
        &self,
        shard: &Shard,
        calls: Vec<Call<'_>>,
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        if !self.router.shards.is_own(shard) {
            if let Some(result) = self
                .router
                .parcels
                .execute(shard, &calls, job.terms, job.consistency, job.context.deadline)
                .await
            {
                return result;
            }
            if job.context.has_client_left().await {
                return Err(Error::NoLeader);
            }
        }
        self.execute_at(shard, &calls, job).await
    }

    /// Runs commands on this very shard.
    pub(super) async fn execute_at(
        &self,
        shard: &Shard,
        calls: &[Call<'_>],
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        boxed(async move {
            let mut terms = job.terms.clone();
            if !terms.is_atomic {
                terms.watched.retain(|(key, _)| self.map.owner_of(key).id == shard.id);
            }
            if self.router.shards.is_own(shard) {
                return self.router.executor.execute_part(calls, Job { terms: &terms, ..job }).await;
            }
            let may_write = calls.iter().any(|call| call.spec.may_write());
            let batch = Batch::new(calls, terms);
            let bytes = batch.size();
            if bytes > MAX_ROUND_BYTES {
                let node = &self.router.node;
                if bytes > MAX_BATCH_BYTES {
                    return Err(WriteError::TooLarge.into());
                }
                if !node.memory().has_memory_to_receive(bytes).await {
                    return Ok(Replies::rejected(&batch, &Fault::NoSpareMemory.into()));
                }
            }
            self.router.shards.execute(job.context, shard, &batch, may_write, job.consistency).await
        })
        .await
    }
}

impl Routed for Unit<'_, '_> {
    /// `None` if it has to be divided among several shards.
    type Output = Option<Replies>;

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<Option<Replies>>, Error> {
        let declared = match route.map.target(self.calls, self.job.terms) {
            Target::Anywhere => None,
            Target::Slot(slot) => Some(slot),
            Target::Divided => return Ok(Attempt::Done(None)),
            Target::CrossSlot => return Err(Error::CrossSlot),
        };
        let needed = self.needed.take();
        let replies = route.execute_at(route.shard(needed.or(declared))?, self.calls, self.job).await?;
        Ok(match replies.misrouted.filter(|_| replies.ends.is_empty()) {
            None => Attempt::Done(Some(replies)),
            Some(slot @ Some(_)) if needed.is_none() && slot != declared => {
                self.needed = slot;
                Attempt::Unfinished
            }
            Some(_) => Attempt::Misrouted,
        })
    }
}

impl Routed for Scatter<'_, '_> {
    type Output = ();

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<()>, Error> {
        if self.slots.is_empty() {
            self.slots = self.calls.iter().map(|call| route.slot_of(call, &self.terms)).collect();
        }
        let groups = self.groups(route);
        let job = Job { terms: &self.terms, ..self.job };
        let run = groups.values().map(|(shard, places)| {
            route.execute_shared(shard, places.iter().map(|at| self.calls[*at]).collect(), job)
        });
        let results = join_all(run).await;
        let is_misrouted = results.iter().flatten().any(|replies| replies.misrouted.is_some());
        let largest = results.iter().flatten().map(|replies| replies.bytes.len()).max().unwrap_or(0);
        for ((_, places), result) in groups.into_values().zip(results) {
            self.record(&places, result);
        }
        // Reads can be repeated, so their replies need not wait in memory for the others.
        let done = self.replies.iter().take_while(|reply| reply.is_some()).count();
        if done == self.calls.len() || (done > 0 && !self.has_write_after(done)) {
            return Ok(Attempt::Done(()));
        }
        self.terms.reply_bytes = self.terms.reply_bytes.max(MAX_GUESS_BYTES.min(2 * largest));
        let held: usize = self.results.iter().map(|result| result.bytes.len()).sum();
        if held as u64 > MAX_READ_BYTES {
            return Err(read_limit::exceeded());
        }
        route.context.reserve(held).await?;
        if !is_misrouted {
            return Ok(Attempt::Unfinished);
        }
        // The next map may have other placement rules.
        self.slots.clear();
        Ok(Attempt::Misrouted)
    }
}

impl Scatter<'_, '_> {
    /// The places of the commands that have not run, by their shards. Redirects the others.
    fn groups<'r>(&mut self, route: &'r Route<'_>) -> BTreeMap<ShardId, (&'r Shard, Vec<usize>)> {
        let mut groups = BTreeMap::new();
        for at in 0..self.calls.len() {
            let shard = match self.slots[at] {
                // Any shard delivers a message to all subscribers.
                Some(slot) if self.calls[at].spec.spread == Spread::Channel => Ok(route.map.owner(slot)),
                Some(slot) => route.shard(Some(slot)),
                None => Err(Error::Misrouted),
            };
            match shard {
                _ if self.replies[at].is_some() => {}
                Ok(shard) => groups.entry(shard.id).or_insert_with(|| (shard, Vec::new())).1.push(at),
                Err(error) => self.record(&[at], Err(error)),
            }
        }
        groups
    }

    /// Whether a write after the first `done` commands has a reply, and so cannot run again.
    fn has_write_after(&self, done: usize) -> bool {
        self.calls
            .iter()
            .zip(&self.replies)
            .skip(done)
            .any(|(call, reply)| reply.is_some() && call.spec.may_write())
    }

    fn record(&mut self, places: &[usize], result: Result<Replies, Error>) {
        let (index, is_error) = (self.results.len(), result.is_err());
        let result = result.unwrap_or_else(|error| Replies::failed(&error.into()));
        // All commands share the one reply of an error.
        let numbers = (0..).map(|n| if is_error { 0 } else { n }).take_while(|n| *n < result.len());
        places.iter().zip(numbers).for_each(|(at, n)| _ = self.replies[*at].get_or_insert((index, n)));
        self.results.push(result);
    }

    /// The replies up to the first command that has none.
    fn finish(self) -> Replies {
        let (mut bytes, mut total) = (Vec::new(), Replies::default());
        total.ends.reserve(self.replies.len());
        for (index, n) in self.replies.iter().map_while(|reply| *reply) {
            let result = &self.results[index];
            total
                .failures
                .extend(result.failures_in(result.range(n)).map(|(at, code)| (bytes.len() + at, code)));
            bytes.extend_from_slice(&result.bytes[result.range(n)]);
            total.ends.push(bytes.len() as u32);
            total.tail.clone_from(&result.tail);
        }
        self.results.iter().for_each(|result| total.add_effects(result));
        Replies { bytes: bytes.into(), ..total }
    }
}
