//! The outermost endpoint: a short way for plain reads and writes, and one form for all errors.

use std::mem::take;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use poem::endpoint::BoxEndpoint;
use poem::error::{MethodNotAllowedError, NotFoundError};
use poem::http::uri::Scheme;
use poem::http::{HeaderValue, Method, StatusCode, Uri, header};
use poem::{Endpoint, IntoEndpoint, IntoResponse, Request, RequestBody, Response, Result};
use tokio::time::Instant;

use super::exposition::{self, METRICS};
use super::hosts::Hosts;
use super::identification::{caller, identify};
use super::origins::{Origins, expose, preflight};
use super::proxy::{Proxies, client_address, forwarded, relocate};
use super::routes::{GET, OTHER, Operation, Routes, SET, commands};
use super::site_policy::SitePolicy;
use super::span;
use super::upstash::UpstashEndpoint;
use crate::api::http::api::{self, Api, api};
use crate::api::http::codec::{
    Bodies, Coding, Form, Incoming, JSON, KEYS, Refusal, is_secure, key, set_session,
};
use crate::api::http::document;
use crate::api::http::documents::Waited;
use crate::api::http::openapi::{Page, below, service};
use crate::api::http::upstash::normalize;
use crate::model::{Expiry, Key, Principal};
use crate::platform::boxed::boxed;
use crate::service::{
    Code, Consistency, Error, Gate, Identity, Origin, Precondition, Put, Requester, SessionChange, Traffic,
};

/// The path of the OpenAPI document.
const DOCUMENT: &str = "/openapi.json";

/// The path of the page that shows it.
const PAGE: &str = "/docs";

/// The start of the paths of its scripts and styles.
const PAGE_FILES: &str = "/docs/";

/// The path that people try first.
const ROOT: &str = "/";

/// The methods of paths outside of the API.
const READS: &str = "GET, HEAD";

/// The methods of [`ROOT`], which is a page and an operation.
const ROOT_METHODS: &str = "GET, HEAD, POST";

/// Everything that one HTTP listener answers.
pub(crate) struct Router {
    gate: Arc<Gate>,
    admission: SitePolicy,
    origins: Origins,
    proxies: Proxies,
    default_consistency: Consistency,
    bodies: Bodies,
    api: BoxEndpoint<'static>,
    routes: Routes,
    traffic: Arc<Traffic>,
    document: OnceLock<Bytes>,
    page: OnceLock<Page>,
    /// Answers the paths that the API does not have.
    pages: Option<BoxEndpoint<'static>>,
    /// Whether this serves the socket in the data directory. Whoever may open that socket controls the node.
    is_socket: bool,
}

/// The operation that a request asks for.
struct Asked<'a> {
    /// Whether it needs no routing and no parameters.
    is_plain: bool,
    operation: Option<&'a Operation>,
    /// Its place among the commands.
    command: usize,
}

impl Router {
    /// The router for the service behind `gate`. Clients call the server by one of `hosts`.
    pub(crate) fn new(
        gate: Arc<Gate>,
        hosts: Hosts,
        default_consistency: Consistency,
        body_timeout: Duration,
    ) -> Router {
        let traffic = gate.count_traffic("http", &commands());
        Router::of(gate, SitePolicy::of_api(hosts), traffic, default_consistency, body_timeout)
    }

    /// The router for the administration of the node from its own machine.
    pub(super) fn of_socket(
        gate: Arc<Gate>,
        default_consistency: Consistency,
        body_timeout: Duration,
    ) -> Router {
        let policy = SitePolicy::of_socket();
        let router = Router::of(gate, policy, Traffic::unseen(), default_consistency, body_timeout);
        Router { is_socket: true, ..router }
    }

    fn of(
        gate: Arc<Gate>,
        admission: SitePolicy,
        traffic: Arc<Traffic>,
        default_consistency: Consistency,
        body_timeout: Duration,
    ) -> Router {
        let api = service(api(gate.clone(), default_consistency, body_timeout)).into_endpoint();
        Router {
            bodies: Bodies::new(body_timeout, Arc::clone(&gate)),
            gate,
            admission,
            origins: Origins::default(),
            proxies: Proxies::default(),
            default_consistency,
            api,
            routes: Routes::of::<Api>(),
            traffic,
            document: OnceLock::new(),
            page: OnceLock::new(),
            pages: None,
            is_socket: false,
        }
    }

    /// Lets `pages` answer the paths that the API does not have. Their requests carry a
    /// [`Caller`](crate::service::Caller), and a [`SessionChange`] in a response reaches the browser. A response with an
    /// [`Error`] is a page that shows it, and gets its status.
    pub(super) fn with_pages(self, pages: Option<BoxEndpoint<'static>>) -> Router {
        Router { pages, ..self }
    }

    /// Serves the pages of `origins`.
    pub(super) fn with_origins(self, origins: Origins) -> Router {
        Router { origins, ..self }
    }

    /// Serves the clients of `proxies`.
    pub(super) fn behind(self, proxies: Proxies) -> Router {
        Router { proxies, ..self }
    }

    /// The counters of requests and connections.
    pub(super) fn traffic(&self) -> Arc<Traffic> {
        Arc::clone(&self.traffic)
    }

    fn asked(&self, request: &mut Request) -> Asked<'_> {
        if is_plain(request) {
            let command = if *request.method() == Method::PUT { SET } else { GET };
            return Asked { is_plain: true, operation: None, command };
        }
        normalize(request);
        let operation = self.routes.operation(request);
        let command = operation.map_or(OTHER, |operation| operation.command);
        Asked { is_plain: false, operation, command }
    }

    /// The response, and its failure. `resolved` says whether the headers of proxies are valid.
    async fn respond(
        &self,
        asked: &Asked<'_>,
        resolved: Result<(), Refusal>,
        request: &mut Request,
        begun: Instant,
    ) -> (Response, Option<Code>) {
        if let Some(operation) = asked.operation.filter(|operation| operation.is_upstash) {
            let Router { gate, admission, origins, traffic, api, is_socket, .. } = self;
            let endpoint =
                UpstashEndpoint { operation, gate, admission, origins, traffic, api, is_socket: *is_socket };
            return boxed(endpoint.respond(resolved.map(|()| take(request)), begun)).await;
        }
        let write = !matches!(*request.method(), Method::GET | Method::HEAD | Method::OPTIONS);
        let (mut answer, change) = match resolved {
            Ok(()) => self.serve(asked, request).await,
            Err(refusal) => (Err(refusal), None),
        };
        let shown = answer.as_mut().ok().and_then(|page| page.extensions_mut().remove::<Error>());
        let shown = shown.map(Refusal::from);
        let failure = answer.as_ref().err().or(shown.as_ref()).and_then(Refusal::failure);
        let waited = answer.as_ref().ok().and_then(|response| response.extensions().get::<Waited>());
        let took = begun.elapsed().saturating_sub(waited.map_or(Duration::ZERO, |waited| waited.0));
        self.traffic.count(asked.command, failure, took);
        let mut response = answer.unwrap_or_else(|refusal| refusal.response(write));
        if let Some(shown) = shown {
            shown.mark(&mut response);
        }
        if let Some(change) = change {
            // A change by the operation itself goes first.
            response.extensions_mut().get_or_insert(change);
        }
        (response, failure)
    }

    /// The answer, and the change of the caller's session, if there is one.
    ///
    /// The request is borrowed, because each future that owns one holds two copies of it.
    async fn serve(
        &self,
        asked: &Asked<'_>,
        request: &mut Request,
    ) -> (Result<Response, Refusal>, Option<SessionChange>) {
        let is_open = self.gate.kv().map_or(true, |kv| !kv.door().must_log_in);
        match self.admission.check(request, is_open) {
            Ok(()) => {}
            Err(Refusal::ForeignSite) if self.origins.allowed(request).is_some() => {
                return (boxed(self.serve_other_origin(asked, take(request))).await, None);
            }
            Err(refusal) => return (Err(refusal), None),
        }
        if self.is_socket {
            return (self.serve_to(Principal::Node, asked, request).await, None);
        }
        if is_public(request.uri().path()) {
            return (self.routed(asked.operation, Principal::STRANGER, take(request)).await, None);
        }
        match identify(&self.gate, request).await {
            Ok(Identity { principal, change }) => (self.serve_to(principal, asked, request).await, change),
            // The pages have a message of their own for a caller who cannot be identified.
            Err(_) if !asked.is_plain && asked.operation.is_none() && self.pages.is_some() => {
                (self.serve_to(Principal::STRANGER, asked, request).await, None)
            }
            Err(error) => (Err(error.into()), None),
        }
    }

    /// Serves a page of an allowed origin. It gets the API with the rights of its token, and never the dashboard or a cookie.
    async fn serve_other_origin(&self, asked: &Asked<'_>, mut request: Request) -> Result<Response, Refusal> {
        if let Some(response) = preflight(&request) {
            return Ok(response);
        }
        request.headers_mut().remove(header::COOKIE);
        let path = request.uri().path();
        if path == DOCUMENT || asked.operation.is_some() && is_public(path) {
            return self.routed(asked.operation, Principal::STRANGER, request).await;
        }
        if !self.is_of_api(asked.operation, path) {
            return Err(no_such_path(path));
        }
        // While the node starts, a token is not known to be wrong.
        self.gate.kv()?;
        let principal @ Principal::Credential(_) = identify(&self.gate, &request).await?.principal else {
            return Err(Refusal::TokenRequired);
        };
        let mut response = self.serve_to(principal, asked, &mut request).await?;
        response.extensions_mut().remove::<SessionChange>();
        Ok(response)
    }

    /// Whether the API answers a request, and not the pages.
    fn is_of_api(&self, operation: Option<&Operation>, path: &str) -> bool {
        operation.is_some() || path != ROOT && self.routes.allow(path).is_some()
    }

    fn method_not_allowed(&self, path: &str) -> Refusal {
        let allow = if path == ROOT { Some(ROOT_METHODS.to_owned()) } else { self.routes.allow(path) };
        Refusal::MethodNotAllowed { allow: allow.unwrap_or_else(|| READS.to_owned()) }
    }

    async fn serve_to(
        &self,
        principal: Principal,
        asked: &Asked<'_>,
        request: &mut Request,
    ) -> Result<Response, Refusal> {
        let Some(segment) = request.uri().path().strip_prefix(KEYS).filter(|_| asked.is_plain) else {
            return self.routed(asked.operation, principal, take(request)).await;
        };
        let origin = Origin { address: client_address(request), ..Origin::default() };
        let caller = &Requester { origin, share: request.extensions().get().cloned(), ..principal.into() };
        if asked.command == SET {
            boxed(self.plain_write(caller, key(segment), request)).await
        } else {
            self.plain_read(caller, segment).await
        }
    }

    /// Serves a read that names only a key, without routing and parameters. Most requests are of this kind.
    async fn plain_read(&self, caller: &Requester, segment: &str) -> Result<Response, Refusal> {
        let key = key(segment)?;
        Ok(api::read(&self.gate, caller, key, self.default_consistency, Form::Raw).await?.into_response())
    }

    /// Serves a write that has only a key and a value, also without routing.
    async fn plain_write(
        &self,
        caller: &Requester,
        key: Result<Key, Refusal>,
        request: &mut Request,
    ) -> Result<Response, Refusal> {
        let mut body = RequestBody::new(request.take_body());
        let body = Incoming::new(request, &mut body)?;
        let put =
            Put { key: key?, value: Bytes::new(), expiry: Expiry::Never, condition: Precondition::NONE };
        let body = (body, &self.bodies);
        Ok(api::write(&self.gate, caller, body, put, Coding::Json).await?.into_response())
    }

    fn routed<'a>(
        &'a self,
        operation: Option<&'a Operation>,
        principal: Principal,
        mut request: Request,
    ) -> BoxFuture<'a, Result<Response, Refusal>> {
        boxed(async move {
            if operation.is_none()
                && let Some(answer) = self.documents(&request)
            {
                return answer;
            }
            if request.uri().path() == METRICS {
                self.gate.kv().map_or(Ok(()), |kv| kv.knows(&principal))?;
                return exposition::answer(&self.gate, &request).await;
            }
            operation.map_or(Ok(()), |operation| operation.check(&request))?;
            let (uri, caller) = (request.uri().clone(), caller(principal, &request));
            request.extensions_mut().insert(caller);
            let is_of_api = self.is_of_api(operation, uri.path());
            let endpoint = self.pages.as_ref().filter(|_| !is_of_api).unwrap_or(&self.api);
            endpoint.call(request).await.map_err(|error| self.refusal(error, &uri))
        })
    }

    /// The OpenAPI document and its page. Each is made when it is first requested.
    fn documents(&self, request: &Request) -> Option<Result<Response, Refusal>> {
        let path = request.uri().path();
        let file = path.strip_prefix(PAGE_FILES).and_then(|file| self.page.get_or_init(Page::new).file(file));
        if file.is_none() && ![DOCUMENT, PAGE, ROOT].contains(&path) || path == ROOT && self.pages.is_some() {
            return None;
        }
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return Some(Err(self.method_not_allowed(path)));
        }
        if request.uri().query().is_some_and(|query| !query.is_empty()) {
            return Some(Err(Refusal::invalid("unknown query parameter; allowed parameters: none")));
        }
        if let Some(file) = file {
            return Some(Ok(file));
        }
        if path == ROOT {
            let to_page = Response::builder().status(StatusCode::TEMPORARY_REDIRECT);
            return Some(Ok(to_page.header(header::LOCATION, HeaderValue::from_static(PAGE)).finish()));
        }
        if path == PAGE {
            return Some(Ok(self.page.get_or_init(Page::new).response()));
        }
        let response = Response::builder().header(header::CONTENT_TYPE, HeaderValue::from_static(JSON));
        let document = self.document.get_or_init(|| document().into());
        Some(Ok(response.body(below(document, &forwarded(request).base_path))))
    }

    /// Converts the error of an endpoint.
    fn refusal(&self, error: poem::Error, uri: &Uri) -> Refusal {
        if error.is::<NotFoundError>() {
            return no_such_path(uri.path());
        }
        if error.is::<MethodNotAllowedError>() {
            return self.method_not_allowed(uri.path());
        }
        Refusal::of_poem(error)
    }
}

impl Endpoint for Router {
    type Output = Response;

    async fn call(&self, mut request: Request) -> Result<Response> {
        let begun = Instant::now();
        let resolved = self.proxies.resolve(&mut request);
        let base_path = forwarded(&request).base_path.clone();
        let origin = self.origins.allowed(&request);
        let asked = self.asked(&mut request);
        let span = span::begin(&request, &self.routes);
        // Only a request that has a session, or may begin one, can change a cookie.
        let may_set = !asked.is_plain || request.headers().contains_key(header::COOKIE);
        let is_secure = may_set
            && (*request.scheme() == Scheme::HTTPS
                || forwarded(&request).is_https
                || is_secure(request.headers()));
        let (mut response, failure) = match &span {
            None => self.respond(&asked, resolved, &mut request, begun).await,
            Some(span) => boxed(span.cover(self.respond(&asked, resolved, &mut request, begun))).await,
        };
        if let Some(span) = span {
            span::end(span, &response, failure);
        }
        let change = response.extensions_mut().remove::<SessionChange>();
        let headers = response.headers_mut();
        relocate(headers, &base_path);
        if let Some(origin) = origin {
            expose(headers, origin);
        }
        if let Some(change) = change {
            set_session(headers, &change, is_secure, &base_path);
            // The cookie is private even if the rest of the answer is not, as with a style sheet.
            headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        }
        // Values are whatever clients stored: no browser may take one for a page or a script.
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        // A value is only for its reader, and may change at any moment. Styles and scripts set a header of their own.
        headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
        Ok(response)
    }
}

/// Whether a path has the same response for everybody, so that its callers are not identified.
fn is_public(path: &str) -> bool {
    [DOCUMENT, PAGE, "/healthz", "/readyz"].contains(&path) || path.starts_with(PAGE_FILES)
}

/// Whether this is a read or a write of a key without any options.
fn is_plain(request: &Request) -> bool {
    if !matches!(*request.method(), Method::GET | Method::PUT) || request.uri().query().is_some() {
        return false;
    }
    let headers = request.headers();
    headers.get(header::ACCEPT).is_none_or(|accept| accept == "*/*")
        && !headers.contains_key(header::IF_NONE_MATCH)
        && !headers.contains_key(header::IF_MATCH)
        && request.uri().path().strip_prefix(KEYS).is_some_and(|key| !key.is_empty() && !key.contains('/'))
}

fn no_such_path(path: &str) -> Refusal {
    match path.strip_prefix(KEYS) {
        Some("") => Refusal::invalid("the key must not be empty"),
        Some(_) => Refusal::NoSuchPath("there is no such path; encode a slash in a key as %2F"),
        None => Refusal::NoSuchPath("there is no such path; see /openapi.json for all paths"),
    }
}
