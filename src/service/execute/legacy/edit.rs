//! Writes without rounds: a task runs on a view, and its changes are proposed with version checks. It runs again if
//! another client was faster.
//!
//! Only clusters below feature level 4 and the public `Kv::edit` need this.

use std::pin::pin;
use std::sync::Arc;

use tokio::time::Instant;

use super::draft::Draft;
use crate::commands::{Call, Counts, Replies, Terms, evaluate};
use crate::model::{Check, Condition, Feature, Key, Mode, Outcome, Transaction};
use crate::raft::{Consistency, Fault};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::execute::executor::{Executor, max_value_bytes};
use crate::service::execute::job::{keys, pace};
use crate::service::execute::read_limit;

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

impl Executor {
    /// `None` if the level turns out to have rounds.
    pub(super) async fn write_with_checks(
        &self,
        context: &Context<'_>,
        calls: &[Call<'_>],
        terms: &Terms,
    ) -> Result<Option<Replies>, Error> {
        let attempts = (calls.len() > 1 && !terms.is_atomic).then_some(PIPELINE_ATTEMPTS);
        let edit = Edit { operation: "", watched: &[], attempts };
        let task = |Draft { view, .. }: &mut Draft| {
            (!view.level().has(Feature::Rounds))
                .then(|| evaluate(view, None, calls, terms, &|view| pace(view, context.deadline)))
        };
        let edited = self.edit_keys(context, edit, keys(calls, terms).collect(), task).await?;
        let Edited::Done(Some(replies)) = edited else { return Ok(None) };
        // The edit has counted the writes.
        let counts = Counts { hits: replies.counts.hits, misses: replies.counts.misses, ..Counts::default() };
        Ok(Some(Replies { counts, ..replies }))
    }

    /// Runs a task that is known to need `keys`, and proposes its changes. It loads further keys as the task asks for them.
    pub(crate) async fn edit_keys<T>(
        &self,
        context: &Context<'_>,
        Edit { watched, attempts, .. }: Edit<'_>,
        mut keys: Vec<Key>,
        mut task: impl FnMut(&mut Draft) -> T + Send,
    ) -> Result<Edited<T>, Error> {
        let mut lost = 0;
        while Instant::now() < context.deadline {
            if Some(lost) == attempts {
                return Err(Error::Conflict("the keys keep changing concurrently: try again".into()));
            }
            let bytes = self.limit_read(context.principal, keys.len(), keys.iter())?;
            context.reserve(bytes).await?;
            let held = self.edits.hold(&keys).await;
            let (mut draft, is_unchanged) = {
                let read = pin!(self.read_draft(context, &keys, watched));
                self.failover.read_with_quorum(context.started, Consistency::Linearizable, read).await?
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
            if !context.try_reserve(bytes) {
                // The clients that hold the memory may be waiting for these keys.
                drop((held, draft, result));
                read_limit::wait_to_repeat(context, bytes).await?;
                continue;
            }
            self.node.note_touches(draft.view.take_touches());
            if draft.view.mutations().is_empty() {
                return Ok(Edited::Done(result));
            }
            match self.propose(context, watched, draft).await? {
                Some(edited) => return Ok(if edited { Edited::Done(result) } else { Edited::Changed }),
                None => lost += 1,
            }
        }
        Err(Error::Overloaded)
    }

    /// Reads the keys, and whether the watched ones are unchanged.
    async fn read_draft(
        &self,
        context: &Context<'_>,
        keys: &[Key],
        watched: &[Check],
    ) -> Result<(Draft, bool), Error> {
        let all = || keys.iter().chain(watched.iter().map(|check| &check.key)).cloned();
        let mut view = self.view(context, all, Consistency::Linearizable).await?;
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
            _ if draft.has_long_value => {
                Err(Error::ValueTooLarge { limit_bytes: max_value_bytes(&self.node) })
            }
            _ => Ok(()),
        }
    }

    /// Proposes the draft. `false` if a watched key has changed, `None` if somebody else was faster.
    async fn propose(
        &self,
        context: &Context<'_>,
        watched: &[Check],
        draft: Draft,
    ) -> Result<Option<bool>, Error> {
        let offset = draft.view.clock_offset;
        let (checks, mut commands) = draft.view.into_commands();
        // A write takes its deadlines by the wall clock.
        offset.reversed().commands_to_cluster(&mut commands);
        self.counters.wanted(&commands);
        let transaction = Transaction {
            mode: Mode::All,
            principal: *context.principal,
            checks: watched.iter().cloned().chain(checks).collect(),
            commands,
        };
        self.failover.wait_for_leader(context).await?;
        if self.node.is_sharded() {
            self.shards.check_transaction(&transaction)?;
        }
        let reply = self.write_here(context, Arc::new(transaction), Vec::new()).await?;
        if let Some(failed) = reply.failed_check {
            return Ok((failed.at < watched.len()).then_some(false));
        }
        let failed = reply.outcomes.iter().find(|outcome| !outcome.is_success());
        match failed {
            None => Ok(Some(true)),
            Some(Outcome::Denied(denial)) => Err((*denial).into()),
            Some(Outcome::OutOfMemory) => Err(Error::OutOfMemory(None)),
            Some(Outcome::ValueTooLarge) => {
                Err(Error::ValueTooLarge { limit_bytes: max_value_bytes(&self.node) })
            }
            Some(_) => Err(Error::unexpected("the outcome of an edit")),
        }
    }
}
