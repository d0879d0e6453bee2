//! Counts the values that a request reads in the memory budget. Rejects a request whose answers would pass
//! [`MAX_READ_BYTES`], before it has any effect.
//!
//! The lengths are those of this node's copy. A value that grows at the same moment counts with its old length.

use std::collections::HashMap;
use std::future::Future;

use super::executor::Executor;
use crate::engine::store::{KeyScan, View};
use crate::model::limits::MAX_READ_BYTES;
use crate::model::{
    Answer, Command, Item, Key, Listing, OrderedScan, Principal, Query, ShardPage, Timestamp, Transaction,
};
use crate::raft::{Consistency, Read};
use crate::service::context::Context;
use crate::service::error::Error;

/// Queries of a read that need no check: a reader shares values with the store, and copies at most 16 KiB of each.
const UNCHECKED_QUERIES: usize = (MAX_READ_BYTES >> 14) as usize;

/// The error of such a request.
pub(crate) fn exceeded() -> Error {
    Error::InvalidArgument(format!("a request may read or compute at most {MAX_READ_BYTES} bytes of values"))
}

impl Executor {
    /// A view with these keys.
    pub(crate) async fn view<I: Iterator<Item = Key>>(
        &self,
        context: &Context<'_>,
        keys: impl Fn() -> I,
        consistency: Consistency,
    ) -> Result<View<'static>, Error> {
        self.access.check_staleness(consistency)?;
        self.node
            .reads()
            .view(context.principal, keys, consistency, context.deadline)
            .await?
            .map_err(|_| exceeded())
    }

    /// A page of the keys of this shard.
    pub(crate) async fn list_here(
        &self,
        context: &Context<'_>,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        loop {
            self.access.check_staleness(consistency)?;
            let (page, now) =
                self.node.listings().list(context.principal, scan, consistency, context.deadline).await?;
            let page = page?;
            let bytes = page.bytes() + size_of_val(page.items.as_slice());
            if context.try_reserve(bytes) {
                return Ok((page, now));
            }
            drop(page);
            wait_to_repeat(context, bytes).await?;
        }
    }

    /// The same in the order of the keys.
    pub(crate) async fn list_in_order(
        &self,
        context: &Context<'_>,
        scan: &OrderedScan,
        consistency: Consistency,
    ) -> Result<ShardPage, Error> {
        loop {
            self.access.check_staleness(consistency)?;
            let part = self
                .node
                .listings()
                .list_in_order(context.principal, scan, consistency, context.deadline)
                .await??;
            let bytes = part.page.bytes() + size_of_val(part.page.items.as_slice());
            if context.try_reserve(bytes) {
                return Ok(part);
            }
            drop(part);
            wait_to_repeat(context, bytes).await?;
        }
    }

    /// Reads with `peek`. An answer that does not fit the budget is dropped, and read again once there is memory for it.
    pub(crate) async fn read_within_budget<F: Future<Output = Result<Read, Error>>>(
        &self,
        context: &Context<'_>,
        peek: impl Fn() -> F,
        is_use: bool,
    ) -> Result<Read, Error> {
        loop {
            let read = peek().await?;
            let bytes = answer_bytes(&read.answer);
            if context.try_reserve(bytes) {
                if is_use {
                    self.node.reads().note_use(&read.answer);
                }
                return Ok(read);
            }
            drop(read);
            wait_to_repeat(context, bytes).await?;
        }
    }

    /// Waits for the memory of a read with many queries.
    pub(crate) async fn reserve_read(&self, context: &Context<'_>, query: &Query) -> Result<(), Error> {
        let Query::Many(queries) = query else { return Ok(()) };
        context.reserve(self.limit_read(context.principal, queries.len(), value_keys(queries))?).await
    }

    /// The memory to reserve before a read of `count` queries for the values of `keys`.
    pub(crate) fn limit_read<'a>(
        &self,
        principal: &Principal,
        count: usize,
        keys: impl Iterator<Item = &'a Key>,
    ) -> Result<usize, Error> {
        if count <= UNCHECKED_QUERIES {
            return Ok(0);
        }
        check(count, keys.map(|key| self.node.known_length(principal, key)))
    }

    /// Checks that the node has the memory for a transaction, and returns the bytes to reserve for its reads. A write
    /// cannot be repeated, and a follower gets a copy of each value from the leader.
    pub(crate) fn limit_write(
        &self,
        transaction: &Transaction,
        reads: &[(usize, Query)],
    ) -> Result<usize, Error> {
        if !self.node.memory().has_memory_for(transaction) {
            return Err(Error::OutOfMemory(None));
        }
        if reads.is_empty() {
            return Ok(0);
        }
        let mut written = HashMap::new();
        for command in &transaction.commands {
            if let Command::Set { key, value, .. } = command {
                let longest = written.entry(key).or_insert(0);
                *longest = value.len().max(*longest);
            }
        }
        let length = |key| {
            let stored = self.node.known_length(&transaction.principal, key);
            written.get(key).map_or(stored, |written| stored.max(*written as u64))
        };
        check(reads.len(), value_keys(reads.iter().map(|(_, query)| query)).map(length))
    }
}

/// The keys whose values the queries ask for.
fn value_keys<'a>(queries: impl IntoIterator<Item = &'a Query>) -> impl Iterator<Item = &'a Key> {
    queries.into_iter().filter_map(|query| if let Query::Get(key) = query { Some(key) } else { None })
}

/// Waits for the memory to repeat an operation that needed `bytes`. Its values may grow meanwhile.
pub(crate) async fn wait_to_repeat(context: &Context<'_>, bytes: usize) -> Result<(), Error> {
    context.reserve(bytes + bytes / 4).await
}

/// The memory of `count` answers with values of these lengths.
pub(crate) fn check(count: usize, lengths: impl Iterator<Item = u64>) -> Result<usize, Error> {
    let bytes = lengths.sum::<u64>();
    if bytes > MAX_READ_BYTES {
        Err(exceeded())
    } else {
        Ok(bytes as usize + (count + 1) * size_of::<Answer>())
    }
}

/// The size of the strings in an answer, which is what [`MAX_READ_BYTES`] limits.
pub(crate) fn value_bytes(answer: &Answer) -> usize {
    match answer {
        Answer::Value(Some(found)) => found.value.len(),
        Answer::Many(answers) => answers.iter().map(value_bytes).sum(),
        _ => 0,
    }
}

/// The memory of an answer. A value that it shares with the store counts too, because the store may drop it.
fn answer_bytes(answer: &Answer) -> usize {
    let of_item =
        |item: &Item| item.key.as_bytes().len() + item.value.as_ref().map_or(0, |value| value.len());
    let content = match answer {
        Answer::Value(found) => found.as_ref().map_or(0, |found| found.value.len()),
        Answer::Item(item) => item.as_ref().map_or(0, of_item),
        Answer::Page(page) => page.items.iter().map(|item| size_of::<Item>() + of_item(item)).sum(),
        Answer::Many(answers) => answers.iter().map(answer_bytes).sum(),
        Answer::Denied(_) | Answer::Collection(_) => 0,
    };
    size_of::<Answer>() + content
}
