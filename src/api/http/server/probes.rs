//! The listener for operators: liveness, readiness and metrics, and nothing else, whatever the API's listener is busy with.

use std::sync::Arc;

use poem::http::{HeaderValue, Method, header};
use poem::{Endpoint, Request, Response, Result};
use serde_json::{Value, json};

use super::exposition::{self, METRICS};
use super::site_policy::SitePolicy;
use crate::api::http::codec::{JSON, Refusal};
use crate::service::Gate;

/// The path of the liveness probe.
const HEALTH: &str = "/healthz";

/// The path of the readiness probe.
const READINESS: &str = "/readyz";

/// Answers probes.
pub(super) struct Ops {
    gate: Arc<Gate>,
    admission: SitePolicy,
}

impl Ops {
    pub(super) fn new(gate: Arc<Gate>) -> Ops {
        Ops { gate, admission: SitePolicy::of_probes() }
    }

    async fn answer(&self, request: &Request) -> Result<Response, Refusal> {
        self.admission.check(request, true)?;
        let path = request.uri().path();
        if ![HEALTH, READINESS, METRICS].contains(&path) {
            return Err(Refusal::NoSuchPath("this listener knows only /healthz, /readyz and /metrics"));
        }
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return Err(Refusal::MethodNotAllowed { allow: "GET, HEAD".to_owned() });
        }
        match path {
            METRICS => exposition::answer(&self.gate, request).await,
            READINESS => match self.gate.unready() {
                None => Ok(status(&json!({ "status": "ready", "disk": self.gate.disk() }))),
                Some(reason) => Err(reason.into()),
            },
            _ => Ok(status(&json!({ "status": "ok" }))),
        }
    }
}

fn status(status: &Value) -> Response {
    let response = Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static(JSON));
    response.body(status.to_string())
}

impl Endpoint for Ops {
    type Output = Response;

    async fn call(&self, request: Request) -> Result<Response> {
        Ok(self.answer(&request).await.unwrap_or_else(|refusal| refusal.response(false)))
    }
}
