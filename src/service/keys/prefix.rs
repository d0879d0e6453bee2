//! Counts or removes all keys with a prefix.
//!
//! Both scan the whole store page by page, for at most half the request timeout. Another removal takes the rest. Both
//! may miss keys that are written meanwhile.

use bytes::Bytes;
use tokio::time::Instant;

use super::strings::Keys;
use crate::model::{Command, Condition, Database, Key, Listing, Mode, Outcome, Transaction};
use crate::raft::{Consistency, KeyScan};
use crate::service::context::Requester;
use crate::service::error::Error;

/// Keys of one page of a count.
const COUNTED_AT_ONCE: usize = 10_000;

/// Keys that one transaction removes: others get their turn in between.
const REMOVED_AT_ONCE: usize = 1_000;

/// The keys counted or removed in time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Keys.
    pub keys: u64,
    /// The first keys found.
    pub examples: Vec<Key>,
    /// Whether the scan reached the end.
    pub is_whole: bool,
}

impl Keys {
    /// Counts the keys that begin with `prefix`, and names up to `examples` of them.
    pub(crate) async fn count_in(
        &self,
        caller: &Requester,
        database: Database,
        prefix: &Bytes,
        examples: usize,
    ) -> Result<Tally, Error> {
        let until = self.half_time();
        let (mut tally, mut cursor) = (Tally::default(), Some(0));
        while let Some(from) = cursor.filter(|from| *from == 0 || Instant::now() < until) {
            let page = self.page(caller, database, prefix, from, COUNTED_AT_ONCE).await?;
            tally.keys += page.items.len() as u64;
            let missing = examples.saturating_sub(tally.examples.len());
            tally.examples.extend(page.items.into_iter().take(missing).map(|(item, _)| item.key));
            cursor = page.cursor;
        }
        tally.is_whole = cursor.is_none();
        Ok(tally)
    }

    /// Removes the keys that begin with `prefix`. After an error some of them may be gone.
    pub(crate) async fn delete_all_in(
        &self,
        caller: &Requester,
        database: Database,
        prefix: &Bytes,
    ) -> Result<Tally, Error> {
        let until = self.half_time();
        let (mut tally, mut cursor) = (Tally::default(), Some(0));
        while let Some(from) = cursor.filter(|from| *from == 0 || Instant::now() < until) {
            let in_part = |error| match tally.keys {
                0 => error,
                keys => Error::Unconfirmed(format!("{keys} keys were deleted before this error: {error}")),
            };
            let page = self.page(caller, database, prefix, from, REMOVED_AT_ONCE).await.map_err(in_part)?;
            let delete = |key| Command::Delete { key, condition: Condition::Always };
            let commands: Vec<Command> = page.items.into_iter().map(|(item, _)| delete(item.key)).collect();
            if !commands.is_empty() {
                let transaction = Transaction {
                    mode: Mode::Each,
                    principal: caller.principal,
                    checks: Vec::new(),
                    commands,
                };
                let reply = self.perform(caller, "delete", transaction, Vec::new()).await.map_err(in_part)?;
                let deleted = reply.outcomes.iter().filter(|outcome| matches!(outcome, Outcome::Deleted));
                tally.keys += deleted.count() as u64;
            }
            cursor = page.cursor;
        }
        tally.is_whole = cursor.is_none();
        Ok(tally)
    }

    async fn page(
        &self,
        caller: &Requester,
        database: Database,
        prefix: &Bytes,
        cursor: u64,
        limit: usize,
    ) -> Result<Listing, Error> {
        let first = Consistency::Linearizable;
        let consistency = if cursor == 0 { first } else { self.later_consistency(first) };
        let scan = KeyScan { database, prefix: prefix.clone(), cursor, limit, values: false };
        Ok(self.list(caller, &scan, consistency).await?.0)
    }

    fn half_time(&self) -> Instant {
        Instant::now() + self.config.request_timeout / 2
    }
}
