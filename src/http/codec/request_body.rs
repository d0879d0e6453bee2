//! The body of a write. One that is too large is refused before it is read. A write gets its whole body or none.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::{FutureExt, StreamExt};
use poem::http::{HeaderMap, Version, header};
use poem::{Body, Request, RequestBody};
use poem_openapi::registry::{MetaMediaType, MetaRequest, MetaSchema, MetaSchemaRef};
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};
use tokio::time::Instant;

use super::accept::{OCTETS, TEXT};
use super::problem::Refusal;
use crate::net::Watch;
use crate::service::{Error, FREE_BYTES, FREE_STREAM_BYTES, Gate, Part, Reservation, Share};

/// Each time this many bytes of a body arrive, it gets a second more than `http.body_timeout_ms`.
const PACE_BYTES: u64 = 16 << 10;

/// Bytes of a body that must arrive before its announced length is reserved.
const UNANNOUNCED_BYTES: usize = 16 << 10;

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
    /// Whether it may wait for memory. Over HTTP/2 it would fill the window that all requests of the connection share.
    may_wait: bool,
    watch: Option<Arc<Watch>>,
}

impl Incoming {
    /// The body of `request`, unless its headers show that it is encoded or only a part.
    pub(crate) fn new(request: &Request, body: &mut RequestBody) -> Result<Incoming, Refusal> {
        let length = check(request.headers())?;
        let watch = request.extensions().get::<Arc<Watch>>().cloned();
        let body = body.take().map_err(|_| Refusal::invalid("the request body was already read"))?;
        Ok(Incoming { body, length, may_wait: request.version() != Version::HTTP_2, watch })
    }

    /// Reads the body, and reserves memory for it. Fails with `too_large` beyond `limit_bytes`.
    pub(crate) async fn read(
        mut self,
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
        let read = bodies.read(&mut self, limit_bytes, too_large).await;
        if let Some(watch) = &self.watch {
            watch.read_body(read.is_ok());
        }
        read
    }
}

/// Checks the headers of a body. Returns its length, if they announce it.
fn check(headers: &HeaderMap) -> Result<Option<u64>, Refusal> {
    if headers.get_all(header::CONTENT_ENCODING).iter().any(|coding| coding != "identity") {
        return Err(Refusal::UnsupportedMediaType("Content-Encoding is not supported"));
    }
    if headers.contains_key(header::CONTENT_RANGE) {
        return Err(Refusal::invalid("Content-Range is not supported"));
    }
    Ok(headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok()))
}

/// Bounds the time that bodies take to arrive.
pub(crate) struct Bodies {
    timeout: Duration,
    gate: Arc<Gate>,
    /// Whether the bodies count in the budget for logins, and not in the share of their request.
    are_logins: bool,
}

impl Bodies {
    /// A body must arrive within `timeout` and a second for each [`PACE_BYTES`] of it, and soon after `gate` drains.
    pub(crate) fn new(timeout: Duration, gate: Arc<Gate>) -> Bodies {
        Bodies { timeout, gate, are_logins: false }
    }

    /// The same for clients that have not logged in.
    pub(crate) fn of_logins(&self) -> Bodies {
        Bodies { timeout: self.timeout, gate: Arc::clone(&self.gate), are_logins: true }
    }

    async fn read(
        &self,
        incoming: &mut Incoming,
        limit_bytes: u64,
        too_large: Error,
    ) -> Result<(Bytes, Reservation<'_>), Refusal> {
        let mut stream = pin!(std::mem::take(&mut incoming.body).into_bytes_stream());
        let mut reservation = Reservation::default();
        let mut started = Instant::now();
        // A body of one chunk, as most are, is handed on without a copy.
        let mut first = Bytes::new();
        let mut rest = BytesMut::new();
        let mut received = 0;
        loop {
            let chunk = match stream.next().now_or_never() {
                Some(chunk) => chunk,
                None => self.wait(stream.next(), started, received as u64).await?,
            };
            let Some(chunk) = chunk else { break };
            let chunk = chunk.map_err(|_| Refusal::invalid("the request body is incomplete"))?;
            received += chunk.len();
            if received as u64 > limit_bytes {
                return Err(too_large.into());
            }
            if self.are_logins {
                self.gate.login_memory().reserve(&mut reservation, chunk.len() as u64)?;
            } else if !incoming.may_wait && received > FREE_STREAM_BYTES {
                // An HTTP/2 connection has many requests at once, so the free bytes of their shares count too.
                let uncounted = received.min(FREE_BYTES) as u64 - reservation.bytes();
                self.gate.memory().reserve(&mut reservation, uncounted)?;
            }
            let capacity = match incoming.length {
                Some(length) if received > UNANNOUNCED_BYTES => received.max(length as usize),
                _ => received.next_power_of_two(),
            };
            started += self.reserve(Part::Request, capacity, incoming.may_wait).await?;
            if received == chunk.len() {
                first = chunk;
                continue;
            }
            if let Some(share) = Share::current() {
                share.progress(chunk.len());
            }
            rest.reserve(capacity - rest.len());
            rest.extend_from_slice(&std::mem::take(&mut first));
            rest.extend_from_slice(&chunk);
        }
        Ok((if rest.is_empty() { first } else { rest.freeze() }, reservation))
    }

    /// Reserves memory in the share of the request. Returns how long it has waited.
    pub(super) async fn reserve(&self, part: Part, bytes: usize, may_wait: bool) -> Result<Duration, Error> {
        if self.are_logins || Share::try_grow(part, bytes) {
            return Ok(Duration::ZERO);
        }
        let since = Instant::now();
        Share::grow(part, bytes, if may_wait { since + self.timeout } else { since }).await?;
        Ok(since.elapsed())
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
        let timeout = tokio::time::sleep_until(started + self.timeout + pace);
        let too_slow = async {
            match Share::current() {
                Some(share) => drop(share.unless_stalled(timeout).await),
                None => timeout.await,
            }
        };
        tokio::select! {
            next = next => Ok(next),
            () = too_slow => Err(Refusal::TooSlow("the request body")),
            () = stopping => Err(Error::Unavailable("the node is stopping").into()),
        }
    }
}
