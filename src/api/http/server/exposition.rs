//! `/metrics`: the node's figures in the text format of Prometheus.

use std::sync::Arc;

use poem::http::{HeaderValue, Method, header};
use poem::{Request, Response};

use crate::api::http::codec::Refusal;
use crate::platform::boxed::spawn_blocking;
use crate::service::{Error, Gate};

/// Where the metrics are, on every listener that has them.
pub(super) const METRICS: &str = "/metrics";

/// The text format and its version.
const FORMAT: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Answers with all metrics. While the node starts, there are only those of the process.
pub(super) async fn answer(gate: &Arc<Gate>, request: &Request) -> Result<Response, Refusal> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return Err(Refusal::MethodNotAllowed { allow: "GET, HEAD".to_owned() });
    }
    let gate = Arc::clone(gate);
    // This also asks the file system, which may block.
    let text = spawn_blocking(move || gate.metrics().text()).await;
    let text = text.map_err(|_| Refusal::Service(Error::Internal))?;
    Ok(Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static(FORMAT)).body(text))
}
