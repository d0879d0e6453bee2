//! Many operations of one client at a time, as queries and commands: for protocols that pipeline.
//!
//! * [`Keys::ask`]: queries to one state.
//! * [`Keys::perform`]: commands, with queries in between, in one transaction.

use std::pin::pin;

use super::strings::Keys;
use crate::engine::store::KeyScan;
use crate::model::{Database, Key, Listing, Query, Timestamp, Transaction};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Read, Reply};
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::stats::{Counters, Timed};

impl Keys {
    /// An estimate of the reads of a key in the last second, or `None` if it is missing. This is no use of the key.
    pub(crate) async fn uses(
        &self,
        caller: &Requester,
        key: Key,
        consistency: Consistency,
    ) -> Result<Option<u64>, Error> {
        let timed = self.time("object", caller, Some(key.clone()));
        let query = Query::Get(key);
        let uses = pin!(self.router.uses(&timed.context, &query, consistency));
        self.failover.read_with_quorum(timed.context.started, consistency, uses).await
    }

    /// As [`Keys::scan`], but a prefix that no grant touches gets [`Error::Forbidden`] instead of an empty page.
    pub(crate) async fn list(
        &self,
        caller: &Requester,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        boxed(async move {
            let page = self.scan(caller, scan, consistency).await?;
            self.access.may_list(&caller.principal, &scan.prefix, consistency).await?;
            Ok(page)
        })
        .await
    }

    /// A page of the readable keys of a database with their types, and the time from which their times to live count.
    ///
    /// # Errors
    /// [`Error::Conflict`] for a later page if hash slots have moved since the first one. The scan must start again.
    pub(crate) async fn scan(
        &self,
        caller: &Requester,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        boxed(async move {
            let timed = self.begin_scan(caller);
            let context = &timed.context;
            match self.node.is_sharded() {
                true => boxed(self.router.route(context)?.list(scan, consistency)).await,
                false => self.executor.list_here(context, scan, consistency).await,
            }
        })
        .await
    }

    /// Counts and times a page of a scan.
    pub(in crate::service) fn begin_scan<'a>(&'a self, caller: &'a Requester) -> Timed<'a> {
        Counters::bump(&self.counters.scan);
        self.time("scan", caller, None)
    }

    /// A cursor at about a random key of a database.
    pub(crate) fn random_cursor(
        &self,
        caller: &Requester,
        database: Database,
        random: u64,
    ) -> Result<u64, Error> {
        self.access.knows(&caller.principal)?;
        self.router.random_cursor(&Context::new(caller, self.config.request_timeout), database, random)
    }

    /// The consistency for the later pages of a scan. This node's state only moves forward from the first page. With
    /// several shards, though, any page may be the first of its shard.
    pub(crate) fn later_consistency(&self, first: Consistency) -> Consistency {
        if self.shards.is_split() { first } else { Consistency::Stale }
    }

    /// Carries out a transaction. A read `(n, query)` sees the effects of its first `n` commands. Reads are
    /// sorted by `n`.
    pub(crate) async fn perform(
        &self,
        caller: &Requester,
        operation: &'static str,
        transaction: Transaction,
        reads: Vec<(usize, Query)>,
    ) -> Result<Reply, Error> {
        let timed = self.time(operation, caller, transaction.keys().next().cloned());
        let context = &timed.context;
        reads.iter().for_each(|(_, query)| self.counters.asked(query));
        self.counters.wanted(&transaction.commands);
        self.failover.wait_for_leader(context).await?;
        let reply = self.router.write(context, transaction, reads).await?;
        reply.answers.iter().for_each(|answer| self.counters.answered(answer));
        Ok(reply)
    }

    /// Reads, and notes the use of the keys.
    pub(crate) async fn look(
        &self,
        context: &Context<'_>,
        query: &Query,
        consistency: Consistency,
    ) -> Result<Read, Error> {
        let read = self.router.peek(context, query, consistency, true).await?;
        self.node.reads().note_use(&read.answer);
        Ok(read)
    }

    /// Waits until the budget has `bytes` for a reply that a front-end collects from several reads.
    pub(crate) async fn reserve_reply(&self, caller: &Requester, bytes: usize) -> Result<(), Error> {
        Context::new(caller, self.config.request_timeout).reserve(bytes).await
    }

    /// Reads within the budget. An answer that does not fit is dropped, and read again once there is memory for it.
    /// With `is_use`, the keys count as used in the LRU order.
    pub(super) async fn read(
        &self,
        context: &Context<'_>,
        query: &Query,
        consistency: Consistency,
        is_use: bool,
    ) -> Result<Read, Error> {
        self.executor
            .read_within_budget(context, || self.router.peek(context, query, consistency, is_use), is_use)
            .await
    }
}
