//! Single keys and their values.

use std::sync::Arc;

use bytes::Bytes;
use poem_openapi::{Object, OpenApi};

use super::context::{ApiContext, Group};
use super::eviction::explain;
use super::operations::{DeleteKey, Failure, GetKey, HeadKey, IncrKey, PutKey};
use crate::api::http::codec::{
    Bodies, Coding, Encoded, EntityTag, Form, IfAbsent, IfMatch, Incoming, Known, OptionalDocument, Param,
    Refusal, SMALL_BYTES, Tagged, ValueBody, precondition,
};
use crate::api::http::documents::{Found, GetResult, Removed, Stored, SumBody, ttl};
use crate::model::{Database, Expiry, Key, Ttl};
use crate::service::{Consistency, Delete, Error, Gate, Get, Incr, Put, Requester};

/// Reads a key. Serves both routed requests and plain ones, which need no routing.
pub(crate) async fn read(
    gate: &Gate,
    caller: &Requester,
    key: Key,
    consistency: Consistency,
    form: Form,
) -> Result<Found, Refusal> {
    let envelope = match form {
        Form::Raw => None,
        Form::Enveloped(coding) => Some((key.clone(), coding)),
    };
    let kv = gate.kv()?;
    match kv.keys.get(caller, Get { key: key.clone(), consistency }).await {
        Ok(entry) => Ok(Found { entry, envelope }),
        Err(error) => Err(explain(&key, error)),
    }
}

/// Writes the body of a request to a key, in place of the value in `put`. Serves both routed requests and plain ones,
/// which need no routing.
pub(crate) async fn write(
    gate: &Gate,
    caller: &Requester,
    (body, bodies): (Incoming, &Bodies),
    mut put: Put,
    coding: Coding,
) -> Result<Stored, Refusal> {
    let kv = gate.kv()?;
    kv.admits(&caller.principal)?;
    let limit_bytes = kv.max_value_bytes();
    let too_large = Error::ValueTooLarge { limit_bytes };
    let (value, _room) = body.read(limit_bytes, too_large, bodies).await?;
    put.value = value;
    let key = put.key.clone();
    let written = kv.keys.put(caller, put).await?;
    Ok(Stored { key, written, coding })
}

/// The answer of a conditional read (RFC 9110, 13.2.2: `If-Match` first).
fn looked(found: Found, if_match: &IfMatch, known: &Known) -> Result<GetResult, Error> {
    let version = found.entry.version;
    if if_match.excludes(version) {
        return Err(Error::PreconditionFailed { version });
    }
    let is_known = !known.is_unsaid() && known.names(&found.tag());
    Ok(if is_known { GetResult::NotModified(found) } else { GetResult::Found(found) })
}

/// Operations on single keys.
pub(crate) struct Keys(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Keys {
    /// Get a key
    ///
    /// Returns the raw value. With `Accept: application/json` or `application/msgpack`, it returns an `Entry` instead.
    /// Reads are linearizable by default: they see every write acknowledged before the request.
    ///
    /// A hash, list, set, sorted set or stream gets 409 `wrong-type`: read it with `POST /v1/command`.
    ///
    /// ```sh
    /// curl -i http://127.0.0.1:8080/v1/kv/greeting
    /// ```
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    #[oai(path = "/v1/kv/:key", method = "get", operation_id = "getKey", tag = "Group::Keys")]
    async fn get_key(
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
        form: Form,
    ) -> Result<GetResult, Failure<GetKey>> {
        let consistency = self.0.consistency(consistency.0);
        let found = read(&self.0.gate, &caller, key.0.in_database(database.0), consistency, form).await?;
        Ok(looked(found, &if_match.0, &if_none_match.0)?)
    }

    /// Get the headers of a key
    ///
    /// Same as GET, without the body.
    ///
    /// ```sh
    /// curl -I http://127.0.0.1:8080/v1/kv/greeting
    /// ```
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    #[oai(path = "/v1/kv/:key", method = "head", operation_id = "headKey", tag = "Group::Keys")]
    async fn head_key(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Read consistency: `linearizable`, `lease` (relies on the leader lease) or `stale` (local state of
        /// this node). Defaults to `http.default_consistency`.
        consistency: Param<Option<Consistency>>,
        /// Same as for GET.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
        /// Same as for GET.
        #[oai(name = "If-None-Match")]
        if_none_match: Param<Known>,
        form: Form,
    ) -> Result<GetResult, Failure<HeadKey>> {
        // The server leaves the body out and keeps its length.
        let consistency = self.0.consistency(consistency.0);
        let found = read(&self.0.gate, &caller, key.0.in_database(database.0), consistency, form).await?;
        Ok(looked(found, &if_match.0, &if_none_match.0)?)
    }

    /// Set a key
    ///
    /// Stores the request body as the value, regardless of `Content-Type`. Responds after the write is
    /// applied and on disk on a majority of voters.
    ///
    /// `If-None-Match: *` writes only if the key does not exist, `If-Match: *` only if it exists, and
    /// `If-Match: "<version>"` only if it has that version (`"0"` matches a missing key). `If-Match` accepts
    /// a list, and the ETag of any representation: only the version is compared.
    ///
    /// A write without `ttl_ms` or `keep_ttl` removes the key's TTL. The value replaces a key of any type.
    ///
    /// ```sh
    /// curl -i -X PUT --data-binary hello 'http://127.0.0.1:8080/v1/kv/greeting?ttl_ms=60000'
    /// ```
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    #[oai(path = "/v1/kv/:key", method = "put", operation_id = "putKey", tag = "Group::Keys")]
    async fn put_key(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// TTL in milliseconds. Mutually exclusive with `keep_ttl`.
        ttl_ms: Param<Option<Ttl>>,
        /// Keeps the key's current TTL. Mutually exclusive with `ttl_ms`.
        keep_ttl: Param<bool>,
        /// Writes only if one of these ETags has the key's current version. `*` matches any existing key.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
        /// `*` writes only if the key does not exist. Mutually exclusive with `If-Match`.
        #[oai(name = "If-None-Match")]
        if_none_match: Param<IfAbsent>,
        /// Value, from 0 bytes to `max_value_bytes`.
        value: ValueBody,
        coding: Coding,
    ) -> Result<Stored, Failure<PutKey>> {
        let condition = precondition(if_match.0, if_none_match.0)?;
        let expiry = match (ttl_ms.0, keep_ttl.0) {
            (Some(_), true) => {
                return Err(Refusal::invalid("ttl_ms and keep_ttl are mutually exclusive").into());
            }
            (Some(ttl), false) => Expiry::After(ttl),
            (None, true) => Expiry::Keep,
            (None, false) => Expiry::Never,
        };
        let put = Put { key: key.0.in_database(database.0), value: Bytes::new(), expiry, condition };
        Ok(write(&self.0.gate, &caller, (value.0, &self.0.bodies), put, coding).await?)
    }

    /// Delete a key
    ///
    /// ```sh
    /// curl -i -X DELETE http://127.0.0.1:8080/v1/kv/greeting
    /// ```
    #[oai(path = "/v1/kv/:key", method = "delete", operation_id = "deleteKey", tag = "Group::Keys")]
    async fn delete_key(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Deletes only if one of these ETags has the key's current version. `*` matches any existing key.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
    ) -> Result<Removed, Failure<DeleteKey>> {
        let condition = precondition(if_match.0, IfAbsent::UNSAID)?;
        self.0.kv()?.keys.delete(&caller, Delete { key: key.0.in_database(database.0), condition }).await?;
        Ok(Removed)
    }

    /// Increment a counter
    ///
    /// Adds `by` to the value, which must be a signed 64-bit decimal integer. A missing key counts as 0, and
    /// an existing key keeps its TTL. A request without a body adds 1.
    ///
    /// ```sh
    /// curl -s -X POST http://127.0.0.1:8080/v1/kv/visits/incr
    /// curl -s -X POST -H 'Content-Type: application/json' -d '{"by": 5, "ttl_ms": 60000}' \
    ///   http://127.0.0.1:8080/v1/kv/visits/incr
    /// ```
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    #[oai(path = "/v1/kv/:key/incr", method = "post", operation_id = "incrKey", tag = "Group::Keys")]
    async fn incr_key(
        &self,
        caller: Requester,
        /// The key. This page and generated clients encode it for the URL. Use a batch for one above 4,096 bytes.
        key: Param<Key>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Increments only if one of these ETags has the key's current version. `*` matches any existing key.
        #[oai(name = "If-Match")]
        if_match: Param<IfMatch>,
        /// `*` increments only if the key does not exist. Mutually exclusive with `If-Match`.
        #[oai(name = "If-None-Match")]
        if_none_match: Param<IfAbsent>,
        addition: OptionalDocument<AdditionBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Tagged<SumBody>, Failure<IncrKey>> {
        let condition = precondition(if_match.0, if_none_match.0)?;
        let kv = self.0.kv_for(&caller)?;
        let addition = addition.read(&self.0.bodies).await?;
        let (by, ttl) = addition.map_or(Ok((1, None)), AdditionBody::parts)?;
        let sum =
            kv.keys.incr(&caller, Incr { key: key.0.in_database(database.0), by, ttl, condition }).await?;
        Ok(Tagged(sum.version, EntityTag::of_value(sum.version), Encoded(coding, sum.into())))
    }
}

/// Increment request.
#[derive(Debug, Object)]
#[oai(rename = "Addition", deny_unknown_fields)]
struct AdditionBody {
    /// Amount to add; may be negative. Defaults to 1.
    #[oai(default = "one")]
    by: i64,
    /// TTL in milliseconds if the key is created. An existing key keeps its TTL.
    #[oai(validator(minimum(value = "1"), maximum(value = "9007199254740991")))]
    ttl_ms: Option<u64>,
}

impl AdditionBody {
    fn parts(self) -> Result<(i64, Option<Ttl>), Refusal> {
        Ok((self.by, ttl(self.ttl_ms)?))
    }
}

fn one() -> i64 {
    1
}
