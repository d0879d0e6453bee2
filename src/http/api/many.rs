//! Many keys at a time.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{Batch, ClearKeys, Failure, ScanKeys};
use crate::http::codec::{Coding, Document, Encoded, Param};
use crate::http::documents::{
    BatchBody, Cleared, ConfirmAll, Cursor, Limit, MAX_BATCH_BYTES, PageBody, Prefix, Results, steps,
};
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::service::{Caller, Consistency, Origin, Scan};

/// Operations on many keys.
pub(crate) struct Many(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Many {
    /// List keys
    ///
    /// Returns one page of keys, unordered. Follow `cursor` until it is null. A full scan returns every key
    /// that exists throughout the scan exactly once, even with concurrent writes or across nodes.
    ///
    /// A page holds at most about 1 MiB, or a single key. It may be short or empty before the end, because
    /// the search of a sparse store stops after about 10 ms. A page is not a snapshot: each key is read at
    /// some point after the request arrives. `DELETE /v1/kv` invalidates earlier cursors.
    ///
    /// To follow later changes without a gap, pass the `position` of the first page to `GET /v1/watch`.
    ///
    /// ```sh
    /// curl -s 'http://127.0.0.1:8080/v1/kv?prefix=user:&limit=100'
    /// ```
    #[oai(path = "/v1/kv", method = "get", operation_id = "scanKeys", tag = "Group::Keys")]
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    async fn scan_keys(
        &self,
        caller: Caller,
        /// Returns only keys with this prefix, percent-encoded.
        prefix: Param<Prefix>,
        /// Maximum number of keys to return.
        limit: Param<Limit<MAX_SCAN_ITEMS>>,
        /// The `cursor` value of the previous page. Omit it to start a scan.
        cursor: Param<Cursor>,
        /// Includes the values in the response.
        values: Param<bool>,
        /// Read consistency: `linearizable`, `lease` (relies on the leader lease) or `stale` (local state of
        /// this node). Defaults to `http.default_consistency`.
        consistency: Param<Option<Consistency>>,
        coding: Coding,
    ) -> Result<Encoded<PageBody>, Failure<ScanKeys>> {
        let scan = Scan {
            prefix: prefix.0.0.into(),
            cursor: cursor.0.0,
            limit: limit.0.0,
            values: values.0,
            consistency: self.0.consistency(consistency.0),
        };
        Ok(Encoded(coding, self.0.kv()?.scan_with_position(&caller.principal, scan).await?.into()))
    }

    /// Delete all keys
    ///
    /// Runs in constant time, regardless of the number of keys.
    ///
    /// ```sh
    /// curl -s -X DELETE 'http://127.0.0.1:8080/v1/kv?confirm=all'
    /// ```
    #[oai(path = "/v1/kv", method = "delete", operation_id = "clearKeys", tag = "Group::Keys")]
    async fn clear_keys(
        &self,
        caller: Caller,
        /// Confirmation. Must be `all`.
        confirm: Param<ConfirmAll>,
        coding: Coding,
    ) -> Result<Encoded<Cleared>, Failure<ClearKeys>> {
        let Param(ConfirmAll) = confirm;
        let keys = Origin::scope(caller.origin.address, self.0.kv()?.clear(&caller.principal)).await?;
        Ok(Encoded(coding, Cleared { keys }))
    }

    /// Run operations atomically
    ///
    /// Applies all steps in one log entry, with no other write in between. If a `check` or condition fails, a
    /// value is not an integer or the store is full, no step is applied and the error identifies the step.
    ///
    /// ```sh
    /// curl -s -H 'Content-Type: application/json' http://127.0.0.1:8080/v1/batch -d '{"steps": [
    ///   {"op": "check", "key": "stock", "present": true},
    ///   {"op": "incr", "key": "stock", "by": -1},
    ///   {"op": "set", "key": "order:7", "value": "1 poem", "ttl_ms": 86400000}
    /// ]}'
    /// ```
    #[oai(path = "/v1/batch", method = "post", operation_id = "batch", tag = "Group::Keys")]
    async fn batch(
        &self,
        caller: Caller,
        batch: Document<BatchBody, MAX_BATCH_BYTES>,
        coding: Coding,
    ) -> Result<Results, Failure<Batch>> {
        let kv = self.0.kv_for(&caller)?;
        let (document, room) = batch.value(&self.0.bodies).await?;
        let done = kv.batch(&caller.principal, steps(document)?).await?;
        drop(room);
        Ok(Results { coding, done })
    }
}
