//! The body of a write. One that is too large is refused before it is read. A write gets its whole body or none.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::{FutureExt, StreamExt};
use poem::http::{HeaderMap, header};
use poem::{Body, Request, RequestBody};
use poem_openapi::registry::{MetaMediaType, MetaRequest, MetaSchema, MetaSchemaRef};
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};
use tokio::time::Instant;

use super::accept::{OCTETS, TEXT};
use super::problem::Refusal;
use crate::net::Watch;
use crate::service::{Error, Gate, MemoryBudget, Reservation};

/// Each time this many bytes of a body arrive, it gets a second more than `http.body_timeout_ms`.
const PACE_BYTES: u64 = 16 << 10;

/// Time that a body still has once the node stops.
const STOPPING: Duration = Duration::from_millis(500);

/// The value in the body of a write, whatever its `Content-Type`.
pub(crate) struct ValueBody(pub(crate) Incoming);

impl<'a> ApiExtractor<'a> for ValueBody {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::RequestObject];

    type ParamType = ();
    type ParamRawType = ();

    fn request_meta() -> Option<MetaRequest> {
        let media_type = |content_type, schema| {
            let schema = MetaSchemaRef::Inline(Box::new(schema));
            MetaMediaType { content_type, schema }
        };
        // Any type is accepted. The document names text too, so that its page offers a field and not only a file.
        let bytes = media_type(OCTETS, MetaSchema::new_with_format("string", "binary"));
        let text = media_type(TEXT, MetaSchema::new("string"));
        Some(MetaRequest { description: None, content: vec![bytes, text], required: true })
    }

    async fn from_request(
        request: &'a Request,
        body: &mut RequestBody,
        _options: ExtractParamOptions<()>,
    ) -> poem::Result<ValueBody> {
        Ok(ValueBody(Incoming::new(request, body)?))
    }
}

/// A body that has not been read yet.
pub(crate) struct Incoming {
    body: Body,
    length: Option<u64>,
    watch: Option<Arc<Watch>>,
}

impl Incoming {
    /// The body of `request`, unless its headers show that it is encoded or only a part.
    pub(crate) fn new(request: &Request, body: &mut RequestBody) -> Result<Incoming, Refusal> {
        let length = check(request.headers())?;
        let watch = request.extensions().get::<Arc<Watch>>().cloned();
        let body = body.take().map_err(|_| Refusal::invalid("the body was read already"))?;
        Ok(Incoming { body, length, watch })
    }

    /// Reads the body, and reserves memory for it. Fails with `too_large` beyond `limit_bytes`.
    pub(crate) async fn read(
        self,
        limit_bytes: u64,
        too_large: Error,
        bodies: &Bodies,
    ) -> Result<(Bytes, Reservation<'_>), Refusal> {
        if self.length.is_some_and(|length| length > limit_bytes) {
            return Err(too_large.into());
        }
        if let Some(watch) = &self.watch {
            watch.reads_body();
        }
        let read = bodies.read(self.body, limit_bytes, too_large).await;
        if let Some(watch) = &self.watch {
            watch.read_body(read.is_ok());
        }
        read
    }
}

/// Checks the headers of a body. Returns its length, if they announce it.
fn check(headers: &HeaderMap) -> Result<Option<u64>, Refusal> {
    if headers.get_all(header::CONTENT_ENCODING).iter().any(|coding| coding != "identity") {
        return Err(Refusal::UnsupportedMediaType("a body is taken as it is: no Content-Encoding"));
    }
    if headers.contains_key(header::CONTENT_RANGE) {
        return Err(Refusal::invalid("a body is taken as a whole: no Content-Range"));
    }
    Ok(headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok()))
}

/// Bounds the time that bodies take to arrive.
pub(crate) struct Bodies {
    timeout: Duration,
    gate: Arc<Gate>,
    memory: fn(&Gate) -> &MemoryBudget,
}

impl Bodies {
    /// A body must arrive within `timeout` and a second for each [`PACE_BYTES`] of it, and soon after `gate` drains.
    pub(crate) fn new(timeout: Duration, gate: Arc<Gate>) -> Bodies {
        Bodies { timeout, gate, memory: Gate::memory }
    }

    /// The same for clients that have not logged in.
    pub(crate) fn of_logins(&self) -> Bodies {
        Bodies { timeout: self.timeout, gate: Arc::clone(&self.gate), memory: Gate::login_memory }
    }

    async fn read(
        &self,
        body: Body,
        limit_bytes: u64,
        too_large: Error,
    ) -> Result<(Bytes, Reservation<'_>), Refusal> {
        let mut stream = pin!(body.into_bytes_stream());
        let mut reservation = Reservation::default();
        let started = Instant::now();
        // A body of one chunk, as most are, is handed on without a copy.
        let mut first = Bytes::new();
        let mut rest = BytesMut::new();
        loop {
            let chunk = match stream.next().now_or_never() {
                Some(chunk) => chunk,
                None => self.wait(stream.next(), started, reservation.bytes()).await?,
            };
            let Some(chunk) = chunk else { break };
            let chunk = chunk.map_err(|_| Refusal::invalid("the body ended before it was complete"))?;
            if reservation.bytes() + chunk.len() as u64 > limit_bytes {
                return Err(too_large.into());
            }
            (self.memory)(&self.gate).reserve(&mut reservation, chunk.len() as u64)?;
            if first.is_empty() {
                first = chunk;
                continue;
            }
            if rest.is_empty() {
                rest.extend_from_slice(&first);
            }
            rest.extend_from_slice(&chunk);
        }
        Ok((if rest.is_empty() { first } else { rest.freeze() }, reservation))
    }

    /// Waits for the next chunk, as long as the body keeps its pace.
    async fn wait<T>(
        &self,
        next: impl Future<Output = T>,
        started: Instant,
        received_bytes: u64,
    ) -> Result<T, Refusal> {
        let pace = Duration::from_millis(received_bytes * 1_000 / PACE_BYTES);
        let stopping = async {
            self.gate.drained().await;
            tokio::time::sleep(STOPPING).await;
        };
        tokio::select! {
            next = next => Ok(next),
            () = tokio::time::sleep_until(started + self.timeout + pace) => Err(Refusal::TooSlow("the body of the request")),
            () = stopping => Err(Error::Unavailable("the node is stopping").into()),
        }
    }
}
