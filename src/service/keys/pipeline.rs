//! Many operations of one client at a time, as queries and commands: for protocols that pipeline.
//!
//! * [`Kv::ask`]: queries to one state.
//! * [`Kv::perform`]: commands, with queries in between, in one transaction.

use std::pin::pin;

use tokio::time::Instant;

use crate::model::{Found, Listing, Principal, Query, Timestamp, Transaction};
use crate::raft::{Consistency, KeyScan, Read, Reply};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::memory::{Part, Share};
use crate::service::read_limit;
use crate::service::stats::Counters;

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
        self.reserve_read(principal, query, deadline).await?;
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
            true => Box::pin(self.route(deadline)?.list(principal, scan, consistency, deadline)).await,
            false => self.list_here(principal, scan, consistency, deadline).await,
        }
    }

    /// The consistency for the later pages of a scan. This node's state only moves forward from the first page. With
    /// several shards, though, any page may be the first of its shard.
    pub(crate) fn later_consistency(&self, first: Consistency) -> Consistency {
        if self.is_split() { first } else { Consistency::Stale }
    }

    /// A page of the keys of this shard.
    pub(crate) async fn list_here(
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
}
