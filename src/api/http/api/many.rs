//! Many keys at a time, and Redis commands.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::accounts::GRANTS_BYTES;
use super::context::{ApiContext, Group};
use super::operations::{Batch, ClearKeys, Failure, GetAnalysis, PrefixDelete, RunCommand, ScanKeys};
use crate::api::http::codec::{Coding, Document, Encoded, Param};
use crate::api::http::documents::{
    AnalysisBody, BatchBody, ByKey, Cleared, CommandBody, CommandResult, ConfirmAll, Cursor, Delimiter,
    FolderEnd, Limit, ListCursor, MAX_BATCH_BYTES, PageBody, Prefix, PrefixDeletedBody, PrefixDeletionBody,
    Results, setting_command, steps, words,
};
use crate::engine::commands::renames;
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Database, Kind};
use crate::service::{Analyze, Consistency, Error, KeyScan, ListKeys, MAX_STEP_KEYS, Requester};

/// Operations on many keys.
pub(crate) struct Many(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Many {
    /// List keys
    ///
    /// Returns one page of keys. Follow `cursor` until it is null. A full scan returns every key
    /// that exists throughout the scan exactly once, even with concurrent writes or across nodes.
    ///
    /// A page holds at most about 1 MiB, or a single key. It may be short or empty before the end. By default the
    /// keys have no order, a page is not a snapshot, and `DELETE /v1/kv` invalidates earlier cursors.
    ///
    /// With `order=key`, each page is in byte order and shows one moment. Each such page scans the whole database,
    /// unless an eviction rule `never` or `last` protects the prefix.
    ///
    /// Keys that the caller may not read are left out. A prefix that no grant of the caller touches gets 403.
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
        caller: Requester,
        /// Returns only keys with this prefix.
        prefix: Param<Prefix>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Returns only keys of this type. Other keys count towards `limit`, so a page may be short or empty.
        #[oai(name = "type")]
        kind: Param<Option<Kind>>,
        /// Lists the keys in byte order.
        order: Param<ByKey>,
        /// Groups the keys with this text after the prefix into folders, which `prefixes` lists. Implies `order=key`.
        delimiter: Param<FolderEnd>,
        /// Lists only the keys and folders after this name. Implies `order=key`.
        start_after: Param<Prefix>,
        /// Maximum number of keys and folders to return.
        limit: Param<Limit<MAX_SCAN_ITEMS>>,
        /// The `cursor` value of the previous page. Omit it to start a scan.
        cursor: Param<ListCursor>,
        /// Includes the values of strings in the response.
        values: Param<bool>,
        /// Read consistency: `linearizable`, `lease` (relies on the leader lease) or `stale` (local state of
        /// this node). Defaults to `http.default_consistency`.
        consistency: Param<Option<Consistency>>,
        coding: Coding,
    ) -> Result<Encoded<PageBody>, Failure<ScanKeys>> {
        let (cursor, order) = cursor.0.with_order(order.0, delimiter.0, start_after.0)?;
        let scan = KeyScan {
            database: database.0,
            prefix: prefix.0.0.into(),
            cursor: cursor.checked(self.0.kv()?.is_sharded())?,
            limit: limit.0.0,
            values: values.0,
            ..KeyScan::default()
        };
        let list = ListKeys { scan, kind: kind.0, order, consistency: self.0.consistency(consistency.0) };
        Ok(Encoded(coding, self.0.kv()?.watches.scan_with_position(&caller, list).await?.into()))
    }

    /// Analyze memory
    ///
    /// Returns the keys and accounted bytes of a database by prefix, type, TTL and eviction class, and its largest keys. It covers
    /// all shards, and only the keys that the caller may read. It counts as no use of a key. A prefix that no grant
    /// of the caller touches gets 403.
    ///
    /// One request is one step of about 250 ms. If `cursor` is not null, pass it to get the next step, and add up the
    /// steps; `kvorum analyze` does this. Any node can take the next step. To cancel, send no further request.
    ///
    /// ```sh
    /// curl -s 'http://127.0.0.1:8080/v1/analysis?prefix=user:'
    /// ```
    #[oai(path = "/v1/analysis", method = "get", operation_id = "getAnalysis", tag = "Group::Keys")]
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    async fn get_analysis(
        &self,
        caller: Requester,
        /// Analyzes only keys with this prefix, and groups them by their next part.
        prefix: Param<Prefix>,
        /// Separates the parts of a key.
        delimiter: Param<Delimiter>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Maximum number of keys in this step.
        limit: Param<Limit<MAX_STEP_KEYS, MAX_STEP_KEYS>>,
        /// The `cursor` value of the previous step. Omit it to start an analysis.
        cursor: Param<Cursor>,
        /// Read consistency: `linearizable`, `lease` or `stale`. Defaults to `http.default_consistency`.
        consistency: Param<Option<Consistency>>,
        coding: Coding,
    ) -> Result<Encoded<AnalysisBody>, Failure<GetAnalysis>> {
        let kv = self.0.kv()?;
        let request = Analyze {
            database: database.0,
            prefix: prefix.0.0.into(),
            delimiter: delimiter.0.0,
            cursor: cursor.0.checked(kv.is_sharded())?,
            limit: limit.0.0,
            consistency: self.0.consistency(consistency.0),
        };
        kv.admits(&caller.principal)?;
        let analysis = kv.keys.analyze(&caller, &request).await?;
        Ok(Encoded(coding, AnalysisBody::new(&analysis, request.database, &request.prefix)))
    }

    /// Delete all keys
    ///
    /// Deletes the keys of one database. Runs in constant time, regardless of the number of keys.
    ///
    /// ```sh
    /// curl -s -X DELETE 'http://127.0.0.1:8080/v1/kv?confirm=all'
    /// ```
    #[oai(path = "/v1/kv", method = "delete", operation_id = "clearKeys", tag = "Group::Keys")]
    async fn clear_keys(
        &self,
        caller: Requester,
        /// Confirmation. Must be `all`.
        confirm: Param<ConfirmAll>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        coding: Coding,
    ) -> Result<Encoded<Cleared>, Failure<ClearKeys>> {
        let Param(ConfirmAll) = confirm;
        let keys = self.0.kv()?.keys.clear_database(&caller, database.0).await?;
        Ok(Encoded(coding, Cleared { keys }))
    }

    /// Delete keys by prefix
    ///
    /// Deletes the keys of all types that start with the prefix, on all shards. The caller needs write access to the
    /// whole prefix. The deletion is not atomic, and may miss keys that are written meanwhile.
    ///
    /// One request works for about half of `http.request_timeout_ms`. If `cursor` is not null, send the request again
    /// with that cursor, to any node. After an error, repeat the request; after a `conflict`, omit the cursor.
    ///
    /// ```sh
    /// curl -s -H 'Content-Type: application/json' http://127.0.0.1:8080/v1/prefix/delete -d '{"prefix": "page:"}'
    /// ```
    #[oai(path = "/v1/prefix/delete", method = "post", operation_id = "prefixDelete", tag = "Group::Keys")]
    async fn prefix_delete(
        &self,
        caller: Requester,
        /// Database, from 0 to 15.
        database: Param<Database>,
        deletion: Document<PrefixDeletionBody, GRANTS_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<PrefixDeletedBody>, Failure<PrefixDelete>> {
        let kv = self.0.kv_for(&caller)?;
        let request = deletion.read(&self.0.bodies).await?.request(database.0, kv.is_sharded())?;
        Ok(Encoded(coding, kv.keys.delete_whole_prefix(&caller, request).await?.into()))
    }

    /// Run operations atomically
    ///
    /// Applies all steps in one log entry, with no other write in between. If a `check` or condition fails, a
    /// value is not an integer, a key has the wrong type or the store is full, no step is applied and the error
    /// identifies the step.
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
        caller: Requester,
        /// Database of all steps, from 0 to 15.
        database: Param<Database>,
        batch: Document<BatchBody, MAX_BATCH_BYTES>,
        coding: Coding,
    ) -> Result<Results, Failure<Batch>> {
        let kv = self.0.kv_for(&caller)?;
        let (document, room) = batch.value(&self.0.bodies).await?;
        let steps = steps(document)?.into_iter().map(|step| step.in_database(database.0)).collect();
        let done = kv.keys.batch(&caller, steps).await?;
        drop(room);
        Ok(Results { coding, done })
    }

    /// Run a Redis command
    ///
    /// Runs one command on strings, hashes, lists, sets, sorted sets or streams, with the permissions of the caller.
    /// Blocking commands (`BLPOP`) and commands of the connection or the server (`MULTI`, `SELECT`, `INFO`) are
    /// rejected. Use `GET /v1/kv` instead of `SCAN` and `KEYS`.
    ///
    /// An error reply becomes a problem document: `wrong-type`, `forbidden`, `out-of-memory`, `conflict`,
    /// or else `invalid-argument` with the text of the reply.
    ///
    /// ```sh
    /// curl -s -H 'Content-Type: application/json' http://127.0.0.1:8080/v1/command \
    ///   -d '{"command": ["HSET", "user:1", "name", "Ada"]}'
    /// ```
    #[oai(path = "/v1/command", method = "post", operation_id = "runCommand", tag = "Group::Keys")]
    async fn run_command(
        &self,
        caller: Requester,
        /// Consistency of a command that only reads: `linearizable`, `lease` or `stale`. Defaults to
        /// `http.default_consistency`.
        consistency: Param<Option<Consistency>>,
        /// Database of the keys, from 0 to 15. Defaults to that of the body, or to 0.
        database: Param<Option<Database>>,
        command: Document<CommandBody, MAX_BATCH_BYTES>,
        coding: Coding,
    ) -> Result<CommandResult, Failure<RunCommand>> {
        let kv = self.0.kv_for(&caller)?;
        let (document, json, _room) = command.value_and_json(&self.0.bodies).await?;
        let (database, mut words) = words(document, json, database.0)?;
        if let Some(name) = words.list.first_mut() {
            *name = renames::resolve_name(name).map_err(Error::from)?.to_vec();
        }
        loop {
            let list: Vec<_> = words.list.iter().map(Vec::as_slice).collect();
            if let Some(assignment) = setting_command(&list)? {
                kv.settings.change(&caller, vec![assignment]).await?;
                return Ok(CommandResult::new(coding, "+OK\r\n".into()));
            }
            match kv.keys.command(&caller, database, &list, self.0.consistency(consistency.0)).await {
                // The command has had no effect, and may need an integer where the client has written 5.0.
                Err(Error::InvalidArgument(_)) if words.make_integers() => {}
                reply => return Ok(CommandResult::new(coding, reply?)),
            }
        }
    }
}
