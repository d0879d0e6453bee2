//! The operations on keys that the simulation calls without a connection. Front-ends call [`Keys`](crate::service::keys::Keys) instead.

use super::parts::Kv;
use crate::model::Principal;
use crate::service::error::Error;
use crate::service::request::{Delete, Entry, Get, Incr, Put, Sum, Written};

impl Kv {
    /// Reads a string. [`Error::NotFound`] if there is none, [`Error::WrongType`] for a collection.
    pub async fn get(&self, principal: &Principal, request: Get) -> Result<Entry, Error> {
        self.keys.get(&principal.into(), request).await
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
}
