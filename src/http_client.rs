//! [`HttpClient`]: the node's client for object stores, Kubernetes and receivers of telemetry.
//!
//! Every request has a timeout, and every response a maximum size. No error holds a URL, which may have a token in it.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Collected, Limited};
use hyper::body::Body;
use hyper::{Request, Response};
use hyper_rustls::{ConfigBuilderExt, HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::{ClientConfig, RootCertStore};

use crate::certificate::{Pem, client_builder};
use crate::disk::Disk;

/// The allocator reuses small buffers at once, and keeps large ones for a while.
const MAX_BUFFER_BYTES: usize = 32 << 10;

type RequestBody = UnsyncBoxBody<Bytes, Box<dyn std::error::Error + Send + Sync>>;

pub(crate) struct Options<'a> {
    /// `None` for a server without TLS, which needs no CA on this machine.
    pub(crate) tls: Option<Tls<'a>>,
    pub(crate) is_http2: bool,
    /// The limit for a request with its whole response.
    pub(crate) timeout: Duration,
    /// How long an unused connection stays open.
    pub(crate) idle_timeout: Duration,
    pub(crate) max_response_bytes: usize,
}

/// The PEM files of a client.
pub(crate) struct Tls<'a> {
    pub(crate) disk: &'a dyn Disk,
    /// `None` trusts the CAs of the system.
    pub(crate) ca_file: Option<&'a Path>,
    /// The client's certificate and its key.
    pub(crate) identity: Option<(&'a Path, &'a Path)>,
}

/// The reason why a request has no response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("{0}")]
    Request(String),
    #[error("the response cannot be read: {0}")]
    Body(String),
    #[error("no response in {0:?}")]
    Timeout(Duration),
}

/// A pool of connections. It keeps the certificates that it read at its creation.
#[derive(Debug)]
pub(crate) struct HttpClient {
    pool: Client<HttpsConnector<HttpConnector>, RequestBody>,
    timeout: Duration,
    max_response_bytes: usize,
}

impl HttpClient {
    /// Reads the certificates, which blocks. The first request connects.
    pub(crate) fn new(options: &Options<'_>) -> Result<HttpClient, String> {
        let tls = match &options.tls {
            Some(tls) => tls.read()?,
            None => client_builder()?.with_root_certificates(RootCertStore::empty()).with_no_client_auth(),
        };
        let connector = HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http();
        let connector = match options.is_http2 {
            true => connector.enable_http2().build(),
            false => connector.enable_http1().build(),
        };
        let pool = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(options.idle_timeout)
            .http1_max_buf_size(MAX_BUFFER_BYTES)
            .http2_only(options.is_http2)
            .build(connector);
        Ok(HttpClient { pool, timeout: options.timeout, max_response_bytes: options.max_response_bytes })
    }

    /// Sends a request, and reads the whole response.
    pub(crate) async fn send<B>(&self, request: Request<B>) -> Result<Response<Collected<Bytes>>, Error>
    where
        B: Body<Data = Bytes, Error: std::error::Error + Send + Sync> + Send + 'static,
    {
        let request = request.map(|body| body.map_err(Box::from).boxed_unsync());
        let response = tokio::time::timeout(self.timeout, self.exchange(request)).await;
        response.unwrap_or(Err(Error::Timeout(self.timeout)))
    }

    async fn exchange(&self, request: Request<RequestBody>) -> Result<Response<Collected<Bytes>>, Error> {
        let response = self.pool.request(request).await.map_err(|error| Error::Request(cause(&error)))?;
        let (head, body) = response.into_parts();
        let body = match Limited::new(body, self.max_response_bytes).collect().await {
            Ok(body) => body,
            Err(error) if head.status.is_success() => return Err(Error::Body(cause(&*error))),
            // The status decides about a retry, however long the error page of a proxy is.
            Err(_) => Collected::default(),
        };
        Ok(Response::from_parts(head, body))
    }
}

impl Tls<'_> {
    fn read(&self) -> Result<ClientConfig, String> {
        let builder = match self.ca_file {
            Some(path) => client_builder()?.with_root_certificates(Pem::read(self.disk, path)?.roots()?),
            None => client_builder()?.with_native_roots().map_err(|error| error.to_string())?,
        };
        let Some((certificate, key)) = self.identity else { return Ok(builder.with_no_client_auth()) };
        let chain = Pem::read(self.disk, certificate)?.certificates()?;
        let key = Pem::read(self.disk, key)?;
        builder.with_client_auth_cert(chain, key.key()?).map_err(|error| key.error(error))
    }
}

/// The innermost error. The outer ones only name a step, or hold URLs.
pub(crate) fn cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}
