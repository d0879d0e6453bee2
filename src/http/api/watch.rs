//! Follows the changes of keys.

use std::sync::Arc;
use std::time::Duration;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{Failure, WatchChanges};
use crate::http::codec::{AcceptsEvents, Param, Refusal};
use crate::http::documents::{After, Events, LastEventId, Prefix, WatchedKey};
use crate::model::{Database, Ttl};
use crate::service::{Requester, Watch, WatchKeys};

/// The watch operation.
pub(crate) struct Watches(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Watches {
    /// Watch for changes
    ///
    /// Streams the changes of a key, of a prefix or of all keys as server-sent events, in order and exactly
    /// once. The `id` of each event is a position, from which a watch resumes on any node. Keys that the
    /// caller may not read are left out.
    ///
    /// A change is an unnamed event. A `progress` event acknowledges the watch, and advances the position after
    /// 5 seconds without a change. An `error` event carries a problem document and ends the stream.
    ///
    /// "Try it out" shows the events only when the response ends, so it needs `duration_ms`. curl shows them at once:
    ///
    /// ```sh
    /// curl -sN 'http://127.0.0.1:8080/v1/watch?prefix=user:&values=true'
    /// ```
    #[oai(path = "/v1/watch", method = "get", operation_id = "watch", tag = "Group::Keys")]
    #[expect(clippy::too_many_arguments, reason = "each is a part of the request")]
    async fn watch(
        &self,
        caller: Requester,
        /// Watches the keys with this prefix, percent-encoded. Omit `prefix` and `key` to watch all keys.
        prefix: Param<Prefix>,
        /// Watches only this key, percent-encoded. Cannot be combined with `prefix`.
        key: Param<WatchedKey>,
        /// Database, from 0 to 15.
        database: Param<Database>,
        /// Starts after this position: the `id` of an event, or the `position` of a scan. Omit it to start now.
        after: Param<After>,
        /// Includes the value in each `put` of a string.
        values: Param<bool>,
        /// Ends the response after this many milliseconds. Omit it to watch until the client disconnects.
        duration_ms: Param<Option<Ttl>>,
        /// Overrides `after`. Browsers send it when they reconnect.
        #[oai(name = "Last-Event-ID")]
        last_event_id: Param<LastEventId>,
        _accept: AcceptsEvents,
    ) -> Result<Events, Failure<WatchChanges>> {
        let keys = match (key.0.0, prefix.0.0) {
            (None, prefix) => WatchKeys::Prefix(prefix.into()),
            (Some(key), prefix) if prefix.is_empty() => WatchKeys::Key(key),
            _ => return Err(Refusal::invalid("key and prefix are mutually exclusive").into()),
        };
        let after = last_event_id.0.0.or(after.0.0);
        let watch = Watch { database: database.0, keys, after, values: values.0 };
        let duration = duration_ms.0.map(|duration| Duration::from_millis(duration.millis()));
        Ok(Events { watcher: self.0.gate.watch(&caller, watch).await?, duration })
    }
}
