//! The headers with a key's version, and the tags of its representations.

use poem::http::{HeaderMap, HeaderName, HeaderValue, header};
use poem_openapi::registry::{MetaHeader, MetaSchema, MetaSchemaRef};

use crate::model::Version;

const VERSION: HeaderName = HeaderName::from_static("kvorum-version");

/// The document's description of status 304.
pub(crate) const NOT_MODIFIED: &str = "Not modified: `If-None-Match` matches the current ETag.";

/// The strong tag of a representation (RFC 9110, 8.8.3): two with the same tag are the same bytes.
///
/// ```text
/// "7"                        the value itself
/// "7-json", "7-msgpack"      the value in an envelope
/// "7-json-5000"              the same of a key that has so many milliseconds left
/// "7-ttl-json-5000"          what a key has left
/// ```
pub(crate) struct EntityTag(HeaderValue);

impl EntityTag {
    /// The tag of the value.
    pub(crate) fn of_value(version: Version) -> EntityTag {
        // Twenty digits and the quotes, without a detour over a string of its own.
        let mut quoted = [b'"'; 22];
        let mut start = quoted.len() - 1;
        let mut rest = version.0;
        loop {
            start -= 1;
            quoted[start] = b'0' + (rest % 10) as u8;
            rest /= 10;
            if rest == 0 {
                break;
            }
        }
        EntityTag(HeaderValue::from_bytes(&quoted[start - 1..]).expect("digits and quotes"))
    }

    /// The tag of a document about the key. If the key has a deadline, the tag changes with the time left.
    pub(crate) fn of_document(version: Version, form: &str, ttl_ms: Option<u64>) -> EntityTag {
        let left = ttl_ms.map(|ttl_ms| format!("-{ttl_ms}")).unwrap_or_default();
        let quoted = format!("\"{version}-{form}{left}\"");
        EntityTag(HeaderValue::try_from(quoted).expect("digits, letters, dashes and quotes"))
    }

    /// The text between the quotes.
    pub(super) fn opaque(&self) -> &[u8] {
        let quoted = self.0.as_bytes();
        quoted.get(1..quoted.len() - 1).unwrap_or_default()
    }
}

/// Sets ETag and Kvorum-Version.
pub(crate) fn tag(headers: &mut HeaderMap, version: Version, tag: EntityTag) {
    headers.insert(header::ETAG, tag.0);
    headers.insert(VERSION, HeaderValue::from(version.0));
}

pub(crate) fn version_headers() -> Vec<MetaHeader> {
    vec![
        described(
            "ETag",
            "Quoted version of the key, with a suffix for JSON and MessagePack. `If-Match` accepts the ETag of any representation.",
            true,
        ),
        described("Kvorum-Version", "Version of the key: the store revision of its last change.", true),
    ]
}

/// The document's description of a header.
pub(crate) fn described(name: &str, description: &str, required: bool) -> MetaHeader {
    let ty = if matches!(name, "ETag" | "Set-Cookie") { "string" } else { "integer" };
    MetaHeader {
        name: name.to_owned(),
        description: Some(description.to_owned()),
        required,
        deprecated: false,
        schema: MetaSchemaRef::Inline(Box::new(MetaSchema::new(ty))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_written_whole() {
        for version in [0, 7, 10, 1 << 32, u64::MAX] {
            let mut headers = HeaderMap::new();
            tag(&mut headers, Version(version), EntityTag::of_value(Version(version)));
            assert_eq!(headers[header::ETAG], format!("\"{version}\""));
            assert_eq!(headers[VERSION], version.to_string());
        }
    }

    #[test]
    fn tags_name_their_representation() {
        let tag = EntityTag::of_document(Version(7), "ttl-json", Some(5_000));
        assert_eq!(tag.opaque(), b"7-ttl-json-5000");
        assert_eq!(EntityTag::of_document(Version(7), "msgpack", None).opaque(), b"7-msgpack");
        assert_eq!(EntityTag::of_value(Version(7)).opaque(), b"7");
    }
}
