//! [`Parcels`]: lets the commands of many connections share one request to another shard.
//!
//! A request costs both nodes far more than a small command does. So the commands that arrive in the same turns of the
//! runtime travel as one pipeline, if they run on the same terms.
//!
//! Invariant: a caller sends its commands again only if none of them has run.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::directory::Shards;
use crate::engine::commands::{Batch, Call, Protocol, Replies, Requests, Terms};
use crate::model::{Database, Principal, Shard};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Liveness, gather};
use crate::service::context::{Context, Requester};
use crate::service::error::Error;

/// Commands with more bytes than this travel alone.
const MAX_SHARED_BYTES: usize = 16 << 10;

/// A parcel with this many bytes or commands takes no more.
const FULL_BYTES: usize = 128 << 10;
const FULL_COMMANDS: usize = 512;

/// A parcel has the earliest deadline of its callers, so theirs may differ by this much from the first one.
const MAX_DEADLINE_GAP: Duration = Duration::from_millis(100);

/// The result for one caller. `None` if none of its commands has run.
type Part = Option<Result<Replies, Error>>;

/// The parcels that have not left yet.
pub(crate) struct Parcels {
    shards: Arc<Shards>,
    open: Mutex<Vec<Arc<Open>>>,
}

/// Commands share a parcel only if all of this is equal.
#[derive(Clone, Copy, PartialEq)]
struct Lane {
    cluster: u128,
    principal: Principal,
    protocol: Protocol,
    is_touching: bool,
    consistency: Consistency,
    /// Reads must not inherit the unknown outcome of a write.
    may_write: bool,
    /// Plain writes must not wait for a round.
    is_plain: bool,
}

struct Open {
    lane: Lane,
    first_deadline: Instant,
    content: Mutex<Content>,
}

#[derive(Default)]
struct Content {
    words: Vec<u8>,
    spans: Vec<(u32, u32)>,
    ends: Vec<u32>,
    databases: Vec<Database>,
    callers: Vec<Caller>,
}

struct Caller {
    commands: usize,
    deadline: Instant,
    sender: oneshot::Sender<Part>,
}

impl Parcels {
    pub(crate) fn new(shards: Arc<Shards>) -> Parcels {
        Parcels { shards, open: Mutex::default() }
    }

    /// Runs commands on another shard, together with those of other connections. `None` if none of them has run, and
    /// they have to travel alone.
    pub(crate) async fn execute(
        self: &Arc<Self>,
        shard: &Shard,
        calls: &[Call<'_>],
        terms: &Terms,
        consistency: Consistency,
        deadline: Instant,
    ) -> Part {
        let is_small =
            terms.reply_bytes == 0 && calls.iter().map(Call::size).sum::<usize>() <= MAX_SHARED_BYTES;
        let is_plain = calls.iter().all(|call| call.spec.planner.is_some());
        let is_quick = is_plain || calls.iter().all(|call| call.spec.planner.is_some() || call.is_quick());
        if !is_small || !is_quick || !terms.is_ordinary() {
            return None;
        }
        let lane = Lane {
            cluster: shard.cluster,
            principal: terms.principal,
            protocol: terms.protocol,
            is_touching: terms.is_touching,
            consistency,
            may_write: calls.iter().any(|call| call.spec.may_write()),
            is_plain,
        };
        let (sender, receiver) = oneshot::channel();
        if let Some(opened) = self.add(lane, calls, Caller { commands: calls.len(), deadline, sender }) {
            // A task of its own, because any of the callers may go away.
            tokio::spawn(boxed(Arc::clone(self).send(shard.clone(), opened)));
        }
        receiver.await.unwrap_or(Some(Err(Error::UnknownOutcome)))
    }

    async fn send(self: Arc<Self>, shard: Shard, open: Arc<Open>) {
        gather(|| open.content.lock().callers.len()).await;
        self.open.lock().retain(|other| !Arc::ptr_eq(other, &open));
        let Content { words, spans, ends, databases, callers } = std::mem::take(&mut *open.content.lock());
        let Lane { principal, protocol, is_touching, consistency, may_write, .. } = open.lane;
        let batch = Batch {
            requests: Requests { bytes: words.into(), spans, ends },
            databases,
            terms: Terms { principal, protocol, is_touching, ..Terms::default() },
        };
        let deadline = callers.iter().map(|caller| caller.deadline).fold(open.first_deadline, Instant::min);
        // After a wait, only each caller knows whether its client is still there.
        let requester = Requester { liveness: Some(Arc::new(Liveness::gone())), ..principal.into() };
        let context = Context::new(&requester, deadline.saturating_duration_since(Instant::now()));
        let result = self.shards.execute(&context, &shard, &batch, may_write, consistency).await;
        let parts = divide(result, callers.iter().map(|caller| caller.commands));
        // A caller that has gone away needs no reply.
        callers.into_iter().zip(parts).for_each(|(caller, part)| drop(caller.sender.send(part)));
    }

    /// Adds commands to a parcel. Returns the parcel if it is a new one.
    fn add(&self, lane: Lane, calls: &[Call<'_>], caller: Caller) -> Option<Arc<Open>> {
        let mut all = self.open.lock();
        let fits = |open: &&Arc<Open>| {
            let (one, other) = (open.first_deadline, caller.deadline);
            open.lane == lane
                && one.max(other) - one.min(other) <= MAX_DEADLINE_GAP
                && !open.content.lock().is_full()
        };
        if let Some(open) = all.iter().find(fits) {
            open.content.lock().push(calls, caller);
            return None;
        }
        let open = Arc::new(Open { lane, first_deadline: caller.deadline, content: Mutex::default() });
        open.content.lock().push(calls, caller);
        all.push(Arc::clone(&open));
        Some(open)
    }
}

impl Content {
    fn is_full(&self) -> bool {
        self.words.len() >= FULL_BYTES || self.ends.len() >= FULL_COMMANDS
    }

    fn push(&mut self, calls: &[Call<'_>], caller: Caller) {
        for Call { request, .. } in calls {
            for word in request.words(0) {
                let start = self.words.len() as u32;
                self.words.extend_from_slice(word);
                self.spans.push((start, self.words.len() as u32));
            }
            self.ends.push(self.spans.len() as u32);
            self.databases.push(request.database);
        }
        self.callers.push(caller);
    }
}

/// The part of each caller, by the numbers of their commands. The first caller gets the counts of all.
fn divide(result: Result<Replies, Error>, commands: impl Iterator<Item = usize>) -> Vec<Part> {
    let replies = match result {
        Ok(replies) => replies,
        // The cause may lie in the commands of one caller, or have passed.
        Err(
            Error::InvalidArgument(_)
            | Error::OutOfMemory(_)
            | Error::Forbidden
            | Error::Conflict(_)
            | Error::Misrouted
            | Error::NoLeader,
        ) => Replies::default(),
        Err(error) => return commands.map(|_| Some(Err(error.clone()))).collect(),
    };
    let (mut left, mut start) = (replies.ends.as_slice(), 0);
    let (mut counts, mut crossings) = (replies.counts, replies.crossings.clone());
    let mut script_calls = replies.script_calls.clone();
    let part = |commands: usize| {
        let own = left.split_off(..commands.min(left.len()))?;
        let from = std::mem::replace(&mut start, *own.last()?);
        Some(Ok(Replies {
            bytes: replies.bytes.slice(from as usize..start as usize),
            ends: own.iter().map(|end| end - from).collect(),
            failures: replies.failures_in(from as usize..start as usize).collect(),
            counts: std::mem::take(&mut counts),
            crossings: std::mem::take(&mut crossings),
            script_calls: std::mem::take(&mut script_calls),
            ..Replies::default()
        }))
    };
    commands.map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(result: Result<Replies, Error>) -> Vec<String> {
        let show = |part: Part| match part {
            None => "alone".to_owned(),
            Some(Err(error)) => error.code().name().to_owned(),
            Some(Ok(replies)) => replies.iter().map(String::from_utf8_lossy).collect::<Vec<_>>().join(" "),
        };
        divide(result, [2, 2, 1].into_iter()).into_iter().map(show).collect()
    }

    /// Goal: each caller gets its own replies, and travels again only if none of its commands can have run.
    #[test]
    fn only_callers_whose_commands_have_not_run_travel_again() {
        let replies =
            |ends: &[u32]| Ok(Replies { bytes: "abbcdde".into(), ends: ends.into(), ..Replies::default() });
        assert_eq!(shown(replies(&[1, 3, 4, 6, 7])), ["a bb", "c dd", "e"]);
        assert_eq!(shown(replies(&[1, 3, 4])), ["a bb", "c", "alone"]);
        assert_eq!(shown(Err(Error::OutOfMemory(None))), ["alone"; 3]);
        assert_eq!(shown(Err(Error::UnknownOutcome)), ["timeout-unknown-outcome"; 3]);
    }
}
