//! Writes without rounds: a task runs on a view, and its changes are proposed with version checks. It runs again if
//! another client was faster.
//!
//! Only clusters below feature level 4 and the public [`Kv::edit`] need this.

use std::pin::pin;

use tokio::time::Instant;

use super::draft::Draft;
use super::job::{keys, pace};
use crate::commands::{Call, Counts, Replies, Terms, evaluate};
use crate::model::{Check, Condition, Key, Level, Mode, Outcome, Principal, Transaction};
use crate::raft::{Consistency, Fault};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::memory::{Part, Share};
use crate::service::read_limit;

/// Attempts of a pipeline with version checks. Then it fails with a conflict, and its caller runs it in parts.
const PIPELINE_ATTEMPTS: usize = 2;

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
    /// `None` if the level turns out to have rounds.
    pub(crate) async fn write_with_checks(
        &self,
        calls: &[Call<'_>],
        terms: &Terms,
        (started, deadline): (Instant, Instant),
    ) -> Result<Option<Replies>, Error> {
        let attempts = (calls.len() > 1 && !terms.is_atomic).then_some(PIPELINE_ATTEMPTS);
        let edit = Edit { operation: "", watched: &[], attempts };
        let task = |Draft { view, .. }: &mut Draft| {
            (view.level() < Level::TYPES)
                .then(|| evaluate(view, None, calls, terms, &|view| pace(view, deadline)))
        };
        let edited = self
            .edit_keys(&terms.principal, edit, keys(calls, terms).collect(), (started, deadline), task)
            .await?;
        let Edited::Done(Some(replies)) = edited else { return Ok(None) };
        // The edit has counted the writes.
        let counts = Counts { hits: replies.counts.hits, misses: replies.counts.misses, ..Counts::default() };
        Ok(Some(Replies { counts, ..replies }))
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
    pub(crate) async fn edit_keys<T>(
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
