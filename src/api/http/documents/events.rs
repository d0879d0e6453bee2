//! A watch as server-sent events, and its parameters.
//!
//! ```text
//! id: <position>        event: progress       event: error
//! data: <Event>         id: <position>        data: <Problem>
//!                       data: {}
//! ```
//!
//! Each update is one frame of the body, so that the events of a transaction arrive together.

use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use poem::http::{HeaderValue, header};
use poem::{Body, IntoResponse, Request, Response};
use poem_openapi::registry::{
    MetaMediaType, MetaParamIn, MetaResponse, MetaResponses, MetaSchema, MetaSchemaRef, Registry,
};
use poem_openapi::types::{Base64, ToJSON, Type};
use poem_openapi::{ApiResponse, Object};

use super::event_texts::EventTexts;
use super::keys::text_or_base64;
use crate::api::http::codec::{EVENTS, Parameter, Refusal, problem, query, query_bytes};
use crate::model::{Bookmark, Cause, Key, Kind};
use crate::platform::net::server_event;
use crate::service::{Error, Event, EventStream, Update, Watcher};

/// Change of a key. In a watch, it is the `data` of an unnamed server-sent event, whose `id` is its position.
#[derive(Debug, Object)]
#[oai(rename = "Event")]
pub(super) struct EventBody {
    /// Key, if it is valid UTF-8. A `clear` has no key.
    #[oai(skip_serializing_if_is_none)]
    key: Option<String>,
    /// Base64-encoded key, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key_base64: Option<Base64<Vec<u8>>>,
    /// `put` (the value or the TTL was written), `delete`, `expire`, `evict` or `clear` (all keys of the
    /// database were deleted).
    cause: String,
    /// Database of the change. Omitted for database 0.
    #[oai(skip_serializing_if_is_none)]
    database: Option<u8>,
    /// `hash`, `list`, `set`, `zset` or `stream`. Omitted for a string and for a `clear`. A `put` of these has no value.
    #[oai(rename = "type", skip_serializing_if_is_none)]
    kind: Option<String>,
    /// New version of a written key, last version of a removed key, or store revision after a `clear`.
    version: u64,
    /// Value of a `put`, if requested and valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    value: Option<String>,
    /// Base64-encoded value of a `put`, if requested and not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    value_base64: Option<Base64<Vec<u8>>>,
    /// Set for a `put` of a key with a TTL: expiration time in Unix milliseconds.
    #[oai(skip_serializing_if_is_none)]
    expires_at: Option<u64>,
    /// True if a `put` has changed only the TTL. Omitted otherwise.
    #[oai(skip_serializing_if_is_none)]
    ttl_only: Option<bool>,
    /// True if the next event belongs to the same transaction. Omitted otherwise.
    #[oai(skip_serializing_if_is_none)]
    more: Option<bool>,
}

impl From<Event> for EventBody {
    fn from(event: Event) -> EventBody {
        let (key, key_base64) =
            if event.cause == Cause::Clear { (None, None) } else { text_or_base64(&event.key) };
        let (value, value_base64) = event.value.as_deref().map(text_or_base64).unwrap_or_default();
        EventBody {
            key,
            key_base64,
            cause: event.cause.name().to_owned(),
            database: Some(event.database.number()).filter(|number| *number != 0),
            kind: event.kind.filter(|kind| *kind != Kind::String).map(|kind| kind.name().to_owned()),
            version: event.version.0,
            value,
            value_base64,
            expires_at: event.deadline.map(|deadline| deadline.0),
            ttl_only: event.is_ttl_only.then_some(true),
            more: event.more.then_some(true),
        }
    }
}

/// A watch on its way to the client.
pub(crate) struct Events {
    pub(crate) watcher: Watcher,
    pub(crate) texts: EventTexts,
    /// The response ends after this time, between two updates.
    pub(crate) duration: Option<Duration>,
}

/// A response of server-sent events, which ends after `duration`.
pub(crate) fn event_stream(
    frames: impl Stream<Item = Bytes> + Send + 'static,
    duration: Option<Duration>,
) -> Response {
    let end = async move {
        match duration {
            Some(duration) => tokio::time::sleep(duration).await,
            None => std::future::pending().await,
        }
    };
    // A proxy that buffers or compresses the stream would delay the events.
    Response::builder()
        .header(header::CONTENT_TYPE, HeaderValue::from_static(EVENTS))
        .header(header::CACHE_CONTROL, HeaderValue::from_static("no-store, no-transform"))
        .header("x-accel-buffering", HeaderValue::from_static("no"))
        .extension(EventStream)
        .body(Body::from_bytes_stream(frames.take_until(end).map(Ok::<_, io::Error>)))
}

/// Such a response in the OpenAPI document.
pub(crate) fn event_stream_meta(description: &'static str) -> MetaResponses {
    let text = MetaSchemaRef::Inline(Box::new(MetaSchema::new("string")));
    MetaResponses {
        responses: vec![MetaResponse {
            description,
            status: Some(200),
            status_range: None,
            content: vec![MetaMediaType { content_type: EVENTS, schema: text }],
            headers: Vec::new(),
        }],
    }
}

impl IntoResponse for Events {
    fn into_response(self) -> Response {
        let Events { watcher, texts, duration } = self;
        event_stream(watcher.into_stream().map(move |update| frame(update, &texts)), duration)
    }
}

impl ApiResponse for Events {
    fn meta() -> MetaResponses {
        event_stream_meta("A stream of server-sent events. The `data` of a change is an `Event`.")
    }

    fn register(registry: &mut Registry) {
        EventBody::register(registry);
    }
}

/// JSON escapes line breaks, so no key or value can end its `data` line.
fn frame(update: Result<Update, Error>, texts: &EventTexts) -> Bytes {
    let change = |event: Event| {
        let position = event.position.to_string();
        let data = texts.get(event, |event| EventBody::from(event).to_json_string());
        server_event(&[("id", &position), ("data", &data)])
    };
    let text = match update {
        Ok(Update { events, position }) if events.is_empty() => {
            server_event(&[("event", "progress"), ("id", &position.to_string()), ("data", "{}")])
        }
        Ok(Update { events, .. }) => events.into_iter().map(change).collect(),
        Err(error) => {
            let problem = problem(error.code(), error.to_string(), None);
            server_event(&[("event", "error"), ("data", &problem.to_json_string())])
        }
    };
    // The memory budget counts the length of a frame, so it must have no spare capacity.
    Bytes::from(text.into_bytes().into_boxed_slice())
}

/// `key` of a watch.
pub(crate) struct WatchedKey(pub(crate) Option<Key>);

impl Parameter for WatchedKey {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema { min_length: Some(1), ..MetaSchema::new("string") }
    }

    fn parse(request: &Request, name: &str) -> Result<WatchedKey, Refusal> {
        Ok(WatchedKey(query_bytes(request, name)?.map(Key::new).transpose().map_err(Error::from)?))
    }
}

/// `after` of a watch.
pub(crate) struct After(pub(crate) Option<Bookmark>);

impl Parameter for After {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema::new("string")
    }

    fn parse(request: &Request, name: &str) -> Result<After, Refusal> {
        Ok(After(query(request, name)?.map(|token| position(name, &token)).transpose()?))
    }
}

/// The header with which a browser resumes. An empty one means that the client has seen no event.
pub(crate) struct LastEventId(pub(crate) Option<Bookmark>);

impl Parameter for LastEventId {
    const IN: MetaParamIn = MetaParamIn::Header;

    fn schema() -> MetaSchema {
        MetaSchema::new("string")
    }

    fn parse(request: &Request, name: &str) -> Result<LastEventId, Refusal> {
        let value = request.headers().get(name).filter(|value| !value.is_empty());
        let token = value.map(|value| value.to_str().unwrap_or_default());
        Ok(LastEventId(token.map(|token| position(name, token)).transpose()?))
    }
}

fn position(name: &str, token: &str) -> Result<Bookmark, Refusal> {
    token.parse().map_err(|error| Refusal::invalid(format!("{name}: {error}")))
}
