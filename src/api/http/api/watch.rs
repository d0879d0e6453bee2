//! Follows the changes of keys.

use std::sync::Arc;
use std::time::Duration;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{Failure, GetChanges, WatchChanges};
use crate::api::http::codec::{AcceptsEvents, Coding, Param, Refusal};
use crate::api::http::documents::{After, ChangesPage, Events, LastEventId, Limit, Prefix, Wait, WatchedKey};
use crate::model::limits::MAX_SCAN_ITEMS;
use crate::model::{Database, Ttl};
use crate::service::{Requester, Watch, WatchKeys};

/// The operations that follow changes.
pub(crate) struct Watches(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Watches {
    /// Watch for changes
    ///
    /// Streams the changes of a key, of a prefix or of all keys as server-sent events, in order and exactly
    /// once. The `id` of each event is a position, from which a watch resumes on any node. Keys that the
    /// caller may not read are left out. A prefix that no grant of the caller touches gets 403.
    ///
    /// A change is an unnamed event. A `progress` event acknowledges the watch, and advances the position after
    /// 5 seconds without a change. An `error` event carries a problem document and ends the stream.
    ///
    /// A generated method returns the text of the whole stream, so generated clients use `GET /v1/changes` instead.
    /// "Try it out" also needs the end of the response, which `duration_ms` sets. curl shows the events at once:
    ///
    /// ```sh
    /// curl -sN 'http://127.0.0.1:8080/v1/watch?prefix=user:&values=true'
    /// ```
    #[oai(path = "/v1/watch", method = "get", operation_id = "watch", tag = "Group::Keys")]
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    async fn watch(
        &self,
        caller: Requester,
        /// Watches the keys with this prefix. Omit `prefix` and `key` to watch all keys.
        prefix: Param<Prefix>,
        /// Watches only this key. Cannot be combined with `prefix`.
        key: Param<WatchedKey>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Starts after this position: the `id` of an event, or the `position` of a scan. Omit it to start now.
        after: Param<After>,
        /// Includes the value in each `put` of a string.
        values: Param<bool>,
        /// Leaves out the changes with `ttl_only`, such as the renewals of a lock.
        skip_ttl_only: Param<bool>,
        /// Ends the response after this many milliseconds. Omit it to watch until the client disconnects.
        duration_ms: Param<Option<Ttl>>,
        /// Overrides `after`. Browsers send it when they reconnect.
        #[oai(name = "Last-Event-ID")]
        last_event_id: Param<LastEventId>,
        _accept: AcceptsEvents,
    ) -> Result<Events, Failure<WatchChanges>> {
        let keys = watched(key.0, prefix.0)?;
        let after = last_event_id.0.0.or(after.0.0);
        let watch = Watch {
            database: database.0,
            keys,
            after,
            until: None,
            values: values.0,
            skips_ttl_only: skip_ttl_only.0,
            limit: None,
        };
        let duration = duration_ms.0.map(|duration| Duration::from_millis(duration.millis()));
        let watcher = self.0.gate.watch(&caller, watch).await?;
        Ok(Events { watcher, texts: self.0.event_texts.join(), duration })
    }

    /// Get the next changes
    ///
    /// A watch that returns. It responds with the changes after a position as soon as there is one, or with an empty
    /// page after `wait_ms`. Pass the `position` of each page as `after` of the next request, to any node, and you get
    /// every change in order and exactly once. After an error, repeat the request.
    ///
    /// A page may be short although more changes follow. If it ends inside a transaction, its last change has `more`.
    /// Keys that the caller may not read are left out. A prefix that no grant of the caller touches gets 403.
    ///
    /// ```sh
    /// curl -s 'http://127.0.0.1:8080/v1/changes?prefix=user:&values=true'
    /// ```
    #[oai(path = "/v1/changes", method = "get", operation_id = "getChanges", tag = "Group::Keys")]
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    async fn get_changes(
        &self,
        caller: Requester,
        /// Returns the changes of the keys with this prefix. Omit `prefix` and `key` for all keys.
        prefix: Param<Prefix>,
        /// Returns only the changes of this key. Cannot be combined with `prefix`.
        key: Param<WatchedKey>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Starts after this position: that of an earlier page, a scan or a watch. Omit it to start now.
        after: Param<After>,
        /// Ends at this position, such as that of the last page of an ordered listing. The request then never waits.
        until: Param<After>,
        /// Includes the value in each `put` of a string.
        values: Param<bool>,
        /// Leaves out the changes with `ttl_only`, such as the renewals of a lock.
        skip_ttl_only: Param<bool>,
        /// Maximum time to wait for the first change, in milliseconds. Keep it below the timeouts of client and proxy.
        wait_ms: Param<Wait>,
        /// Maximum number of changes to return.
        limit: Param<Limit<MAX_SCAN_ITEMS, 1_000>>,
        coding: Coding,
    ) -> Result<ChangesPage, Failure<GetChanges>> {
        let keys = watched(key.0, prefix.0)?;
        let watch = Watch {
            database: database.0,
            keys,
            after: after.0.0,
            until: until.0.0,
            values: values.0,
            skips_ttl_only: skip_ttl_only.0,
            limit: Some(limit.0.0),
        };
        let watcher = self.0.gate.watch(&caller, watch).await?;
        Ok(ChangesPage(coding, watcher.page(wait_ms.0.0).await?))
    }
}

fn watched(key: WatchedKey, prefix: Prefix) -> Result<WatchKeys, Refusal> {
    match (key.0, prefix.0) {
        (None, prefix) => Ok(WatchKeys::Prefix(prefix.into())),
        (Some(key), prefix) if prefix.is_empty() => Ok(WatchKeys::Key(key)),
        _ => Err(Refusal::invalid("key and prefix are mutually exclusive")),
    }
}
