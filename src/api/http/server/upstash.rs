//! The endpoint of Upstash's protocol, which has its own logins, errors and counts.

use poem::endpoint::BoxEndpoint;
use poem::http::{HeaderMap, header};
use poem::{Endpoint, Request, Response};
use tokio::time::Instant;

use super::identification::{bearer, caller, identify_bearer};
use super::origins::Origins;
use super::routes::Operation;
use super::site_policy::SitePolicy;
use crate::api::http::codec::{Coding, Refusal};
use crate::api::http::upstash::{PathCommand, error_response};
use crate::model::Principal;
use crate::service::{Code, Error, Gate, Traffic};

/// The parts of a listener that serve one of the protocol's operations.
pub(super) struct UpstashEndpoint<'a> {
    pub(super) operation: &'a Operation,
    pub(super) gate: &'a Gate,
    pub(super) admission: &'a SitePolicy,
    pub(super) origins: &'a Origins,
    pub(super) traffic: &'a Traffic,
    pub(super) api: &'a BoxEndpoint<'static>,
    /// Whether the listener is the socket in the data directory, which needs no login.
    pub(super) is_socket: bool,
}

impl UpstashEndpoint<'_> {
    /// The response, and its failure for the span. It counts only a rejected request: a session counts its commands itself.
    pub(super) async fn respond(
        self,
        request: Result<Request, Refusal>,
        begun: Instant,
    ) -> (Response, Option<Code>) {
        match self.serve(request).await {
            Ok(response) => (response, None),
            Err(refusal) => {
                self.traffic.count(self.operation.command, refusal.failure(), begun.elapsed());
                (error_response(&refusal), refusal.failure())
            }
        }
    }

    async fn serve(&self, request: Result<Request, Refusal>) -> Result<Response, Refusal> {
        let mut request = request?;
        // A link or an image is enough to send such a request, even to a store without users.
        if request.extensions().get::<PathCommand>().is_some() && bearer(request.headers(), false).is_none() {
            return Err(Error::Unauthenticated.into());
        }
        let principal = self.identify(&request).await?;
        self.operation.check_parameters(&request)?;
        check_media_type(request.headers())?;
        let caller = caller(principal, &request);
        request.extensions_mut().insert(caller);
        self.api.call(request).await.map_err(Refusal::of_poem)
    }

    /// Like a Redis login, a request waits for a node that starts.
    async fn identify(&self, request: &Request) -> Result<Principal, Refusal> {
        if self.is_socket {
            self.admission.check(request, self.gate.kv().map_or(true, |kv| !kv.door().must_log_in))?;
            return Ok(Principal::Node);
        }
        let kv = self.gate.wait_for_start().await?;
        let is_foreign = match self.admission.check(request, !kv.door().must_log_in) {
            Err(Refusal::ForeignSite) if self.origins.allowed(request).is_some() => true,
            checked => checked.map(|()| false)?,
        };
        let principal = match identify_bearer(kv, request).await? {
            Some(principal) => principal,
            None if is_foreign => return Err(Refusal::TokenRequired),
            None => kv.access.nobody(),
        };
        kv.admits(&principal)?;
        Ok(principal)
    }
}

/// Rejects the forms of web pages. Clients often send JSON with the default type of curl or fetch, but no form can send
/// a token.
fn check_media_type(headers: &HeaderMap) -> Result<(), Refusal> {
    let is_json = Coding::of_body(headers).is_ok_and(|coding| coding == Coding::Json);
    if !is_json && headers.contains_key(header::CONTENT_TYPE) && !headers.contains_key(header::AUTHORIZATION)
    {
        return Err(Refusal::UnsupportedMediaType("without a token, Content-Type must be application/json"));
    }
    Ok(())
}
