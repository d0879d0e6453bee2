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
    /// Answers with a page of keys, in no particular order. Follow `cursor` until it is null: then every key that was
    /// there from the first page to the last was returned exactly once, whatever was written meanwhile and whichever
    /// node answered. A page holds about 1 MiB at most (or one key). A page may be short or empty while there are more
    /// keys, because the search in a mostly empty store ends after about 10 ms. Each key is as it was at some moment
    /// after the request was made, not all at the same one. `DELETE /v1/kv` makes older cursors worthless.
    ///
    /// ```sh
    /// curl -s 'http://127.0.0.1:8080/v1/kv?prefix=user:&limit=100'
    /// ```
    #[oai(path = "/v1/kv", method = "get", operation_id = "scanKeys", tag = "Group::Keys")]
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    async fn scan_keys(
        &self,
        caller: Caller,
        /// Only keys that begin with this, percent-encoded.
        prefix: Param<Prefix>,
        /// Most keys in the page.
        limit: Param<Limit<MAX_SCAN_ITEMS>>,
        /// The `cursor` of the previous page. Without it the scan begins.
        cursor: Param<Cursor>,
        /// Whether to return the values too.
        values: Param<bool>,
        /// How fresh the answer must be.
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
        Ok(Encoded(coding, self.0.kv()?.scan(&caller.principal, scan).await?.into()))
    }

    /// Remove every key
    ///
    /// Takes as long for ten million keys as for one.
    ///
    /// ```sh
    /// curl -s -X DELETE 'http://127.0.0.1:8080/v1/kv?confirm=all'
    /// ```
    #[oai(path = "/v1/kv", method = "delete", operation_id = "clearKeys", tag = "Group::Keys")]
    async fn clear_keys(
        &self,
        caller: Caller,
        /// The word `all`, as a confirmation.
        confirm: Param<ConfirmAll>,
        coding: Coding,
    ) -> Result<Encoded<Cleared>, Failure<ClearKeys>> {
        let Param(ConfirmAll) = confirm;
        let keys = Origin::scope(caller.origin.address, self.0.kv()?.clear(&caller.principal)).await?;
        Ok(Encoded(coding, Cleared { keys }))
    }

    /// Do several steps, or none
    ///
    /// The steps are applied in one log entry, with no other write between them. If a `check` or a condition does not
    /// hold, a value is no integer, or there is no room, nothing is done and the error names the step.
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
