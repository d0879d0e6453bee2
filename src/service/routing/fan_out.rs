//! Commands that run on all shards, and are atomic on each.

use futures_util::future::join_all;
use tokio::time::Instant;

use super::route::Route;
use crate::commands::{Call, Flags, Output, Replies, Requests, Spread, Terms, Token, Tokens};
use crate::model::{Database, Phase, Principal};
use crate::raft::Consistency;
use crate::service::error::{Applied, Error};
use crate::service::execute::{Job, call, check};
use crate::service::kv::Kv;

impl Kv {
    /// Removes every key of a database from all shards. Returns how many there were.
    pub(crate) async fn clear_shards(&self, principal: &Principal, database: Database) -> Result<u64, Error> {
        let requests = Requests { ends: vec![1, 2], ..Requests::of(&[b"dbsize", b"flushdb"]) };
        let calls = requests
            .iter()
            .map(|request| call(request.in_database(database)))
            .collect::<Result<Vec<_>, _>>()?;
        let terms = Terms { principal: *principal, is_atomic: true, ..Terms::default() };
        let deadline = self.patience();
        let job =
            Job { terms: &terms, consistency: Consistency::Linearizable, started: Instant::now(), deadline };
        let all = self.route(deadline)?.on_keyspace(&calls, job).await?;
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

    /// Runs commands on each shard that owns hash slots. All of them run again if a move comes in between.
    async fn on_keyspace(&mut self, calls: &[Call<'_>], job: Job<'_>) -> Result<Vec<Replies>, Error> {
        let (is_write, mut all) = (calls.iter().any(|call| call.spec.writes()), Vec::new());
        loop {
            let shards = self.keyspace();
            if let Some(down) = shards.iter().find(|shard| self.kv.shards.is_down(shard)) {
                return Err(failure(Error::ShardDown(down.id.0), is_write && !all.is_empty()));
            }
            let run = shards.iter().map(|shard| {
                let (terms, route) = (Terms { digest: shard.slots.digest(), ..job.terms.clone() }, &*self);
                async move { route.execute_at(shard, calls, Job { terms: &terms, ..job }).await }
            });
            let (done, errors) = sort(join_all(run).await);
            let is_complete = done.len() == shards.len();
            all.retain(|_| is_write);
            all.extend(done);
            match errors.into_iter().next() {
                None if is_complete => return Ok(all),
                None => self.retry().await,
                Some(error) => Err(error),
            }
            .map_err(|error| failure(error, is_write && !all.is_empty()))?;
        }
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

/// An error must not claim that nothing was changed if some shards have applied the write.
pub(super) fn failure(error: Error, is_partly_applied: bool) -> Error {
    match is_partly_applied {
        true => Error::Unconfirmed(format!("the command was applied on some shards only: {error}")),
        false => error,
    }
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
