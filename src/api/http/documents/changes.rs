//! A watch as one page of changes, for clients that cannot stream.

use std::time::Duration;

use poem::{IntoResponse, Request, Response};
use poem_openapi::registry::{MetaParamIn, MetaResponses, MetaSchema, Registry};
use poem_openapi::{ApiResponse, Object};

use super::events::EventBody;
use super::history::bounded;
use crate::api::http::codec::{Coding, Encoded, Parameter, Refusal};
use crate::service::Changes;

/// Below the read timeouts that HTTP clients have by default, which begin at 5 s.
const DEFAULT_WAIT_MS: u64 = 4_000;

const MAX_WAIT_MS: u64 = 300_000;

/// One page of changes.
#[derive(Debug, Object)]
#[oai(rename = "Changes")]
struct ChangesBody {
    /// Changes, oldest first. Empty if there was none until the end of the wait.
    items: Vec<EventBody>,
    /// The `after` parameter for the next page. It also advances on an empty page.
    position: String,
}

/// A page on its way to the client.
pub(crate) struct ChangesPage(pub(crate) Coding, pub(crate) Changes);

/// An extension of a response: the time that its request has waited at the client's wish. It is no latency.
#[derive(Clone, Copy)]
pub(crate) struct Waited(pub(crate) Duration);

impl IntoResponse for ChangesPage {
    fn into_response(self) -> Response {
        let ChangesPage(coding, Changes { events, position, waited }) = self;
        let items = events.into_iter().map(EventBody::from).collect();
        let mut response =
            Encoded(coding, ChangesBody { items, position: position.to_string() }).into_response();
        response.extensions_mut().insert(Waited(waited));
        response
    }
}

impl ApiResponse for ChangesPage {
    fn meta() -> MetaResponses {
        Encoded::<ChangesBody>::meta()
    }

    fn register(registry: &mut Registry) {
        Encoded::<ChangesBody>::register(registry);
    }
}

/// `wait_ms` of a page.
pub(crate) struct Wait(pub(crate) Duration);

impl Parameter for Wait {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(0.0),
            maximum: Some(MAX_WAIT_MS as f64),
            default: Some(DEFAULT_WAIT_MS.into()),
            ..MetaSchema::new_with_format("integer", "int32")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Wait, Refusal> {
        Ok(Wait(Duration::from_millis(bounded(request, name, 0..=MAX_WAIT_MS)?.unwrap_or(DEFAULT_WAIT_MS))))
    }
}
