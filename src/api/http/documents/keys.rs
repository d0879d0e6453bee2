//! Answers of operations on keys, each beside its description for the OpenAPI document.

use std::io::Write;

use poem::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use poem::{IntoResponse, Response};
use poem_openapi::registry::{
    MetaHeader, MetaMediaType, MetaResponse, MetaResponses, MetaSchema, MetaSchemaRef, Registry,
};
use poem_openapi::types::{Base64, ToJSON, Type};
use poem_openapi::{ApiResponse, Object};

use crate::api::http::codec::{
    Coding, Encoded, EntityTag, JSON, NOT_MODIFIED, OCTETS, described, media_types, tag, version_headers,
};
use crate::model::Key;
use crate::service::{Countdown, Entry, Sum, Written};

const TTL_MS: HeaderName = HeaderName::from_static("kvorum-ttl-ms");

/// A value that was found, in the form that the client wants.
pub(crate) struct Found {
    /// The entry of the key.
    pub(crate) entry: Entry,
    /// The key and the coding of the envelope; `None` if the value is sent bare.
    pub(crate) envelope: Option<(Key, Coding)>,
}

/// Key and value. Bytes that are not valid UTF-8 are base64-encoded.
#[derive(Debug, Object)]
#[oai(rename = "Entry")]
struct Envelope {
    /// Key, if it is valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key: Option<String>,
    /// Base64-encoded key, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key_base64: Option<Base64<Vec<u8>>>,
    /// Value, if it is valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    value: Option<String>,
    /// Base64-encoded value, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    value_base64: Option<Base64<Vec<u8>>>,
    /// Version of the key. The ETag starts with it.
    version: u64,
    /// Remaining TTL in milliseconds. Omitted if the key has no TTL.
    #[oai(skip_serializing_if_is_none)]
    ttl_ms: Option<u64>,
}

impl Found {
    /// The tag of this representation.
    pub(crate) fn tag(&self) -> EntityTag {
        let Entry { version, ttl_ms, .. } = self.entry;
        match &self.envelope {
            None => EntityTag::of_value(version),
            Some((_, coding)) => EntityTag::of_document(version, coding.name(), ttl_ms),
        }
    }
}

impl IntoResponse for Found {
    fn into_response(self) -> Response {
        let mut response = Response::default();
        let mut headers = HeaderMap::with_capacity(4);
        let content_type = self.envelope.as_ref().map_or(OCTETS, |(_, coding)| coding.media_type());
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(content_type));
        let tag = self.tag();
        stamp(&mut headers, &self.entry, tag);
        *response.headers_mut() = headers;
        match self.envelope {
            None => response.set_body(self.entry.value),
            Some((key, coding)) => {
                let document = envelope(&key, &self.entry).to_json().unwrap_or_default();
                response.set_body(coding.body(document));
            }
        }
        response
    }
}

/// The answer of a conditional read.
pub(crate) enum GetResult {
    /// The value.
    Found(Found),
    /// The client has this representation already.
    NotModified(Found),
}

impl IntoResponse for GetResult {
    fn into_response(self) -> Response {
        match self {
            GetResult::Found(found) => found.into_response(),
            GetResult::NotModified(found) => {
                let mut response = StatusCode::NOT_MODIFIED.into_response();
                response.headers_mut().remove(header::CONTENT_TYPE);
                let tag = found.tag();
                stamp(response.headers_mut(), &found.entry, tag);
                response
            }
        }
    }
}

impl ApiResponse for GetResult {
    fn meta() -> MetaResponses {
        let octets = MetaSchemaRef::Inline(Box::new(MetaSchema::new_with_format("string", "binary")));
        let mut content = vec![MetaMediaType { content_type: OCTETS, schema: octets }];
        content.extend(media_types(Envelope::schema_ref()));
        let response = |status, description, content| MetaResponse {
            description,
            status: Some(status),
            status_range: None,
            content,
            headers: entry_headers(),
        };
        MetaResponses {
            responses: vec![
                response(
                    200,
                    "The raw value, or an `Entry` if `Accept` requests JSON or MessagePack.",
                    content,
                ),
                response(304, NOT_MODIFIED, Vec::new()),
            ],
        }
    }

    fn register(registry: &mut Registry) {
        Envelope::register(registry);
    }
}

/// Result of a write.
#[derive(Debug, Object)]
#[oai(rename = "Written")]
struct WrittenBody {
    /// Key, if it is valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key: Option<String>,
    /// Base64-encoded key, if it is not valid UTF-8.
    #[oai(skip_serializing_if_is_none)]
    key_base64: Option<Base64<Vec<u8>>>,
    /// New version of the key. The ETag starts with it.
    version: u64,
    /// True if the write created the key.
    created: bool,
}

/// A [`WrittenBody`] in JSON, written straight into one buffer. Most writes get this answer.
fn written_json(key: &str, Written { version, created }: Written) -> Vec<u8> {
    let mut body = Vec::with_capacity(key.len() + 64);
    let version = version.0;
    // Writing into memory does not fail.
    let _ = write!(body, "{{\"created\":{created},\"key\":");
    let _ = serde_json::to_writer(&mut body, key);
    let _ = write!(body, ",\"version\":{version}}}");
    body
}

/// A value was written.
pub(crate) struct Stored {
    /// The key.
    pub(crate) key: Key,
    /// The new version, and whether the key was absent before.
    pub(crate) written: Written,
    /// The coding of the answer.
    pub(crate) coding: Coding,
}

impl IntoResponse for Stored {
    fn into_response(self) -> Response {
        let Written { version, created } = self.written;
        let mut response = match (self.coding, std::str::from_utf8(self.key.as_bytes())) {
            (Coding::Json, Ok(key)) => {
                let body = written_json(key, self.written);
                Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static(JSON)).body(body)
            }
            _ => {
                let (key, key_base64) = text_or_base64(self.key.as_bytes());
                let body = WrittenBody { key, key_base64, version: version.0, created };
                Encoded(self.coding, body).into_response()
            }
        };
        response.set_status(if created { StatusCode::CREATED } else { StatusCode::OK });
        tag(response.headers_mut(), version, EntityTag::of_value(version));
        response
    }
}

impl ApiResponse for Stored {
    fn meta() -> MetaResponses {
        let response = |status, description| MetaResponse {
            description,
            status: Some(status),
            status_range: None,
            content: media_types(WrittenBody::schema_ref()),
            headers: version_headers(),
        };
        MetaResponses {
            responses: vec![
                response(200, "The existing key was updated."),
                response(201, "The key was created."),
            ],
        }
    }

    fn register(registry: &mut Registry) {
        WrittenBody::register(registry);
    }
}

/// A key was removed.
pub(crate) struct Removed;

impl IntoResponse for Removed {
    fn into_response(self) -> Response {
        StatusCode::NO_CONTENT.into_response()
    }
}

impl ApiResponse for Removed {
    fn meta() -> MetaResponses {
        MetaResponses {
            responses: vec![MetaResponse {
                description: "The key was deleted.",
                status: Some(204),
                status_range: None,
                content: Vec::new(),
                headers: Vec::new(),
            }],
        }
    }

    fn register(_registry: &mut Registry) {}
}

/// TTL of a key.
#[derive(Debug, Object)]
#[oai(rename = "Countdown")]
pub(crate) struct CountdownBody {
    /// Remaining TTL in milliseconds, or null if the key has no TTL.
    #[oai(nullable)]
    ttl_ms: Option<u64>,
    /// Expiration time in Unix milliseconds, or null if the key has no TTL.
    #[oai(nullable)]
    expires_at: Option<u64>,
    /// Current version of the key. The ETag starts with it. Changing the TTL assigns a new version.
    version: u64,
}

impl From<Countdown> for CountdownBody {
    fn from(countdown: Countdown) -> CountdownBody {
        CountdownBody {
            ttl_ms: countdown.ttl_ms,
            expires_at: countdown.expires_at.map(|deadline| deadline.0),
            version: countdown.version.0,
        }
    }
}

/// Result of an increment.
#[derive(Debug, Object)]
#[oai(rename = "Sum")]
pub(crate) struct SumBody {
    /// Value after the increment.
    value: i64,
    /// New version of the key. The ETag starts with it.
    version: u64,
}

impl From<Sum> for SumBody {
    fn from(sum: Sum) -> SumBody {
        SumBody { value: sum.value, version: sum.version.0 }
    }
}

/// Result of deleting all keys.
#[derive(Debug, Object)]
pub(crate) struct Cleared {
    /// Number of keys deleted, including expired keys that were not yet reclaimed.
    pub(crate) keys: u64,
}

/// Sets all headers of an entry.
fn stamp(headers: &mut HeaderMap, entry: &Entry, name: EntityTag) {
    tag(headers, entry.version, name);
    if let Some(ttl_ms) = entry.ttl_ms {
        headers.insert(TTL_MS, HeaderValue::from(ttl_ms));
    }
}

fn envelope(key: &Key, entry: &Entry) -> Envelope {
    let (key, key_base64) = text_or_base64(key.as_bytes());
    let (value, value_base64) = text_or_base64(&entry.value);
    Envelope { key, key_base64, value, value_base64, version: entry.version.0, ttl_ms: entry.ttl_ms }
}

pub(super) fn text_or_base64(bytes: &[u8]) -> (Option<String>, Option<Base64<Vec<u8>>>) {
    match str::from_utf8(bytes) {
        Ok(text) => (Some(text.to_owned()), None),
        Err(_) => (None, Some(Base64(bytes.to_vec()))),
    }
}

fn entry_headers() -> Vec<MetaHeader> {
    let mut headers = version_headers();
    headers.push(described("Kvorum-Ttl-Ms", "Remaining TTL in milliseconds, if the key has one.", false));
    headers
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Version;

    #[test]
    fn both_ways_of_writing_a_document_are_the_same() {
        let written = Written { version: Version(7), created: true };
        let key = "a \"quoted\" key\n\u{1f511}";
        let (version, created) = (written.version.0, written.created);
        let body = WrittenBody { key: Some(key.to_owned()), key_base64: None, version, created };
        let document = body.to_json().expect("a document");
        assert_eq!(written_json(key, written), Coding::Json.encode(document));
    }
}
