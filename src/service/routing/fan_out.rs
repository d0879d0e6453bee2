//! Commands that run on several shards, and are atomic on each.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::future::join_all;

use super::commands::Job;
use super::route::Route;
use crate::commands::{Call, Counts, Output, Replies, Requests, Spread, Terms, Token, Tokens};
use crate::model::{Access, Database, HashSlot, Phase, Principal, Shard};
use crate::raft::Consistency;
use crate::service::command::{call, check};
use crate::service::error::{Applied, Error};
use crate::service::kv::Kv;

impl Kv {
    /// Runs a command on all keys, or on the scripts or the settings of all shards.
    pub(super) async fn fan_out(
        &self,
        route: Route<'_>,
        call: &Call<'_>,
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        let all = match call.spec.spread {
            Spread::Keyspace => self.on_keyspace(route, &[*call], job).await?,
            _ => self.on_shards(&route, call, job).await?,
        };
        let mut output = Output::default();
        if let Some(failure) = all.iter().find_map(Replies::failure) {
            output.fail(&failure);
            return Ok(joined(output, &all));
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
        Ok(joined(output, &all))
    }

    /// Removes every key of a database from all shards. Returns how many there were.
    pub(in crate::service) async fn clear_shards(
        &self,
        principal: &Principal,
        database: Database,
    ) -> Result<u64, Error> {
        let requests = Requests { ends: vec![1, 2], ..Requests::of(&[b"dbsize", b"flushdb"]) };
        let calls = requests
            .iter()
            .map(|request| call(request.in_database(database)))
            .collect::<Result<Vec<_>, _>>()?;
        let terms = Terms { principal: *principal, is_atomic: true, ..Terms::default() };
        let deadline = self.patience();
        let job = Job { terms: &terms, consistency: Consistency::Linearizable, deadline };
        let all = self.on_keyspace(self.route(deadline)?, &calls, job).await?;
        all.iter().try_for_each(check)?;
        Ok(sum(&all) as u64)
    }

    /// Runs commands on each shard that owns hash slots. All of them run again if a move comes in between.
    async fn on_keyspace(
        &self,
        mut route: Route<'_>,
        calls: &[Call<'_>],
        job: Job<'_>,
    ) -> Result<Vec<Replies>, Error> {
        let (is_write, mut all) = (calls.iter().any(|call| call.spec.writes()), Vec::new());
        loop {
            let shards = route.keyspace();
            if let Some(down) = shards.iter().find(|shard| self.shards.is_down(shard)) {
                return Err(failure(Error::ShardDown(down.id.0), is_write && !all.is_empty()));
            }
            let run = shards.iter().map(|shard| {
                let (terms, route) = (Terms { digest: shard.slots.digest(), ..job.terms.clone() }, &route);
                async move { self.execute_at(route, shard, calls, Job { terms: &terms, ..job }).await }
            });
            let (done, errors) = sort(join_all(run).await);
            let is_complete = done.len() == shards.len();
            all.retain(|_| is_write);
            all.extend(done);
            match errors.into_iter().next() {
                None if is_complete => return Ok(all),
                None => route.retry().await,
                Some(error) => Err(error),
            }
            .map_err(|error| failure(error, is_write && !all.is_empty()))?;
        }
    }

    /// A shard that misses a script asks for it with NOSCRIPT, so loading one does not need all shards.
    async fn on_shards(
        &self,
        route: &Route<'_>,
        call: &Call<'_>,
        job: Job<'_>,
    ) -> Result<Vec<Replies>, Error> {
        let calls = [*call];
        let shards = route.map.catalog.shards.iter().filter(|shard| shard.phase != Phase::Joining);
        let (done, errors) =
            sort(join_all(shards.map(|shard| self.execute_at(route, shard, &calls, job))).await);
        let needs_all = !matches!(call.spec.name, "script|load" | "script|exists");
        match errors.into_iter().next() {
            Some(error) if needs_all || done.is_empty() => Err(failure(error, !done.is_empty())),
            _ => Ok(done),
        }
    }

    /// Runs MGET, DEL and their like: each shard gets the command with its own keys.
    pub(super) async fn split(
        &self,
        mut route: Route<'_>,
        call: &Call<'_>,
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        let (request, is_write) = (call.request, call.spec.writes());
        if is_write {
            // A shard would reject only its own part.
            self.node.known_accounts(|accounts, now| {
                let rights = accounts.rights(&job.terms.principal, now);
                request.words(1).try_for_each(|key| rights.on_key(Access::Write, key))
            })?;
        }
        let (mut left, mut all) = (Vec::from_iter(1..request.len()), Vec::new());
        let mut values = vec![Bytes::new(); request.len() - 1];
        while !left.is_empty() {
            let mut groups = BTreeMap::<_, (&Shard, Vec<usize>)>::new();
            for at in std::mem::take(&mut left) {
                let shard =
                    route.shard(Some(HashSlot::of(request.word(at)))).map_err(|_| Error::CrossSlot)?;
                groups.entry(shard.id).or_insert_with(|| (shard, Vec::new())).1.push(at);
            }
            let run =
                groups.values().map(|(shard, places)| self.execute_part(&route, shard, (call, places), job));
            let mut failed = None;
            for (result, (_, places)) in join_all(run).await.into_iter().zip(groups.values()) {
                match result {
                    Ok(replies) if replies.ends.is_empty() => left.extend(places),
                    Ok(replies) if !is_write && replies.failure().is_some() => return Ok(replies),
                    Ok(replies) => {
                        places
                            .iter()
                            .zip(elements(&replies.bytes))
                            .for_each(|(at, value)| values[at - 1] = value);
                        failed = check(&replies).err().or(failed);
                        all.extend(Some(replies).filter(|replies| replies.failure().is_none()));
                    }
                    Err(error) => {
                        failed =
                            failed.filter(|known: &Error| known.applied() == Applied::Unknown).or(Some(error))
                    }
                }
            }
            if failed.is_none() && !left.is_empty() {
                failed = route.retry().await.err();
            }
            failed.map_or(Ok(()), |error| Err(failure(error, is_write && !all.is_empty())))?;
        }
        let mut output = Output::default();
        if call.spec.name == "mget" {
            output.array(values.len());
            values.into_iter().for_each(|value| output.encoded(value));
        } else {
            output.integer(sum(&all));
        }
        Ok(joined(output, &all))
    }

    /// Runs a command with only the keys at these places.
    async fn execute_part(
        &self,
        route: &Route<'_>,
        shard: &Shard,
        (call, places): (&Call<'_>, &[usize]),
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        let words: Vec<_> = [0].iter().chain(places).map(|at| call.request.word(*at)).collect();
        let requests = Requests::of(&words);
        let request =
            requests.iter().next().expect("there is one request").in_database(call.request.database);
        self.execute_at(route, shard, &[Call { request, ..*call }], job).await
    }
}

/// The replies of the shards that have run the commands, and the errors, those with an unknown outcome first.
fn sort(results: Vec<Result<Replies, Error>>) -> (Vec<Replies>, Vec<Error>) {
    let mut errors: Vec<_> = results.iter().filter_map(|result| result.as_ref().err().cloned()).collect();
    errors.sort_by_key(|error| error.applied() == Applied::No);
    (results.into_iter().flatten().filter(|replies| replies.misrouted.is_none()).collect(), errors)
}

/// An error must not claim that nothing was changed if some shards have applied the write.
fn failure(error: Error, is_partly_applied: bool) -> Error {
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

fn joined(output: Output, all: &[Replies]) -> Replies {
    let mut counts = Counts::default();
    all.iter().for_each(|replies| counts += replies.counts);
    let (counts, saw_change) =
        (Counts { clears: counts.clears.min(1), ..counts }, all.iter().any(|one| one.saw_change));
    let bytes = Bytes::from(output.pieces().collect::<Vec<_>>().concat());
    let (ends, failures) = (vec![bytes.len() as u32], output.failures().to_vec());
    let has_written = all.iter().any(|one| one.has_written);
    Replies { bytes, ends, failures, has_written, counts, saw_change, ..Replies::default() }
}

/// The encoded elements of an array. Any other reply has none.
fn elements(reply: &Bytes) -> impl Iterator<Item = Bytes> {
    let mut tokens = Tokens(reply);
    let length = if let Some(Token::Array(length)) = tokens.next() { length } else { 0 };
    (0..length).map_while(move |_| Some(reply.slice_ref(tokens.reply()?)))
}
