//! The body of a write. One that is too large is refused before it is read. A write gets its whole body or none.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use poem::http::{HeaderMap, Version, header};
use poem::{Body, Request, RequestBody};
use poem_openapi::registry::{MetaMediaType, MetaRequest, MetaSchema, MetaSchemaRef};
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};

use super::accept::{OCTETS, TEXT};
use super::problem::Refusal;
use crate::platform::net::Watch;
use crate::service::{Bodies, Chunk, Error, Reservation, Share, TooSlow};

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
    pub(crate) share: Option<Arc<Share>>,
}

impl Incoming {
    /// The body of `request`, unless its headers show that it is encoded or only a part.
    pub(crate) fn new(request: &Request, body: &mut RequestBody) -> Result<Incoming, Refusal> {
        let length = check(request.headers())?;
        let watch = request.extensions().get::<Arc<Watch>>().cloned();
        let body = body.take().map_err(|_| Refusal::invalid("the request body was already read"))?;
        Ok(Incoming {
            body,
            length,
            may_wait: request.version() != Version::HTTP_2,
            watch,
            share: request.extensions().get().cloned(),
        })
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
        let (announced, mut received) = (self.length.map(|length| length as usize), 0);
        let chunks = self.body.into_bytes_stream().map(|data| {
            let data = data.map_err(|_| Refusal::invalid("the request body is incomplete"))?;
            received += data.len() as u64;
            if received > limit_bytes { Err(too_large.clone().into()) } else { Ok(Chunk { data, announced }) }
        });
        let read = bodies.read(self.share.as_deref(), chunks, self.may_wait).await;
        if let Some(watch) = &self.watch {
            watch.read_body(read.is_ok());
        }
        read
    }
}

impl From<TooSlow> for Refusal {
    fn from(_: TooSlow) -> Refusal {
        Refusal::TooSlow("the request body")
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
