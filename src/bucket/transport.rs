//! [`Transport`]: the HTTP client of `object_store`, on the TLS stack of the node.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use async_trait::async_trait;
use http_body_util::{BodyExt, Limited};
use hyper::http::response::Parts;
use hyper_rustls::{ConfigBuilderExt, HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::{Client, connect};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};
use rustls::RootCertStore;
use tokio::time::timeout;

use crate::certificate::{Pem, client_builder};
use crate::disk::Real;

/// A response is a range of a file, or a page of a listing.
const MAX_RESPONSE_BYTES: usize = 8 << 20;

/// The allocator reuses small buffers at once, and keeps large ones for a while.
const MAX_BUFFER_BYTES: usize = 32 << 10;

/// S3 closes an idle connection after about 20 s.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

type Pool = Client<HttpsConnector<connect::HttpConnector>, HttpRequestBody>;

#[derive(Clone, Debug)]
pub(super) struct Transport {
    /// The limit for a request with its whole response.
    pub(super) timeout: Duration,
    pub(super) ca_file: Option<PathBuf>,
}

impl HttpConnector for Transport {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let allows_http = options.get_config_value(&ClientConfigKey::AllowHttp).as_deref() == Some("true");
        Ok(HttpClient::new(Endpoint { transport: self.clone(), allows_http, pool: OnceLock::new() }))
    }
}

impl Transport {
    fn pool(&self, is_encrypted: bool) -> Result<Pool, String> {
        let tls = client_builder()?;
        let tls = match &self.ca_file {
            _ if !is_encrypted => tls.with_root_certificates(RootCertStore::empty()),
            Some(path) => tls.with_root_certificates(Pem::read(&Real, path)?.roots()?),
            None => tls.with_native_roots().map_err(|error| format!("{error}; set AWS_CA_BUNDLE"))?,
        };
        let connector =
            HttpsConnectorBuilder::new().with_tls_config(tls.with_no_client_auth()).https_or_http();
        let mut client = Client::builder(TokioExecutor::new());
        Ok(client
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .http1_max_buf_size(MAX_BUFFER_BYTES)
            .build(connector.enable_http1().build()))
    }
}

/// The client of one server: the object store, or the source of its credentials.
#[derive(Debug)]
struct Endpoint {
    transport: Transport,
    allows_http: bool,
    pool: OnceLock<Result<Pool, String>>,
}

#[async_trait]
impl HttpService for Endpoint {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // Errors name only the host: the URL of a login holds the token.
        let host = request.uri().host().unwrap_or_default().to_owned();
        let failed = |kind, reason: &str| HttpError::new_boxed(kind, format!("{host}: {reason}").into());
        let is_encrypted = request.uri().scheme_str() == Some("https");
        if !is_encrypted && !self.allows_http {
            return Err(failed(HttpErrorKind::InvalidRequest, "this endpoint must use HTTPS"));
        }
        let pool = self.pool.get_or_init(|| self.transport.pool(is_encrypted));
        let pool = pool.as_ref().map_err(|reason| failed(HttpErrorKind::InvalidRequest, reason))?;
        let exchange = async {
            let response = pool.request(request).await;
            let (head, body) =
                response.map_err(|error| failed(HttpErrorKind::Request, &cause(&error)))?.into_parts();
            let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await;
            let body = body.map_err(|error| failed(HttpErrorKind::Interrupted, &cause(&*error)))?;
            let body = match head.status.is_success() {
                true => HttpResponseBody::new(body.map_err(|never| match never {})),
                false => error_code(&head, &body.to_bytes()).into(),
            };
            Ok(HttpResponse::from_parts(head, body))
        };
        let limit = self.transport.timeout;
        let response = timeout(limit, exchange).await;
        response.unwrap_or_else(|_| Err(failed(HttpErrorKind::Timeout, &format!("no response in {limit:?}"))))
    }
}

/// Reduces the body of an error to its code. The rest repeats the request, with the key's id and the session token.
fn error_code(head: &Parts, body: &[u8]) -> String {
    let body = String::from_utf8_lossy(body);
    let code = body.split_once("<Code>").map_or("", |(_, rest)| rest);
    let code: String = code.chars().take_while(char::is_ascii_alphanumeric).take(64).collect();
    match head.headers.get("x-amz-bucket-region").and_then(|region| region.to_str().ok()) {
        Some(region) => format!("{code} (the region of the bucket is {region})"),
        None => code,
    }
}

/// The innermost error. The outer ones hold URLs.
pub(super) fn cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}
