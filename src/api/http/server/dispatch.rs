//! Hands gRPC calls to their own endpoint, after the checks that every request passes.

use std::convert::identity;
use std::sync::Arc;

use http_body_util::BodyExt;
use poem::endpoint::BoxEndpoint;
use poem::http::{Method, header};
use poem::{Endpoint, Request, Response};

use super::budget::Budgeted;
use super::proxy::Proxies;
use super::response_body::Content;
use super::router::Router;
use super::site_policy::SitePolicy;
use crate::service::{Gate, Rejection};

/// Everything that the listener of the API answers.
pub(super) struct Dispatch {
    pub(super) router: Budgeted<Router>,
    pub(super) grpc: Option<Budgeted<BoxEndpoint<'static>>>,
    pub(super) gate: Arc<Gate>,
    pub(super) policy: SitePolicy,
    pub(super) proxies: Proxies,
}

impl Endpoint for Dispatch {
    type Output = Response;

    async fn call(&self, mut request: Request) -> poem::Result<Response> {
        let Some(grpc) = self.grpc.as_ref().filter(|_| is_grpc(&request)) else {
            return self.router.call(request).await;
        };
        let is_open = self.gate.kv().map_or(true, |kv| !kv.door().must_log_in);
        let admitted = self.proxies.resolve(&mut request).and_then(|()| self.policy.check(&request, is_open));
        if let Err(refusal) = admitted {
            request.extensions_mut().insert(Rejection { code: refusal.code(), message: refusal.to_string() });
        }
        let mut response = grpc.call(request).await?;
        // Hides the size from hyper. After a Content-Length, a proxy may end the response before its trailers.
        let content = Content::from(response.take_body()).map_frame(identity);
        response.set_body(content.boxed());
        Ok(response)
    }
}

/// gRPC-Web, with the type `application/grpc-web`, is another protocol.
fn is_grpc(request: &Request) -> bool {
    let subtype =
        || request.headers().get(header::CONTENT_TYPE)?.as_bytes().strip_prefix(b"application/grpc");
    *request.method() == Method::POST && matches!(subtype(), Some([] | [b'+' | b';', ..]))
}
