//! Commands that run on all shards, and are atomic on each.
//!
//! Invariant: a write runs at most once on each hash slot.

use super::retry::{Attempt, Routed, failure};
use super::route::{Route, Router};
use crate::engine::commands::{Call, Flags, Output, Replies, Requests, Spread, Terms, Token, Tokens};
use crate::model::{Database, Phase, Principal, Shard, ShardId, SlotSet};
use crate::platform::boxed::join_all;
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::{Applied, Error};
use crate::service::execute::{Job, call, check};

/// Commands for each shard that owns hash slots.
struct OnKeyspace<'a, 'c> {
    calls: &'a [Call<'c>],
    job: Job<'a>,
    is_write: bool,
    progress: Progress,
}

impl Routed for OnKeyspace<'_, '_> {
    type Output = Vec<Replies>;

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<Vec<Replies>>, Error> {
        if route.run_on_rest(self.calls, self.job, &mut self.progress).await? {
            return Ok(Attempt::Done(std::mem::take(&mut self.progress.replies)));
        }
        if !self.is_write {
            // A move has come in between, so a read starts again on all shards.
            self.progress = Progress::default();
        }
        Ok(Attempt::Misrouted)
    }

    fn is_partly_applied(&self) -> bool {
        self.is_write && !self.progress.replies.is_empty()
    }
}

/// The part of the keyspace on which commands have run.
#[derive(Default)]
struct Progress {
    slots: SlotSet,
    /// Whether that includes shard 0, which also has the keys that stay together.
    has_first: bool,
    replies: Vec<Replies>,
}

impl Progress {
    fn cover(&mut self, shard: &Shard) {
        self.slots.add(&shard.slots);
        self.has_first |= shard.id == ShardId::FIRST;
    }

    /// The shards that are left. Fails if moves have given one of them hash slots that are done: a shard is flushed only
    /// as a whole, and a second flush would delete later writes.
    fn rest<'a>(&self, mut shards: Vec<&'a Shard>) -> Result<Vec<&'a Shard>, Error> {
        let is_first = |shard: &Shard| shard.id == ShardId::FIRST;
        shards.retain(|shard| !self.slots.includes(&shard.slots) || is_first(shard) && !self.has_first);
        let is_partly_done =
            |shard: &&Shard| self.slots.overlaps(&shard.slots) || is_first(shard) && self.has_first;
        if shards.iter().any(is_partly_done) { Err(Error::Misrouted) } else { Ok(shards) }
    }
}

impl Router {
    /// Removes every key of a database from all shards. Returns how many there were.
    pub(crate) async fn clear_shards(&self, context: &Context<'_>, database: Database) -> Result<u64, Error> {
        let requests = Requests { ends: vec![1, 2], ..Requests::of(&[b"dbsize", b"flushdb"]) };
        let calls = requests
            .iter()
            .map(|request| call(request.in_database(database)))
            .collect::<Result<Vec<_>, _>>()?;
        let terms = Terms { principal: *context.principal, is_atomic: true, ..Terms::default() };
        let job = Job { terms: &terms, consistency: Consistency::Linearizable, context };
        let all = self.route(context)?.on_keyspace(&calls, job).await?;
        all.iter().try_for_each(check)?;
        Ok(sum(&all) as u64)
    }
}

impl Route<'_> {
    /// Runs a command on all keys, or on the scripts or the settings of all shards.
    pub(super) async fn fan_out(&mut self, call: &Call<'_>, job: Job<'_>) -> Result<Replies, Error> {
        let all = match call.spec.spread {
            Spread::Keyspace => self.on_keyspace(&[*call], job).await?,
            _ => self.on_shards(call, job).await?,
        };
        let mut output = Output::default();
        if let Some(failure) = all.iter().find_map(Replies::failure) {
            output.fail(&failure);
            return Ok(joined([output], &all));
        }
        let mut readers: Vec<_> = all.iter().map(|replies| Tokens(&replies.bytes)).collect();
        match readers.iter_mut().filter_map(Tokens::next).last() {
            // SCRIPT EXISTS: a script counts only if every shard has it.
            Some(Token::Array(length)) => {
                output.array(length);
                for _ in 0..length {
                    let tokens = readers.iter_mut().map(Tokens::next);
                    output.integer(
                        (tokens.filter(|token| *token != Some(Token::Integer(1))).count() == 0).into(),
                    );
                }
            }
            None if call.spec.writes() => output.simple("OK"),
            None | Some(Token::Integer(_)) => output.integer(sum(&all)),
            Some(_) => output.encoded(all[0].bytes.clone()),
        }
        Ok(joined([output], &all))
    }

    /// Runs commands on each shard that owns hash slots.
    async fn on_keyspace(&mut self, calls: &[Call<'_>], job: Job<'_>) -> Result<Vec<Replies>, Error> {
        let is_write = calls.iter().any(|call| call.spec.writes());
        if is_write && !self.map.catalog.moves.is_empty() {
            // A read waits out the pause of a move, so that the shards very likely take the write together.
            let requests = Requests::of(&[b"dbsize"]);
            let count = requests.iter().map(call).collect::<Result<Vec<_>, _>>()?;
            let terms = Terms { principal: Principal::Node, ..Terms::default() };
            let context = &job.context.acting_as(&terms.principal);
            let job = Job { terms: &terms, consistency: Consistency::Linearizable, context };
            self.run(&mut OnKeyspace { calls: &count, job, is_write: false, progress: Progress::default() })
                .await?;
        }
        self.run(&mut OnKeyspace { calls, job, is_write, progress: Progress::default() }).await
    }

    /// Runs commands on the shards whose hash slots they have not covered. Returns whether none is left.
    async fn run_on_rest(
        &self,
        calls: &[Call<'_>],
        job: Job<'_>,
        progress: &mut Progress,
    ) -> Result<bool, Error> {
        let shards = progress.rest(self.keyspace())?;
        if let Some(down) = shards.iter().find(|shard| self.router.shards.is_down(shard)) {
            return Err(Error::ShardDown(down.id.0));
        }
        let run = shards.iter().map(|shard| async move {
            let terms = Terms { digest: shard.slots.digest(), ..job.terms.clone() };
            self.execute_at(shard, calls, Job { terms: &terms, ..job }).await
        });
        let results = join_all(run).await;
        for (shard, result) in shards.iter().zip(&results) {
            if result.as_ref().is_ok_and(|replies| replies.misrouted.is_none()) {
                progress.cover(shard);
            }
        }
        let (done, errors) = sort(results);
        let is_complete = done.len() == shards.len();
        progress.replies.extend(done);
        errors.into_iter().next().map_or(Ok(is_complete), Err)
    }

    /// A shard that misses a script asks for it with NOSCRIPT, so loading one does not need all shards.
    async fn on_shards(&self, call: &Call<'_>, job: Job<'_>) -> Result<Vec<Replies>, Error> {
        let calls = [*call];
        let shards = self.map.catalog.shards.iter().filter(|shard| shard.phase != Phase::Joining);
        let (done, errors) = sort(join_all(shards.map(|shard| self.execute_at(shard, &calls, job))).await);
        let needs_all = !call.spec.flags.has(Flags::ANY_SHARD);
        match errors.into_iter().next() {
            Some(error) if needs_all || done.is_empty() => Err(failure(error, !done.is_empty())),
            _ => Ok(done),
        }
    }
}

/// The replies of the shards that have run the commands, and the errors, those with an unknown outcome first.
fn sort(results: Vec<Result<Replies, Error>>) -> (Vec<Replies>, Vec<Error>) {
    let mut errors: Vec<_> = results.iter().filter_map(|result| result.as_ref().err().cloned()).collect();
    errors.sort_by_key(|error| error.applied() == Applied::No);
    (results.into_iter().flatten().filter(|replies| replies.misrouted.is_none()).collect(), errors)
}

/// The sum of the first replies that are integers.
fn sum(all: &[Replies]) -> i64 {
    let number = |replies: &Replies| match Tokens(&replies.bytes).next()? {
        Token::Integer(number) => Some(number),
        _ => None,
    };
    all.iter().filter_map(number).sum()
}

/// One reply for each output, with the counts of the shards' replies.
pub(super) fn joined(outputs: impl IntoIterator<Item = Output>, all: &[Replies]) -> Replies {
    let (mut bytes, mut total) = (Vec::new(), Replies::default());
    for output in outputs {
        total.failures.extend(output.failures().iter().map(|(at, code)| (bytes.len() + at, *code)));
        output.pieces().for_each(|piece| bytes.extend_from_slice(piece));
        total.ends.push(bytes.len() as u32);
    }
    all.iter().for_each(|replies| total.add_effects(replies));
    total.counts.clears = total.counts.clears.min(1);
    Replies { bytes: bytes.into(), ..total }
}
