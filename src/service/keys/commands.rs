//! Redis commands: those of a connection, and single ones for the other front-ends.

use std::pin::pin;

use bytes::Bytes;
use tokio::time::Instant;

use super::span::Traced;
use super::strings::Keys;
use super::work_time::work_time;
use crate::engine::commands::{
    Call, Crossing, Protocol, Replies, Requests, Terms, Token, Tokens, Unit, renames,
};
use crate::model::Database;
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::{self, Sampled};
use crate::raft::Consistency;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::execute::{Executed, Job, call, check};
use crate::service::stats::Timed;

impl Keys {
    /// Runs one data command that does not block, and returns its reply in RESP3. `consistency` applies if it only reads.
    ///
    /// # Errors
    /// An error reply becomes the error of its code, or [`Error::Unconfirmed`] if the command has written before.
    pub(crate) async fn command(
        &self,
        caller: &Requester,
        database: Database,
        words: &[&[u8]],
        consistency: Consistency,
    ) -> Result<Bytes, Error> {
        self.run(caller, database, &Requests::of(words), consistency).await
    }

    /// Removes every key of a database. Returns how many there were.
    pub(crate) async fn clear_database(&self, caller: &Requester, database: Database) -> Result<u64, Error> {
        if renames::is_renamed("flushdb") || renames::is_renamed("flushall") {
            return Err(Error::Forbidden);
        }
        if database == Database::DEFAULT {
            return self.clear(caller).await;
        }
        if self.node.is_sharded() {
            let context = &Context::new(caller, self.config.request_timeout);
            return boxed(self.router.clear_shards(context, database)).await;
        }
        let requests = Requests { ends: vec![1, 2], ..Requests::of(&[b"dbsize", b"flushdb"]) };
        let replies = self.run(caller, database, &requests, Consistency::Linearizable).await?;
        match Tokens(&replies).next() {
            Some(Token::Integer(keys)) => Ok(keys as u64),
            _ => Err(Error::unexpected("the reply to a clear")),
        }
    }

    /// Runs the requests as one transaction, and returns their replies. Fails with the first error reply.
    async fn run(
        &self,
        caller: &Requester,
        database: Database,
        requests: &Requests,
        consistency: Consistency,
    ) -> Result<Bytes, Error> {
        self.access.admits(&caller.principal)?;
        let calls = requests.iter().map(|request| call(request.in_database(database)));
        let calls = calls.collect::<Result<Vec<_>, _>>()?;
        let terms = Terms {
            principal: caller.principal,
            protocol: Protocol::Three,
            is_atomic: calls.len() > 1,
            is_touching: true,
            ..Terms::default()
        };
        let operation = calls.last().map_or("", |call| call.spec.name);
        let traced = Traced { calls: &calls, is_atomic: terms.is_atomic, database };
        let work = pin!(self.execute(caller, operation, &calls, &terms, consistency, Instant::now()));
        let replies = traced.cover(trace::current().and_then(Sampled::child), work).await?.into_replies();
        check(&replies)?;
        Ok(replies.bytes)
    }

    /// Runs commands on keys, which all come from one buffer. Replies to at least one command of a pipeline; the caller
    /// sends the rest again. `terms.reply_bytes` is the expected size of the replies, or 0. The commands have the rights of
    /// `terms.principal`.
    ///
    /// # Errors
    /// After every error but [`Error::UnknownOutcome`], nothing was changed. A pipeline with transactions gets
    /// [`Error::InvalidArgument`] if another shard has one of its keys, or if the leader is of version 0.7.
    pub(crate) async fn execute(
        &self,
        caller: &Requester,
        operation: &'static str,
        calls: &[Call<'_>],
        terms: &Terms,
        consistency: Consistency,
        started: Instant,
    ) -> Result<Executed, Error> {
        let context = Context::since(started, caller, self.config.request_timeout);
        let mut timed = Timed::begin(self.past.as_deref(), &self.node, operation, context, None);
        timed.calls = calls;
        timed.context.principal = &terms.principal;
        let work_time = work_time(&self.node, calls, terms.is_atomic, self.config.request_timeout);
        if !work_time.is_zero() {
            timed.context.allow_work(work_time);
        }
        let context = &timed.context;
        let job = Job { terms, consistency, context };
        let is_own = self.router.owns_all(calls, terms);
        let planned = if is_own { self.executor.execute_plan(calls, job, true).await } else { Ok(None) };
        let result = match planned.transpose() {
            Some(result) => result,
            None => self.evaluate(calls, job, is_own).await.map(Executed::Evaluated),
        };
        self.count_crossings(calls, terms, result.as_ref().map_or(1, Executed::len));
        if let Ok(Executed::Evaluated(replies)) = &result {
            self.counters.evaluated(&replies.counts);
            replies.crossings.iter().for_each(|crossing| self.shards.cross_slot.add(crossing.clone()));
        } else if terms.is_atomic
            && result.is_ok()
            && let Some(crossing) = Crossing::of_database(&self.shards.rules(), calls, terms)
        {
            self.shards.cross_slot.add(crossing);
        }
        result
    }

    /// Runs commands that have no plan: on this shard if it seems to own their keys, and else on their owners.
    async fn evaluate(&self, calls: &[Call<'_>], job: Job<'_>, is_own: bool) -> Result<Box<Replies>, Error> {
        if is_own {
            let replies = self.executor.evaluate(calls, job).await?;
            if !replies.ends.is_empty() || replies.misrouted.is_none() {
                return Ok(Box::new(replies));
            }
        }
        if !job.terms.transactions.is_empty() {
            return Err(Error::InvalidArgument("only a single transaction goes to another shard".into()));
        }
        boxed(self.router.route(job.context)?.execute(calls, job)).await.map(Box::new)
    }

    /// Counts the first `done` commands, or the transaction, if a second shard would reject them by their declared keys.
    fn count_crossings(&self, calls: &[Call<'_>], terms: &Terms, done: usize) {
        let length = if terms.is_atomic { calls.len() } else { calls.len().min(done.max(1)) };
        for Unit { range, is_atomic } in terms.units(length) {
            let unit = &calls[range];
            if (is_atomic || unit[0].spec.joins_keys())
                && let Some(crossing) = Crossing::of(&self.shards.rules(), unit, &terms.placing(is_atomic))
            {
                self.shards.cross_slot.add(crossing);
            }
        }
    }
}
