//! The public operations on keys. They run for a caller without a connection: front-ends call [`Keys`](crate::service::keys::Keys) instead.

use bytes::Bytes;

use super::parts::Kv;
use crate::model::{Database, Principal, Query, Transaction};
use crate::raft::{Consistency, Read, Reply};
use crate::service::error::Error;
use crate::service::keys::{DeletePrefix, Step, StepDone, Tally};
use crate::service::request::{
    Countdown, Delete, Describe, Entry, Expire, Get, Incr, Page, Put, Scan, Sum, Written,
};

impl Kv {
    /// Reads a string. [`Error::NotFound`] if there is none, [`Error::WrongType`] for a collection.
    pub async fn get(&self, principal: &Principal, request: Get) -> Result<Entry, Error> {
        self.keys.get(&principal.into(), request).await
    }

    /// Reads a key's time to live. [`Error::NotFound`] if there is none.
    pub async fn ttl(&self, principal: &Principal, request: Describe) -> Result<Countdown, Error> {
        self.keys.ttl(&principal.into(), request).await
    }

    /// Writes a value.
    pub async fn put(&self, principal: &Principal, request: Put) -> Result<Written, Error> {
        self.keys.put(&principal.into(), request).await
    }

    /// Removes a key. [`Error::NotFound`] if there is none.
    pub async fn delete(&self, principal: &Principal, request: Delete) -> Result<(), Error> {
        self.keys.delete(&principal.into(), request).await
    }

    /// Adds to a number.
    pub async fn incr(&self, principal: &Principal, request: Incr) -> Result<Sum, Error> {
        self.keys.incr(&principal.into(), request).await
    }

    /// Changes a deadline. [`Error::NotFound`] if there is no such key. A deadline that has passed removes the key.
    pub async fn expire(&self, principal: &Principal, request: Expire) -> Result<Countdown, Error> {
        self.keys.expire(&principal.into(), request).await
    }

    /// Reads a page of keys, in no order that means anything. A client that follows all cursors gets each key that was
    /// there all the time exactly once.
    pub async fn scan(&self, principal: &Principal, request: Scan) -> Result<Page, Error> {
        self.keys.scan(&principal.into(), request).await
    }

    /// Removes every key of database 0. Returns how many there were.
    pub async fn clear(&self, principal: &Principal) -> Result<u64, Error> {
        self.keys.clear(&principal.into()).await
    }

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
        self.keys.ask(&principal.into(), operation, query, consistency, is_use).await
    }

    /// Carries out a transaction. A read `(n, query)` sees the effects of its first `n` commands. Reads are
    /// sorted by `n`.
    pub async fn perform(
        &self,
        operation: &'static str,
        transaction: Transaction,
        reads: Vec<(usize, Query)>,
    ) -> Result<Reply, Error> {
        self.keys.perform(&transaction.principal.into(), operation, transaction, reads).await
    }

    /// Counts the keys of database 0 that begin with `prefix`, and names up to `examples` of them.
    pub async fn count(
        &self,
        principal: &Principal,
        prefix: &Bytes,
        examples: usize,
    ) -> Result<Tally, Error> {
        self.keys.count_in(&principal.into(), Database::DEFAULT, prefix, examples).await
    }

    /// Removes the keys of database 0 that begin with `prefix`.
    ///
    /// # Errors
    /// After an error some of the keys may be gone.
    pub async fn delete_all(&self, principal: &Principal, prefix: &Bytes) -> Result<Tally, Error> {
        let request = DeletePrefix { database: Database::DEFAULT, prefix: prefix.clone(), cursor: 0 };
        let deleted = self.keys.delete_prefix(&principal.into(), request).await?;
        Ok(Tally { keys: deleted.keys, examples: Vec::new(), is_whole: deleted.cursor.is_none() })
    }

    /// Does all steps or none. A batch that only reads is one linearizable read.
    pub async fn batch(&self, principal: &Principal, steps: Vec<Step>) -> Result<Vec<StepDone>, Error> {
        self.keys.batch(&principal.into(), steps).await
    }
}
