//! Routes Redis commands.
//!
//! The commands of a pipeline that have keys run on their shards at the same time, and in order on each shard. Every
//! other command runs after those before it, and before those after it.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use tokio::time::Instant;

use super::route::{Route, is_one_slot};
use crate::commands::{Batch, Call, Replies, Spread, Terms};
use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{HashSlot, Shard, ShardId};

use crate::raft::{Consistency, WriteError};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::memory::{Part, Share};

/// The most memory that the next replies of a shard get because the last ones were large.
const MAX_GUESS_BYTES: usize = 4 << 20;

/// How some commands run.
#[derive(Clone, Copy)]
pub(in crate::service) struct Job<'a> {
    pub(in crate::service) terms: &'a Terms,
    pub(in crate::service) consistency: Consistency,
    pub(in crate::service) deadline: Instant,
}

/// The commands of a pipeline on their way to several shards.
struct Scatter<'a, 'c> {
    calls: &'a [Call<'c>],
    /// The hash slot of each command.
    slots: Vec<HashSlot>,
    /// The results of the shards so far.
    results: Vec<Replies>,
    /// For each command that has run: the index of its result, and the number of its reply there.
    replies: Vec<Option<(usize, usize)>>,
}

impl Kv {
    /// As [`Kv::execute`].
    pub(in crate::service) async fn execute_routed(
        &self,
        calls: &[Call<'_>],
        terms: &Terms,
        (consistency, deadline): (Consistency, Instant),
    ) -> Result<Replies, Error> {
        let (job, route) = (Job { terms, consistency, deadline }, self.route(deadline)?);
        let Some(first) = calls.first().filter(|_| !terms.is_atomic) else {
            let watched = terms.watched.iter().map(|(key, _)| key.as_bytes());
            let mut keys = calls.iter().flat_map(Call::key_names).chain(watched);
            let slot = keys.next().map(HashSlot::of).or_else(|| calls.iter().find_map(slot_of));
            return self.execute_in(route, slot, calls, job).await;
        };
        let replies = match (first.spec.spread, slot_of(first)) {
            (Spread::Keyspace | Spread::Shards, _) => self.fan_out(route, first, job).await,
            (Spread::Keys, None) => self.split(route, first, job).await,
            (_, None) if route.map.is_split() && !is_one_slot(first.key_names()) => Err(Error::CrossSlot),
            // A blocked client needs its error as such, and its turn fits into no parcel.
            (_, Some(slot)) if calls.len() == 1 && first.spec.may_block(&first.request) => {
                self.execute_in(route, Some(slot), calls, job).await
            }
            (_, None) => {
                self.execute_in(route, first.key_names().next().map(HashSlot::of), &calls[..1], job).await
            }
            (spread, Some(_)) => {
                let is_alike =
                    |call: &&Call<'_>| (call.spec.spread == Spread::Channel) == (spread == Spread::Channel);
                let slots: Vec<_> = calls.iter().take_while(is_alike).map_while(slot_of).collect();
                let (calls, replies) = (&calls[..slots.len()], vec![None; slots.len()]);
                self.scatter(route, Scatter { calls, slots, results: Vec::new(), replies }, job).await
            }
        };
        // The error is that of the first command. The others may have their shards.
        replies.or_else(|error| if calls.len() > 1 { Ok(Replies::failed(&error.into())) } else { Err(error) })
    }

    /// Runs commands on the shard of `slot`, or on that of the first key that they turn out to use.
    async fn execute_in(
        &self,
        mut route: Route<'_>,
        mut slot: Option<HashSlot>,
        calls: &[Call<'_>],
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        loop {
            let replies = self.execute_at(&route, route.shard(slot)?, calls, job).await?;
            match replies.misrouted.filter(|_| replies.ends.is_empty()) {
                None => return Ok(replies),
                Some(Some(needed)) if slot.is_none() => slot = Some(needed),
                Some(_) => route.retry().await?,
            }
        }
    }

    async fn scatter(
        &self,
        mut route: Route<'_>,
        mut scatter: Scatter<'_, '_>,
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        let (may_write, mut terms) =
            (scatter.calls.iter().any(|call| call.spec.may_write()), job.terms.clone());
        // A tail must be the last of all replies.
        terms.takes_tail &= scatter.calls.len() == 1;
        loop {
            let (groups, wave) = (scatter.groups(&route), Job { terms: &terms, ..job });
            let run = groups.values().map(|(shard, places)| {
                let (calls, route) = (places.iter().map(|at| scatter.calls[*at]).collect::<Vec<_>>(), &route);
                async move {
                    if !self.shards.is_own(shard)
                        && let Some(result) = self
                            .parcels
                            .execute(shard, &calls, wave.terms, (wave.consistency, wave.deadline))
                            .await
                    {
                        return result;
                    }
                    // Boxed, so that the usual way does not move this far larger future.
                    Box::pin(self.execute_at(route, shard, &calls, wave)).await
                }
            });
            let results = join_all(run).await;
            let is_misrouted = results.iter().flatten().any(|replies| replies.misrouted.is_some());
            let largest = results.iter().flatten().map(|replies| replies.bytes.len()).max().unwrap_or(0);
            groups
                .into_values()
                .zip(results)
                .for_each(|((_, places), result)| scatter.record(&places, result));
            // Reads can be repeated, so their replies need not wait in memory for the others.
            let done = scatter.replies.iter().take_while(|reply| reply.is_some()).count();
            if done == scatter.calls.len() || (done > 0 && !may_write) {
                return Ok(scatter.finish());
            }
            terms.reply_bytes = terms.reply_bytes.max(MAX_GUESS_BYTES.min(2 * largest));
            let held = scatter.results.iter().map(|result| result.bytes.len()).sum();
            let mut next = Share::grow(Part::Values, held, job.deadline).await;
            if next.is_ok() && is_misrouted {
                next = route.retry().await;
            }
            if let Err(error) = next {
                scatter.record(&Vec::from_iter(0..scatter.calls.len()), Err(error));
                return Ok(scatter.finish());
            }
        }
    }

    /// Runs commands on this very shard.
    pub(super) async fn execute_at(
        &self,
        route: &Route<'_>,
        shard: &Shard,
        calls: &[Call<'_>],
        Job { terms, consistency, deadline }: Job<'_>,
    ) -> Result<Replies, Error> {
        let mut terms = terms.clone();
        if !terms.is_atomic {
            terms.watched.retain(|(key, _)| route.map.owner(HashSlot::of(key.as_bytes())).id == shard.id);
        }
        if self.shards.is_own(shard) {
            return self.execute_planned(calls, terms, consistency, deadline).await;
        }
        let may_write = calls.iter().any(|call| call.spec.may_write());
        let batch = Batch::new(calls, terms);
        if batch.size() > MAX_ROUND_BYTES {
            return Err(WriteError::TooLarge.into());
        }
        self.shards.execute(shard, &batch, may_write, (consistency, deadline)).await
    }
}

impl Scatter<'_, '_> {
    /// The places of the commands that have not run, by their shards. Redirects the others.
    fn groups<'r>(&mut self, route: &'r Route<'_>) -> BTreeMap<ShardId, (&'r Shard, Vec<usize>)> {
        let mut groups = BTreeMap::new();
        for at in 0..self.calls.len() {
            // Any shard delivers a message to all subscribers.
            let is_channel = self.calls[at].spec.spread == Spread::Channel;
            let shard = if is_channel {
                Ok(route.map.owner(self.slots[at]))
            } else {
                route.shard(Some(self.slots[at]))
            };
            match shard {
                _ if self.replies[at].is_some() => {}
                Ok(shard) => groups.entry(shard.id).or_insert_with(|| (shard, Vec::new())).1.push(at),
                Err(error) => self.record(&[at], Err(error)),
            }
        }
        groups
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
        for result in &self.results {
            total.counts += result.counts;
            total.saw_change |= result.saw_change;
            total.has_written |= result.has_written;
        }
        Replies { bytes: bytes.into(), ..total }
    }
}

/// The hash slot of a command that has exactly one.
fn slot_of(call: &Call<'_>) -> Option<HashSlot> {
    if call.spec.spread == Spread::Channel {
        return Some(HashSlot::of(call.request.word(1)));
    }
    call.key_names().next().filter(|_| is_one_slot(call.key_names())).map(HashSlot::of)
}
