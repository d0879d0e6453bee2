//! Snapshots and backups as answers.

use futures_util::stream;
use poem::http::header::{CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_TYPE};
use poem::http::{HeaderName, HeaderValue};
use poem::{Body, IntoResponse, Response};
use poem_openapi::registry::{
    MetaHeader, MetaMediaType, MetaResponse, MetaResponses, MetaSchema, MetaSchemaRef, Registry,
};
use poem_openapi::{ApiResponse, Object};

use crate::api::http::codec::{OCTETS, described};
use crate::service::{Backup, Taken};

const INDEX: HeaderName = HeaderName::from_static("kvorum-index");
const TERM: HeaderName = HeaderName::from_static("kvorum-term");
const CLUSTER: HeaderName = HeaderName::from_static("kvorum-cluster");
const STATE_HASH: HeaderName = HeaderName::from_static("kvorum-state-hash");

/// Snapshot metadata.
#[derive(Debug, Object)]
#[oai(rename = "Snapshot")]
pub(crate) struct SnapshotBody {
    /// Index of the last log entry in the snapshot.
    index: u64,
    /// Raft term of the last entry.
    term: u64,
    /// Cluster ID in hexadecimal.
    cluster: String,
    /// Hash of the replicated state in the snapshot.
    state_hash: String,
    /// Store revision of the snapshot.
    revision: u64,
    /// Number of keys in the snapshot.
    keys: u64,
    /// Cluster time of the last entry, in Unix milliseconds.
    at: u64,
    /// File size in bytes.
    bytes: u64,
    /// Duration in milliseconds. Near 0 if nothing changed since the previous snapshot.
    duration_ms: u64,
}

impl From<Taken> for SnapshotBody {
    fn from(taken: Taken) -> SnapshotBody {
        SnapshotBody {
            index: taken.index,
            term: taken.term,
            cluster: hex(taken.cluster),
            state_hash: taken.state_hash.to_string(),
            revision: taken.revision,
            keys: taken.keys,
            at: taken.at.0,
            bytes: taken.bytes,
            duration_ms: u64::try_from(taken.duration.as_millis()).unwrap_or(u64::MAX),
        }
    }
}

/// A backup on its way to the client.
pub(crate) struct Streamed(pub(crate) Backup);

impl IntoResponse for Streamed {
    fn into_response(self) -> Response {
        let Streamed(backup) = self;
        let taken = *backup.taken();
        let pieces = stream::unfold(backup, |mut backup| async {
            let piece = backup.next().await?;
            Some((piece, backup))
        });
        let name = format!("attachment; filename=\"kvorum-{:.8}-{}.snap\"", hex(taken.cluster), taken.index);
        let text = |text: String| HeaderValue::try_from(text).expect("digits, letters and quotes");
        let mut response = Response::builder().body(Body::from_bytes_stream(pieces));
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(OCTETS));
        headers.insert(CONTENT_LENGTH, HeaderValue::from(taken.bytes));
        headers.insert(CONTENT_DISPOSITION, text(name));
        headers.insert(INDEX, HeaderValue::from(taken.index));
        headers.insert(TERM, HeaderValue::from(taken.term));
        headers.insert(CLUSTER, text(hex(taken.cluster)));
        headers.insert(STATE_HASH, text(taken.state_hash.to_string()));
        response
    }
}

impl ApiResponse for Streamed {
    fn meta() -> MetaResponses {
        let octets = MetaSchemaRef::Inline(Box::new(MetaSchema::new_with_format("string", "binary")));
        let integer = |name, description| described(name, description, true);
        let text = |name, description| MetaHeader {
            schema: MetaSchemaRef::Inline(Box::new(MetaSchema::new("string"))),
            ..described(name, description, true)
        };
        MetaResponses {
            responses: vec![MetaResponse {
                description: "The snapshot file. A body shorter than `Content-Length` is unusable.",
                status: Some(200),
                status_range: None,
                content: vec![MetaMediaType { content_type: OCTETS, schema: octets }],
                headers: vec![
                    integer("Kvorum-Index", "Index of the last log entry in the snapshot."),
                    integer("Kvorum-Term", "Raft term of the last entry."),
                    text("Kvorum-Cluster", "Cluster ID in hexadecimal."),
                    text("Kvorum-State-Hash", "Hash of the replicated state in the snapshot."),
                    text("Content-Disposition", "Suggested file name."),
                ],
            }],
        }
    }

    fn register(_registry: &mut Registry) {}
}

fn hex(id: u128) -> String {
    format!("{id:032x}")
}
