//! Many operations of one client at a time, as queries and commands: for protocols that pipeline.
//!
//! * [`Kv::ask`]: queries to one state.
//! * [`Kv::perform`]: commands, with queries in between, in one transaction.
//! * [`Kv::edit`]: a function from the old values of keys to their new values. It runs again if another client was
//!   faster.

use std::pin::pin;

use tokio::time::Instant;

use super::draft::Draft;
use super::error::Error;
use super::history::Timed;
use super::kv::Kv;
use super::memory::{Part, Share};
use super::read_limit;
use crate::model::{
    Answer, Check, Condition, Found, Key, Mode, Outcome, Principal, Query, Transaction, Version,
};
use crate::raft::{Consistency, Read, Reply};

/// The terms of an edit.
#[derive(Clone, Copy, Debug)]
pub struct Edit<'a> {
    /// Its name in the slow log.
    pub operation: &'static str,
    /// Conditions that must hold too.
    pub watched: &'a [Check],
    /// Most proposals; `None`: as many as fit before the deadline.
    pub attempts: Option<usize>,
}

/// An edit's result.
#[derive(Debug, PartialEq, Eq)]
pub enum Edited<T> {
    /// The edit was carried out. The task returned this.
    Done(T),
    /// A watched key had changed, so nothing was done.
    Changed,
}

impl Kv {
    /// Answers a query, or many to one state. `operation` is its name in the slow log. With `is_use`, the keys count as
    /// used in the LRU order.
    pub async fn ask(
        &self,
        principal: &Principal,
        operation: &'static str,
        query: &Query,
        consistency: Consistency,
        is_use: bool,
    ) -> Result<Read, Error> {
        let timed = self.time(operation);
        self.counters.asked(query);
        let deadline = self.deadline(&timed);
        if let Query::Many(queries) = query {
            let bytes = self.limit_read(principal, queries.len(), read_limit::value_keys(queries))?;
            Share::grow(Part::Values, bytes, deadline).await?;
        }
        let read = pin!(self.read(principal, query, consistency, deadline, is_use));
        let read = self.read_with_quorum(timed.started(), consistency, read).await?;
        self.counters.answered(&read.answer);
        Ok(read)
    }

    /// How often this node read a value in the last second: an estimate from a sample.
    pub fn uses(&self, found: &Found) -> u64 {
        self.node.uses(found)
    }

    /// Waits until this node can serve a read of that consistency, if `principal` may read.
    pub async fn settle(&self, principal: &Principal, consistency: Consistency) -> Result<(), Error> {
        self.node.barrier(consistency, Instant::now() + self.config.request_timeout).await?;
        self.knows(principal)
    }

    /// Carries out a transaction. A read `(n, query)` sees the effects of its first `n` commands. Reads are
    /// sorted by `n`.
    pub async fn perform(
        &self,
        operation: &'static str,
        transaction: Transaction,
        reads: Vec<(usize, Query)>,
    ) -> Result<Reply, Error> {
        let timed = self.time(operation);
        reads.iter().for_each(|(_, query)| self.counters.asked(query));
        self.counters.wanted(&transaction.commands);
        let write = pin!(self.write(transaction, reads, self.deadline(&timed)));
        let reply = self.write_with_quorum(timed.started(), write).await?;
        reply.answers.iter().for_each(|answer| self.counters.answered(answer));
        Ok(reply)
    }

    /// Runs `task` on the keys that it asks for, and proposes its changes. `task` may run several times, so it must
    /// begin anew each time.
    ///
    /// # Errors
    /// [`Error::Overloaded`] if others change the same keys until the deadline, [`Error::Conflict`] if they do so in
    /// every allowed attempt. After every error but [`Error::UnknownOutcome`], nothing was changed.
    pub async fn edit<T>(
        &self,
        principal: &Principal,
        Edit { operation, watched, attempts }: Edit<'_>,
        mut task: impl FnMut(&mut Draft) -> T + Send,
    ) -> Result<Edited<T>, Error> {
        let timed = self.time(operation);
        let deadline = self.deadline(&timed);
        let mut keys: Vec<Key> = Vec::new();
        let mut lost = 0;
        while Instant::now() < deadline {
            if Some(lost) == attempts {
                return Err(Error::Conflict("the keys keep changing concurrently: try again".into()));
            }
            let bytes = self.limit_read(principal, keys.len(), keys.iter())?;
            Share::grow(Part::Values, bytes, deadline).await?;
            let held = self.edits.hold(&keys).await;
            let (mut draft, is_unchanged) = {
                let read = pin!(self.read_draft(principal, &keys, watched, deadline));
                self.read_with_quorum(timed.started(), Consistency::Linearizable, read).await?
            };
            let result = task(&mut draft);
            if draft.is_overspent() {
                return Err(read_limit::exceeded());
            }
            let missing = draft.take_missing();
            if !missing.is_empty() {
                drop((held, draft, result));
                keys.extend(missing);
                keys.sort_unstable();
                keys.dedup();
                // A task may compute for long, and a sole voter reads without a wait: let other connections run.
                tokio::task::yield_now().await;
                continue;
            }
            if !is_unchanged {
                return Ok(Edited::Changed);
            }
            let bytes = draft.held_bytes();
            if !Share::try_grow(Part::Values, bytes) {
                // The clients that hold the memory may be waiting for these keys.
                drop((held, draft, result));
                read_limit::wait_to_repeat(bytes, deadline).await?;
                continue;
            }
            if !draft.is_changed() {
                return Ok(Edited::Done(result));
            }
            match self.propose(principal, watched, draft, &timed).await? {
                Some(edited) => return Ok(if edited { Edited::Done(result) } else { Edited::Changed }),
                None => lost += 1,
            }
        }
        Err(Error::Overloaded)
    }

    /// Reads the keys, and whether the watched ones are unchanged.
    async fn read_draft(
        &self,
        principal: &Principal,
        keys: &[Key],
        watched: &[Check],
        deadline: Instant,
    ) -> Result<(Draft, bool), Error> {
        let values = keys.iter().cloned().map(Query::Get);
        let versions = watched.iter().map(|check| Query::Describe(check.key.clone()));
        let query = Query::Many(values.chain(versions).collect());
        let read = self.look(principal, &query, Consistency::Linearizable, deadline).await?;
        let Answer::Many(answers) = read.answer else { return Err(Error::unexpected("the answer to many")) };
        let mut draft = Draft::new(read.now, self.max_value_bytes());
        let mut answers = answers.into_iter();
        for (key, answer) in keys.iter().zip(&mut answers) {
            let Answer::Value(found) = answer else { return Err(Error::unexpected("the answer to a get")) };
            draft.load(key.clone(), found);
        }
        let is_unchanged = watched.iter().zip(answers).all(|(check, answer)| {
            let Answer::Item(item) = answer else { return false };
            check.condition == Condition::Version(item.map_or(Version::ABSENT, |item| item.version))
        });
        Ok((draft, is_unchanged))
    }

    /// Proposes the draft. `false` if a watched key has changed, `None` if somebody else was faster.
    async fn propose(
        &self,
        principal: &Principal,
        watched: &[Check],
        draft: Draft,
        timed: &Timed<'_>,
    ) -> Result<Option<bool>, Error> {
        let (checks, commands) = draft.into_parts();
        self.counters.wanted(&commands);
        let transaction = Transaction {
            mode: Mode::All,
            principal: *principal,
            checks: watched.iter().cloned().chain(checks).collect(),
            commands,
        };
        let write = pin!(self.write(transaction, Vec::new(), self.deadline(timed)));
        let reply = self.write_with_quorum(timed.started(), write).await?;
        if let Some(failed) = reply.failed_check {
            return Ok((failed.at < watched.len()).then_some(false));
        }
        let failed = reply.outcomes.iter().find(|outcome| !outcome.is_success());
        match failed {
            None => Ok(Some(true)),
            Some(Outcome::Denied(denial)) => Err((*denial).into()),
            Some(Outcome::OutOfMemory) => Err(Error::OutOfMemory),
            Some(Outcome::ValueTooLarge) => Err(Error::ValueTooLarge { limit_bytes: self.max_value_bytes() }),
            Some(_) => Err(Error::unexpected("the outcome of an edit")),
        }
    }
}
