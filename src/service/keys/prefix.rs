//! Counts or removes all keys with a prefix.
//!
//! Both scan the whole store page by page, for at most half the request timeout. Another removal continues at the
//! cursor. Both may miss keys that are written meanwhile. Without shards, a removal takes a protected prefix from its index.

use std::mem;

use bytes::Bytes;
use tokio::time::{Instant, timeout_at};

use super::strings::Keys;
use crate::engine::store::KeyScan;
use crate::model::{Command, Condition, Database, Key, Listing, Mode, OrderedScan, Outcome, Transaction};
use crate::platform::boxed::boxed;
use crate::raft::Consistency;
use crate::service::context::Requester;
use crate::service::error::Error;

/// Keys of one page of a count.
const COUNTED_AT_ONCE: usize = 10_000;

/// Keys that one transaction removes: others get their turn in between.
const REMOVED_AT_ONCE: usize = 1_000;

/// The keys counted or removed in time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    /// Keys.
    pub(crate) keys: u64,
    /// The first keys found.
    pub(crate) examples: Vec<Key>,
    /// Whether the scan reached the end.
    pub(crate) is_whole: bool,
}

/// A request to delete the keys with a prefix.
#[derive(Clone, Debug)]
pub(crate) struct DeletePrefix {
    pub(crate) database: Database,
    pub(crate) prefix: Bytes,
    /// 0, or the cursor of an unfinished deletion.
    pub(crate) cursor: u64,
}

/// The result of one [`DeletePrefix`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct PrefixDeleted {
    pub(crate) keys: u64,
    /// `None` if the scan reached the end.
    pub(crate) cursor: Option<u64>,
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
            let scan = KeyScan {
                database,
                prefix: prefix.clone(),
                cursor: from,
                limit: COUNTED_AT_ONCE,
                values: false,
                ..KeyScan::default()
            };
            let page = self.page(caller, &scan, from == 0).await?;
            tally.keys += page.items.len() as u64;
            let missing = examples.saturating_sub(tally.examples.len());
            tally.examples.extend(page.items.into_iter().take(missing).map(|(item, _)| item.key));
            cursor = page.cursor;
        }
        tally.is_whole = cursor.is_none();
        Ok(tally)
    }

    /// As [`Keys::delete_prefix`], but only if the caller may write every key with the prefix. So a finished deletion
    /// leaves none.
    pub(crate) async fn delete_whole_prefix(
        &self,
        caller: &Requester,
        request: DeletePrefix,
    ) -> Result<PrefixDeleted, Error> {
        self.access.settle(&caller.principal, Consistency::Linearizable).await?;
        if !self.access.may_write(&caller.principal, Some(&request.prefix)) {
            return Err(Error::Forbidden);
        }
        self.delete_prefix(caller, request).await
    }

    /// Deletes the keys with a prefix that the caller can see. After an error some of them may be gone.
    pub(crate) async fn delete_prefix(
        &self,
        caller: &Requester,
        request: DeletePrefix,
    ) -> Result<PrefixDeleted, Error> {
        let (database, prefix) = (request.database.number(), request.prefix.escape_ascii());
        let token = self.access.token_of(&caller.principal);
        let about = format!("database {database}, prefix \"{prefix}\" {token}");
        self.audit
            .audited(caller, "delete-prefix", about.trim_end(), self.delete_pages(caller, request))
            .await
    }

    async fn delete_pages(
        &self,
        caller: &Requester,
        DeletePrefix { database, prefix, cursor }: DeletePrefix,
    ) -> Result<PrefixDeleted, Error> {
        let until = self.half_time();
        // With this mode, `undo` finds the deletion in the log. A shard below the floor cannot store it.
        let floor = boxed(self.shards.check_floor(until)).await;
        let mode = floor.map_or(Mode::Each, |()| Mode::Prefix(prefix.len() as u32));
        let mut scan =
            KeyScan { database, prefix, cursor, limit: REMOVED_AT_ONCE, values: false, ..KeyScan::default() };
        let (mut keys, mut is_first) = (0, true);
        loop {
            let next = self.delete_page(caller, (&scan, mode), mem::take(&mut is_first), &mut keys).await;
            let next = next.map_err(|error| match keys {
                0 => error,
                keys => Error::Unconfirmed(format!("{keys} keys were deleted before this error: {error}")),
            })?;
            match next {
                Some(next) if Instant::now() < until => scan.cursor = next,
                cursor => return Ok(PrefixDeleted { keys, cursor }),
            }
        }
    }

    /// Deletes the keys of one page, and adds them to `deleted`. Returns the next cursor.
    async fn delete_page(
        &self,
        caller: &Requester,
        (scan, mode): (&KeyScan, Mode),
        is_first: bool,
        deleted: &mut u64,
    ) -> Result<Option<u64>, Error> {
        let page = match boxed(self.indexed_page(caller, scan)).await? {
            Some(page) => page,
            None => self.page(caller, scan, is_first).await?,
        };
        let delete = |key| Command::Delete { key, condition: Condition::Always };
        let commands: Vec<Command> = page.items.into_iter().map(|(item, _)| delete(item.key)).collect();
        if commands.is_empty() {
            return Ok(page.cursor);
        }
        let transaction = Transaction { mode, principal: caller.principal, checks: Vec::new(), commands };
        let mut result = Ok(page.cursor);
        for outcome in self.perform(caller, "delete", transaction, Vec::new()).await?.outcomes {
            match outcome {
                Outcome::Deleted => *deleted += 1,
                Outcome::Denied(denial) => result = Err(denial.into()),
                _ => {}
            }
        }
        result
    }

    /// The lowest keys of a deletion, if the prefix has an index. The cursor stays 0, because these keys will be gone.
    async fn indexed_page(&self, caller: &Requester, scan: &KeyScan) -> Result<Option<Listing>, Error> {
        let KeyScan { database, prefix, limit, values, cursor, .. } = scan.clone();
        let scan =
            OrderedScan { database, prefix, delimiter: String::new(), from: Bytes::new(), limit, values };
        let is_indexed =
            timeout_at(self.half_time(), self.node.listings().is_indexed(&caller.principal, &scan));
        if cursor != 0 || self.node.is_sharded() || is_indexed.await != Ok(true) {
            return Ok(None);
        }
        let timed = self.begin_scan(caller);
        let page = self.executor.list_in_order(&timed.context, &scan, Consistency::Linearizable).await?.page;
        Ok(Some(Listing { items: page.items, cursor: page.next.map(|_| 0), passed_percent: 0 }))
    }

    /// The first page of each request is linearizable, because an earlier request may have gone to another node.
    async fn page(&self, caller: &Requester, scan: &KeyScan, is_first: bool) -> Result<Listing, Error> {
        let first = Consistency::Linearizable;
        let consistency = if is_first { first } else { self.later_consistency(first) };
        Ok(self.list(caller, scan, consistency).await?.0)
    }

    fn half_time(&self) -> Instant {
        Instant::now() + self.config.request_timeout / 2
    }
}
