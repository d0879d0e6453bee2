//! The answer to a batch. The values in it may be far longer than the request.

use std::iter;

use poem::http::{HeaderValue, header};
use poem::{IntoResponse, Response};
use poem_openapi::ApiResponse;
use poem_openapi::registry::{MetaResponse, MetaResponses, Registry};
use poem_openapi::types::Type;

use super::batch::{BatchDone, StepResult};
use crate::api::http::codec::{Coding, Pieces, media_types, streamed};
use crate::service::StepDone;

/// Results with up to this many bytes of values are sent as a whole, longer ones piece by piece as the client reads.
const WHOLE_BYTES: usize = 1 << 20;

/// The results of a batch.
pub(crate) struct Results {
    pub(crate) coding: Coding,
    pub(crate) done: Vec<StepDone>,
}

impl IntoResponse for Results {
    fn into_response(self) -> Response {
        let Results { coding, done } = self;
        let values = done.iter().map(|done| match done {
            StepDone::Get(Some(entry)) => entry.value.len(),
            _ => 0,
        });
        let bytes: usize = values.sum();
        let (head, between, end) = coding.list("results", done.len());
        let results = done.into_iter().enumerate().map(move |(n, done)| {
            let mut piece = if n == 0 { Vec::new() } else { between.as_bytes().to_vec() };
            coding.append(&mut piece, StepResult::from(done).document());
            piece
        });
        let pieces = iter::once(head).chain(results).chain(iter::once(end.as_bytes().to_vec()));
        let body = if bytes <= WHOLE_BYTES {
            Pieces::new(coding, pieces.flatten().collect()).into_body()
        } else {
            streamed(pieces.flat_map(move |piece| Pieces::new(coding, piece)))
        };
        let content_type = HeaderValue::from_static(coding.media_type());
        Response::builder().header(header::CONTENT_TYPE, content_type).body(body)
    }
}

impl ApiResponse for Results {
    fn meta() -> MetaResponses {
        MetaResponses {
            responses: vec![MetaResponse {
                description: "All steps were applied.",
                status: Some(200),
                status_range: None,
                content: media_types(BatchDone::schema_ref()),
                headers: Vec::new(),
            }],
        }
    }

    fn register(registry: &mut Registry) {
        BatchDone::register(registry);
    }
}
