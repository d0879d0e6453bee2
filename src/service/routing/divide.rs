//! Divides a command or a transaction among the shards of its keys: MGET, DEL and their like, and under a `split` rule
//! also MSET and MULTI. It is atomic on each shard.
//!
//! Invariant: once a shard has applied its part of a write, no error says that nothing was changed.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::fan_out::joined;
use super::retry::{Attempt, Routed};
use super::route::Route;
use crate::engine::commands::{
    Call, Failure, Output, Plan, Replies, Requests, Spread, Status, Token, Tokens, check_keys,
};
use crate::model::Shard;
use crate::platform::boxed::join_all;
use crate::service::error::{Applied, Error};
use crate::service::execute::{Job, check, read_limit};

/// A whole command, or one key of a divisible one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Piece {
    call: usize,
    key_at: Option<usize>,
}

/// The reply to one command, from those to its pieces.
enum Merged {
    Whole(Bytes),
    /// The command is malformed, and has no pieces.
    Failed(Failure),
    /// By the position of the key.
    Values(BTreeMap<usize, Bytes>),
    Sum(i64),
}

/// The progress of a request.
struct Division<'a, 'c> {
    calls: &'a [Call<'c>],
    job: Job<'a>,
    /// The pieces that have not run.
    left: Vec<Piece>,
    merged: Vec<Merged>,
    /// The results of the shards that have run their part.
    done: Vec<Replies>,
    /// The size of their replies.
    reply_bytes: u64,
}

impl Route<'_> {
    pub(super) async fn divide(&mut self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let is_write = calls.iter().any(|call| call.spec.may_write());
        if is_write {
            // A shard would reject only its own part.
            self.router.node.known_accounts(|accounts, now| {
                let rights = accounts.rights(&job.terms.principal, now);
                calls.iter().try_for_each(|call| check_keys(rights, call))
            })?;
        }
        let plan = Plan::new(self.router.node.max_value_bytes());
        let mut division = Division::new(calls, job, plan);
        self.run(&mut division).await?;
        Ok(joined(division.merged.into_iter().map(Merged::into_output), &division.done))
    }

    /// Sends each shard its pieces. Those that are misrouted stay.
    async fn run_pieces(&self, division: &mut Division<'_, '_>) -> Result<(), Error> {
        let Division { calls, job, .. } = *division;
        let mut groups = BTreeMap::<_, (&Shard, Vec<Piece>)>::new();
        division.left.sort_unstable();
        for piece in division.left.drain(..) {
            let call = &calls[piece.call];
            let key = piece.key_at.map(|at| (call.request.database, call.request.word(at)));
            let key = key
                .or_else(|| call.placed_keys().next())
                .or_else(|| calls.iter().find_map(|call| call.placed_keys().next()));
            let slot = key.map(|(database, key)| self.map.catalog.rules.slot(database, key));
            let shard = self.shard(slot).map_err(|_| Error::CrossSlot)?;
            groups.entry(shard.id).or_insert_with(|| (shard, Vec::new())).1.push(piece);
        }
        let run = groups.values().map(|(shard, pieces)| self.execute_pieces(shard, calls, pieces, job));
        let results = join_all(run).await.into_iter().zip(groups.values());
        let errors = results.filter_map(|(result, (_, pieces))| {
            result.and_then(|replies| division.record(pieces, replies)).err()
        });
        errors.min_by_key(|error| error.applied() == Applied::No).map_or(Ok(()), Err)
    }

    async fn execute_pieces(
        &self,
        shard: &Shard,
        calls: &[Call<'_>],
        pieces: &[Piece],
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        let (mut words, mut ends, mut wholes) = (Vec::new(), Vec::new(), Vec::new());
        for own in by_call(pieces) {
            let call @ Call { spec, request } = calls[own[0].call];
            let width = if spec.spread == Spread::Pairs { 2 } else { 1 };
            words.push(request.word(0));
            for piece in own {
                words.extend(
                    piece.key_at.map_or(1..request.len(), |at| at..at + width).map(|at| request.word(at)),
                );
            }
            ends.push(words.len() as u32);
            wholes.push(call);
        }
        let requests = Requests { ends, ..Requests::of(&words) };
        let mut parts = Vec::with_capacity(wholes.len());
        for (request, whole) in requests.iter().zip(wholes) {
            parts.push(Call { spec: whole.spec, request: request.in_database(whole.request.database) });
        }
        self.execute_at(shard, &parts, job).await
    }
}

impl Routed for Division<'_, '_> {
    type Output = ();

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<()>, Error> {
        route.run_pieces(self).await?;
        Ok(if self.left.is_empty() { Attempt::Done(()) } else { Attempt::Misrouted })
    }

    fn is_partly_applied(&self) -> bool {
        !self.done.is_empty() && self.calls.iter().any(|call| call.spec.may_write())
    }
}

impl<'a, 'c> Division<'a, 'c> {
    fn new(calls: &'a [Call<'c>], job: Job<'a>, mut plan: Plan) -> Division<'a, 'c> {
        let (mut left, mut merged) = (Vec::new(), Vec::new());
        for (number, call @ Call { spec, request }) in calls.iter().enumerate() {
            let mut reply = Merged::Whole(Bytes::new());
            // Each part of a malformed command could be valid by itself.
            let planned = spec.planner.filter(|_| spec.is_divisible()).map(|planner| {
                call.check_key_lengths()?;
                planner(request, &mut plan)
            });
            match planned {
                Some(Err(failure)) if call.with_invalid_keys().is_none() => reply = Merged::Failed(failure),
                Some(_) => {
                    let positions = spec.declared_keys().flat_map(|keys| keys.positions(request));
                    left.extend(positions.map(|at| Piece { call: number, key_at: Some(at) }));
                }
                None => left.push(Piece { call: number, key_at: None }),
            }
            merged.push(reply);
        }
        Division { calls, job, left, merged, done: Vec::new(), reply_bytes: 0 }
    }

    fn record(&mut self, pieces: &[Piece], replies: Replies) -> Result<(), Error> {
        if replies.ends.is_empty() {
            self.left.extend(pieces);
            return Ok(());
        }
        if replies.status == Status::Aborted {
            return check(&replies);
        }
        for (own, n) in by_call(pieces).zip(0..replies.len()) {
            let (reply, merged) = (replies.bytes.slice(replies.range(n)), &mut self.merged[own[0].call]);
            match (Tokens(&reply).next().filter(|_| own[0].key_at.is_some()), &mut *merged) {
                (Some(Token::Error(_)), _) => return check(&replies),
                (Some(Token::Integer(count)), Merged::Sum(sum)) => *sum += count,
                (Some(Token::Integer(count)), _) => *merged = Merged::Sum(count),
                (Some(Token::Array(_)), _) => {
                    let mut values: BTreeMap<_, _> =
                        own.iter().filter_map(|piece| piece.key_at).zip(elements(&reply)).collect();
                    if let Merged::Values(earlier) = merged {
                        values.append(earlier);
                    }
                    *merged = Merged::Values(values);
                }
                _ => *merged = Merged::Whole(reply.clone()),
            }
        }
        self.reply_bytes += replies.bytes.len() as u64;
        self.done.push(Replies { bytes: Bytes::new(), ..replies });
        read_limit::check(0, std::iter::once(self.reply_bytes)).map(drop)
    }
}

impl Merged {
    fn into_output(self) -> Output {
        let mut output = Output::default();
        match self {
            Merged::Whole(reply) => output.encoded(reply),
            Merged::Failed(failure) => output.fail(&failure),
            Merged::Values(values) => {
                output.array(values.len());
                values.into_values().for_each(|value| output.encoded(value));
            }
            Merged::Sum(sum) => output.integer(sum),
        }
        output
    }
}

fn by_call(pieces: &[Piece]) -> impl Iterator<Item = &[Piece]> {
    pieces.chunk_by(|one, next| one.call == next.call)
}

/// The encoded elements of an array. Any other reply has none.
fn elements(reply: &Bytes) -> impl Iterator<Item = Bytes> {
    let mut tokens = Tokens(reply);
    let length = if let Some(Token::Array(length)) = tokens.next() { length } else { 0 };
    (0..length).map_while(move |_| Some(reply.slice_ref(tokens.reply()?)))
}
