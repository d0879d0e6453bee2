//! Documents on their way in and out, in the coding that the client chose.

use std::marker::PhantomData;

use bytes::Bytes;
use poem::http::{HeaderValue, StatusCode, header};
use poem::{IntoResponse, Request, RequestBody, Response};
use poem_openapi::registry::{
    MetaMediaType, MetaRequest, MetaResponse, MetaResponses, MetaSchemaRef, Registry,
};
use poem_openapi::types::{ParseFromJSON, ToJSON, Type};
use poem_openapi::{ApiExtractor, ApiExtractorType, ApiResponse, ExtractParamOptions};
use serde_json::Value;

use super::coding::{Coding, JSON, MESSAGE_PACK};
use super::elements::parsed_bytes;
use super::etag::{EntityTag, NOT_MODIFIED, tag, version_headers};
use super::fields::{parsed, reject_null};
use super::problem::Refusal;
use super::request_body::Incoming;
use crate::model::Version;
use crate::service::{Bodies, Error, Part, Reservation};

/// Longest document about a single key, as it is sent.
pub(crate) const SMALL_BYTES: u64 = 4 << 10;

/// A document in the body of a request: of type `T`, and at most `LIMIT` bytes long as it is sent.
pub(crate) struct Document<T, const LIMIT: u64> {
    body: Incoming,
    coding: Result<Coding, Refusal>,
    of: PhantomData<T>,
}

impl<'a, T: Type, const LIMIT: u64> ApiExtractor<'a> for Document<T, LIMIT> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::RequestObject];

    type ParamType = ();
    type ParamRawType = ();

    fn register(registry: &mut Registry) {
        T::register(registry);
    }

    fn request_meta() -> Option<MetaRequest> {
        Some(MetaRequest { description: None, content: media_types(T::schema_ref()), required: true })
    }

    async fn from_request(
        request: &'a Request,
        body: &mut RequestBody,
        _options: ExtractParamOptions<()>,
    ) -> poem::Result<Document<T, LIMIT>> {
        let coding = Coding::of_body(request.headers());
        Ok(Document { body: Incoming::new(request, body)?, coding, of: PhantomData })
    }
}

/// A [`Document`] that may be missing.
pub(crate) struct OptionalDocument<T, const LIMIT: u64>(Document<T, LIMIT>);

impl<'a, T: Type, const LIMIT: u64> ApiExtractor<'a> for OptionalDocument<T, LIMIT> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::RequestObject];

    type ParamType = ();
    type ParamRawType = ();

    fn register(registry: &mut Registry) {
        T::register(registry);
    }

    fn request_meta() -> Option<MetaRequest> {
        Some(MetaRequest { required: false, ..Document::<T, LIMIT>::request_meta()? })
    }

    async fn from_request(
        request: &'a Request,
        body: &mut RequestBody,
        options: ExtractParamOptions<()>,
    ) -> poem::Result<OptionalDocument<T, LIMIT>> {
        Document::from_request(request, body, options).await.map(OptionalDocument)
    }
}

impl<T: ParseFromJSON, const LIMIT: u64> OptionalDocument<T, LIMIT> {
    /// The document, checked against its schema; `None` if the body is empty, whatever its type, or `null`, which
    /// generated clients send in place of no body.
    pub(crate) async fn read(self, bodies: &Bodies) -> Result<Option<T>, Refusal> {
        let Document { body, coding, .. } = self.0;
        let (bytes, _room) = body.read(LIMIT, Error::BodyTooLarge { limit_bytes: LIMIT }, bodies).await?;
        let document = if bytes.is_empty() { Value::Null } else { coding?.decode(&bytes)? };
        if document.is_null() {
            return Ok(None);
        }
        reject_null(&document)?;
        parsed(document).map(Some)
    }
}

impl<T: ParseFromJSON, const LIMIT: u64> Document<T, LIMIT> {
    /// The document, checked against its schema.
    pub(crate) async fn read(self, bodies: &Bodies) -> Result<T, Refusal> {
        let (document, _room) = self.value(bodies).await?;
        parsed(document)
    }
}

impl<T, const LIMIT: u64> Document<T, LIMIT> {
    /// The document as it came, and the room that it takes in `bodies`.
    pub(crate) async fn value(self, bodies: &Bodies) -> Result<(Value, Reservation<'_>), Refusal> {
        self.value_and_json(bodies).await.map(|(document, _, room)| (document, room))
    }

    /// As [`Document::value`], with the text of a JSON body. Only that has all digits of a number.
    pub(crate) async fn value_and_json(
        self,
        bodies: &Bodies,
    ) -> Result<(Value, Option<Bytes>, Reservation<'_>), Refusal> {
        let coding = self.coding?;
        let share = self.body.share.clone();
        let (bytes, room) = self.body.read(LIMIT, Error::BodyTooLarge { limit_bytes: LIMIT }, bodies).await?;
        bodies.reserve(share.as_deref(), Part::Parsed, parsed_bytes(coding, &bytes)?, true).await?;
        let document = coding.decode(&bytes)?;
        reject_null(&document)?;
        Ok((document, (coding == Coding::Json).then_some(bytes), room))
    }
}

/// A document as an answer.
pub(crate) struct Encoded<T>(pub(crate) Coding, pub(crate) T);

impl<T: ToJSON> IntoResponse for Encoded<T> {
    fn into_response(self) -> Response {
        let Encoded(coding, document) = self;
        let body = coding.body(document.to_json().unwrap_or_default());
        Response::builder()
            .header(header::CONTENT_TYPE, HeaderValue::from_static(coding.media_type()))
            .body(body)
    }
}

impl<T: ToJSON> ApiResponse for Encoded<T> {
    fn meta() -> MetaResponses {
        MetaResponses {
            responses: vec![MetaResponse {
                // The OpenAPI document puts the description of the schema here.
                description: "",
                status: Some(200),
                status_range: None,
                content: media_types(T::schema_ref()),
                headers: Vec::new(),
            }],
        }
    }

    fn register(registry: &mut Registry) {
        T::register(registry);
    }
}

/// A document about a key of this version, with its tag.
pub(crate) struct Tagged<T>(pub(crate) Version, pub(crate) EntityTag, pub(crate) Encoded<T>);

impl<T: ToJSON> IntoResponse for Tagged<T> {
    fn into_response(self) -> Response {
        let Tagged(version, name, shown) = self;
        let mut response = shown.into_response();
        tag(response.headers_mut(), version, name);
        response
    }
}

impl<T: ToJSON> ApiResponse for Tagged<T> {
    fn meta() -> MetaResponses {
        let mut meta = Encoded::<T>::meta();
        meta.responses.iter_mut().for_each(|response| response.headers = version_headers());
        meta
    }

    fn register(registry: &mut Registry) {
        T::register(registry);
    }
}

/// The answer of a conditional read of a document about a key.
pub(crate) enum Conditional<T> {
    /// The document.
    Whole(Tagged<T>),
    /// The client has this representation already.
    NotModified(Version, EntityTag),
}

impl<T: ToJSON> IntoResponse for Conditional<T> {
    fn into_response(self) -> Response {
        match self {
            Conditional::Whole(tagged) => tagged.into_response(),
            Conditional::NotModified(version, name) => {
                let mut response = StatusCode::NOT_MODIFIED.into_response();
                response.headers_mut().remove(header::CONTENT_TYPE);
                tag(response.headers_mut(), version, name);
                response
            }
        }
    }
}

impl<T: ToJSON> ApiResponse for Conditional<T> {
    fn meta() -> MetaResponses {
        let mut meta = Tagged::<T>::meta();
        meta.responses.push(MetaResponse {
            description: NOT_MODIFIED,
            status: Some(304),
            status_range: None,
            content: Vec::new(),
            headers: version_headers(),
        });
        meta
    }

    fn register(registry: &mut Registry) {
        T::register(registry);
    }
}

/// Both codings of a schema.
pub(crate) fn media_types(schema: MetaSchemaRef) -> Vec<MetaMediaType> {
    let of = |content_type| MetaMediaType { content_type, schema: schema.clone() };
    vec![of(JSON), of(MESSAGE_PACK)]
}
