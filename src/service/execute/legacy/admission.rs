//! Rejects what the feature level of the cluster lacks, and chooses the engine for its commands.

use std::ops::ControlFlow;

use crate::boxed::boxed;
use crate::commands::{Batch, Call, Replies, Terms};
use crate::model::limits::{MAX_KEY_BYTES, MAX_ROUND_BYTES};
use crate::model::{Database, Feature, Key, Query, Transaction};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::execute::executor::Executor;

impl Executor {
    pub(in crate::service::execute) async fn admit_legacy_read(&self, query: &Query) -> Result<(), Error> {
        self.check_old_level(last_database(query), longest_key(query)).await
    }

    pub(in crate::service::execute) async fn admit_legacy_write(
        &self,
        transaction: &Transaction,
        reads: &[(usize, Query)],
    ) -> Result<(), Error> {
        let database = transaction.keys().map(Key::database).max().unwrap_or_default();
        let read = reads.iter().map(|(_, query)| longest_key(query));
        self.check_old_level(database, read.fold(transaction.longest_key_bytes(), usize::max)).await
    }

    /// Returns the batch for a round. At a level without rounds, runs the commands with version checks instead.
    pub(in crate::service::execute) async fn admit_legacy_commands(
        &self,
        context: &Context<'_>,
        calls: &[Call<'_>],
        terms: &Terms,
    ) -> Result<ControlFlow<Replies, Batch>, Error> {
        // A leader of an earlier version does not know such a command, and would reject the whole batch as unavailable.
        let level = self.node.level().max(Feature::Rounds.since());
        if let Some(Call { spec, .. }) = calls.iter().find(|call| call.spec.level > level) {
            boxed(self.levels.require_level(spec.level, &format!("the '{}' command", spec.name))).await?;
        }
        if !self.node.level().has(Feature::Rounds)
            && let Some(replies) = boxed(self.write_with_checks(context, calls, terms)).await?
        {
            return Ok(ControlFlow::Break(replies));
        }
        let batch = Batch::new(calls, terms.clone());
        if !level.has(Feature::LongValues) && batch.size() > MAX_ROUND_BYTES {
            boxed(self.levels.require(Feature::LongValues, "a command or transaction above 16 MiB")).await?;
        }
        Ok(ControlFlow::Continue(batch))
    }

    /// Rejects a database or a length of keys that the feature level does not have.
    async fn check_old_level(&self, database: Database, key_bytes: usize) -> Result<(), Error> {
        if !self.node.level().has(Feature::Databases) {
            boxed(self.levels.require_database(database)).await?;
        }
        self.check_key_level(key_bytes).await
    }

    /// Rejects a length of keys that the feature level does not have.
    pub(crate) async fn check_key_level(&self, key_bytes: usize) -> Result<(), Error> {
        if key_bytes > MAX_KEY_BYTES {
            boxed(self.levels.require(Feature::LongKeys, "a longer key")).await.map_err(
                |error| match error {
                    Error::Conflict(_) => Error::KeyTooLarge(key_bytes),
                    other => other,
                },
            )?;
        }
        Ok(())
    }
}

/// The highest database that a query reads.
fn last_database(query: &Query) -> Database {
    match query {
        Query::Get(key) | Query::Describe(key) => key.database(),
        Query::Scan { .. } => Database::DEFAULT,
        Query::Many(queries) => queries.iter().map(last_database).max().unwrap_or_default(),
    }
}

/// The length of the longest key that a query names.
fn longest_key(query: &Query) -> usize {
    let mut longest = 0;
    query.all_keys(&mut |key| {
        longest = key.as_bytes().len().max(longest);
        true
    });
    longest
}
