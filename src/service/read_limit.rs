//! Refuses a request whose answers would pass [`MAX_READ_BYTES`], before it has any effect.
//!
//! The lengths are those of this node's copy. A value that grows at the same moment counts with its old length.

use std::collections::HashMap;

use super::error::Error;
use super::kv::Kv;
use crate::model::limits::MAX_READ_BYTES;
use crate::model::{Command, Key, Principal, Query, Transaction};

/// Queries of a read that need no check: a reader shares values with the store, and copies at most 16 KiB of each.
const UNCHECKED_QUERIES: usize = (MAX_READ_BYTES >> 14) as usize;

/// The error of such a request.
pub(super) fn exceeded() -> Error {
    Error::InvalidArgument(format!("a request reads or computes at most {MAX_READ_BYTES} bytes of values"))
}

impl Kv {
    /// Checks a read of this node's store.
    pub(super) fn limit_read(&self, principal: &Principal, query: &Query) -> Result<(), Error> {
        match query {
            Query::Many(queries) if queries.len() > UNCHECKED_QUERIES => {
                check(value_keys(queries).map(|key| self.node.known_length(principal, key)))
            }
            _ => Ok(()),
        }
    }

    /// Checks the reads inside a transaction. A follower gets a copy of each value from the leader.
    pub(super) fn limit_reads_of(
        &self,
        transaction: &Transaction,
        reads: &[(usize, Query)],
    ) -> Result<(), Error> {
        if reads.len() as u64 * self.max_value_bytes() <= MAX_READ_BYTES {
            return Ok(());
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
        check(value_keys(reads.iter().map(|(_, query)| query)).map(length))
    }
}

/// The keys whose values the queries ask for.
fn value_keys<'a>(queries: impl IntoIterator<Item = &'a Query>) -> impl Iterator<Item = &'a Key> {
    queries.into_iter().filter_map(|query| if let Query::Get(key) = query { Some(key) } else { None })
}

fn check(lengths: impl Iterator<Item = u64>) -> Result<(), Error> {
    if lengths.sum::<u64>() > MAX_READ_BYTES { Err(exceeded()) } else { Ok(()) }
}
