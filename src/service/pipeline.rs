//! Many operations of one client at a time, as queries and commands: for protocols that pipeline.
//!
//! * [`Kv::ask`]: queries to one state.
//! * [`Kv::perform`]: commands, with queries in between, in one transaction.
//! * [`Kv::edit`]: a function from the old values of keys to their new values. It runs again if another client was
//!   faster.

use std::pin::pin;

use tokio::time::Instant;

use super::counters::Counters;
use super::draft::Draft;
use super::error::Error;
use super::kv::Kv;
use super::memory::{Part, Share};
use super::read_limit;
use crate::model::{
    Check, Condition, Found, Key, Listing, Mode, Outcome, Principal, Query, Timestamp, Transaction,
};
use crate::raft::{Consistency, Fault, KeyScan, Read, Reply};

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
        let timed = self.time(operation, principal, query.first_key().cloned());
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

    /// A page of the keys of a database with their types, and the time from which their times to live count.
    pub(crate) async fn list(
        &self,
        principal: &Principal,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        let timed = self.time("scan", principal, None);
        self.require_database(scan.database).await?;
        Counters::bump(&self.counters.scan);
        let deadline = self.deadline(&timed);
        match self.node.is_sharded() {
            true => Box::pin(self.list_routed(principal, scan, consistency, deadline)).await,
            false => self.list_here(principal, scan, consistency, deadline).await,
        }
    }

    /// The consistency for the later pages of a scan. This node's state only moves forward from the first page. With
    /// several shards, though, any page may be the first of its shard.
    pub(crate) fn later_consistency(&self, first: Consistency) -> Consistency {
        if self.is_split() { first } else { Consistency::Stale }
    }

    /// A page of the keys of this shard.
    pub(super) async fn list_here(
        &self,
        principal: &Principal,
        scan: &KeyScan,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<(Listing, Timestamp), Error> {
        loop {
            self.check_staleness(consistency)?;
            let (page, now) = self.node.list(principal, scan, consistency, deadline).await?;
            let page = page?;
            let bytes = page.bytes() + size_of_val(page.items.as_slice());
            if Share::try_grow(Part::Values, bytes) {
                return Ok((page, now));
            }
            drop(page);
            read_limit::wait_to_repeat(bytes, deadline).await?;
        }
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
        let timed = self.time(operation, &transaction.principal, transaction.keys().next().cloned());
        reads.iter().for_each(|(_, query)| self.counters.asked(query));
        self.counters.wanted(&transaction.commands);
        self.wait_for_leader(timed.started()).await?;
        let reply = self.write(transaction, reads, self.deadline(&timed)).await?;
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
        edit: Edit<'_>,
        task: impl FnMut(&mut Draft) -> T + Send,
    ) -> Result<Edited<T>, Error> {
        let timed = self.time(edit.operation, principal, None);
        self.edit_keys(principal, edit, Vec::new(), (timed.started(), self.deadline(&timed)), task).await
    }

    /// As [`Kv::edit`], for a task that is known to need `keys`.
    pub(super) async fn edit_keys<T>(
        &self,
        principal: &Principal,
        Edit { watched, attempts, .. }: Edit<'_>,
        mut keys: Vec<Key>,
        (started, deadline): (Instant, Instant),
        mut task: impl FnMut(&mut Draft) -> T + Send,
    ) -> Result<Edited<T>, Error> {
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
                self.read_with_quorum(started, Consistency::Linearizable, read).await?
            };
            let result = task(&mut draft);
            self.check_draft(&draft)?;
            let missing = draft.view.take_missing();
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
            let bytes = draft.view.held_bytes() + draft.view.spent_bytes() as usize;
            if !Share::try_grow(Part::Values, bytes) {
                // The clients that hold the memory may be waiting for these keys.
                drop((held, draft, result));
                read_limit::wait_to_repeat(bytes, deadline).await?;
                continue;
            }
            self.node.note_touches(draft.view.take_touches());
            if draft.view.mutations().is_empty() {
                return Ok(Edited::Done(result));
            }
            match self.propose(principal, watched, draft, (started, deadline)).await? {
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
        let all = || keys.iter().chain(watched.iter().map(|check| &check.key)).cloned();
        let mut view = self.view(principal, all, Consistency::Linearizable, deadline).await?;
        let holds = |Check { key, condition }: &Check| match condition {
            Condition::Version(version) => view.is_at(key, *version) == Ok(true),
            _ => false,
        };
        let is_unchanged = watched.iter().all(holds);
        Ok((Draft::new(view), is_unchanged))
    }

    /// Checks that a task has kept to its limits and its rights.
    fn check_draft(&self, draft: &Draft) -> Result<(), Error> {
        match draft.view.check() {
            Err(Fault::Denied(denial)) => Err(denial.into()),
            Err(Fault::Misrouted(_)) => Err(Error::Misrouted),
            _ if draft.is_overspent() => Err(read_limit::exceeded()),
            _ if draft.has_long_value => Err(Error::ValueTooLarge { limit_bytes: self.max_value_bytes() }),
            _ => Ok(()),
        }
    }

    /// Proposes the draft. `false` if a watched key has changed, `None` if somebody else was faster.
    async fn propose(
        &self,
        principal: &Principal,
        watched: &[Check],
        draft: Draft,
        (started, deadline): (Instant, Instant),
    ) -> Result<Option<bool>, Error> {
        let (checks, commands) = draft.view.into_commands();
        self.counters.wanted(&commands);
        let transaction = Transaction {
            mode: Mode::All,
            principal: *principal,
            checks: watched.iter().cloned().chain(checks).collect(),
            commands,
        };
        self.wait_for_leader(started).await?;
        let reply = self.write(transaction, Vec::new(), deadline).await?;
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
