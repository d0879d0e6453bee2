//! Deadlines of keys.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::eviction::explain;
use super::operations::{DeleteKeyTtl, Failure, GetKeyTtl, PutKeyTtl};
use crate::api::http::codec::{
    Coding, Conditional, Document, Encoded, EntityTag, IfAbsent, IfMatch, Known, Param, SMALL_BYTES, Tagged,
    precondition,
};
use crate::api::http::documents::{CountdownBody, DeadlineBody};
use crate::model::{Database, Expiry, Key};
use crate::service::{Consistency, Countdown, Describe, Error, Expire, Requester};

/// Operations on deadlines.
pub(crate) struct Deadlines(pub(super) Arc<ApiContext>);

impl Deadlines {
    async fn expire(
        &self,
        caller: &Requester,
        key: Key,
        expiry: Expiry,
        if_match: IfMatch,
    ) -> Result<Countdown, Error> {
        // This cannot fail: only `If-Match` together with `If-None-Match` is refused.
        let condition = precondition(if_match, IfAbsent::UNSAID).map_err(|_| Error::Internal)?;
        self.0.kv()?.keys.expire(caller, Expire { key, expiry, condition }).await
    }
}

fn tagged(countdown: Countdown, coding: Coding) -> Tagged<CountdownBody> {
    let form = match coding {
        Coding::Json => "ttl-json",
        Coding::MessagePack => "ttl-msgpack",
    };
    let tag = EntityTag::of_document(countdown.version, form, countdown.ttl_ms);
    Tagged(countdown.version, tag, Encoded(coding, countdown.into()))
}

#[OpenApi]
impl Deadlines {
    /// Get the TTL of a key
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/kv/greeting/ttl
    /// ```
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    #[oai(path = "/v1/kv/:key/ttl", method = "get", operation_id = "getKeyTtl", tag = "Group::Keys")]
    async fn get_key_ttl(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Read consistency: `linearizable`, `lease` (relies on the leader lease) or `stale` (local state of
        /// this node). Defaults to `http.default_consistency`.
        consistency: Param<Option<Consistency>>,
        /// Returns 412 unless one of these ETags has the key's current version.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
        /// Returns 304 without a body if one of these ETags matches the response.
        #[oai(name = "If-None-Match")]
        if_none_match: Param<Known>,
        coding: Coding,
    ) -> Result<Conditional<CountdownBody>, Failure<GetKeyTtl>> {
        let consistency = self.0.consistency(consistency.0);
        let kv = self.0.kv()?;
        let key = key.0.in_database(database.0);
        let countdown = match kv.keys.ttl(&caller, Describe { key: key.clone(), consistency }).await {
            Ok(countdown) => countdown,
            Err(error) => return Err(explain(&key, error).into()),
        };
        if if_match.0.excludes(countdown.version) {
            return Err(Error::PreconditionFailed { version: countdown.version }.into());
        }
        let Tagged(version, tag, shown) = tagged(countdown, coding);
        Ok(match if_none_match.0.names(&tag) {
            true => Conditional::NotModified(version, tag),
            false => Conditional::Whole(Tagged(version, tag, shown)),
        })
    }

    /// Set the TTL of a key
    ///
    /// Requires exactly one of `ttl_ms` and `expires_at`. Keeps the value and assigns a new version. An
    /// expiration time in the past removes the key with reason `expired`.
    ///
    /// ```sh
    /// curl -s -X PUT -H 'Content-Type: application/json' -d '{"ttl_ms": 60000}' http://127.0.0.1:8080/v1/kv/greeting/ttl
    /// ```
    #[oai(path = "/v1/kv/:key/ttl", method = "put", operation_id = "putKeyTtl", tag = "Group::Keys")]
    async fn put_key_ttl(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Sets the TTL only if one of these ETags has the key's current version. `*` matches any existing
        /// key.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
        deadline: Document<DeadlineBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Tagged<CountdownBody>, Failure<PutKeyTtl>> {
        self.0.kv_for(&caller)?;
        let expiry = deadline.read(&self.0.bodies).await?.expiry()?;
        Ok(tagged(self.expire(&caller, key.0.in_database(database.0), expiry, if_match.0).await?, coding))
    }

    /// Remove the TTL of a key
    ///
    /// Makes the key persistent. Keeps the value and assigns a new version.
    ///
    /// ```sh
    /// curl -s -X DELETE http://127.0.0.1:8080/v1/kv/greeting/ttl
    /// ```
    #[oai(path = "/v1/kv/:key/ttl", method = "delete", operation_id = "deleteKeyTtl", tag = "Group::Keys")]
    async fn delete_key_ttl(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Removes the TTL only if one of these ETags has the key's current version. `*` matches any existing
        /// key.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
        coding: Coding,
    ) -> Result<Tagged<CountdownBody>, Failure<DeleteKeyTtl>> {
        Ok(tagged(
            self.expire(&caller, key.0.in_database(database.0), Expiry::Never, if_match.0).await?,
            coding,
        ))
    }
}
