//! [`Transport`]: the HTTP client of `object_store`, on the TLS stack of the node.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use async_trait::async_trait;
use http_body_util::BodyExt;
use hyper::Method;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpResponseBody,
    HttpService,
};
use object_store::{ClientConfigKey, ClientOptions};

use super::reason::Secrets;
use crate::platform::disk::Real;
use crate::platform::http_client::{self, Options, Tls};

/// A response is a range of a file, or a page of a listing.
const MAX_RESPONSE_BYTES: usize = 8 << 20;

/// S3 closes an idle connection after about 20 s.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(super) struct Transport {
    /// The limit for a request with its whole response.
    pub(super) timeout: Duration,
    pub(super) ca_file: Option<PathBuf>,
}

impl HttpConnector for Transport {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let allows_http = options.get_config_value(&ClientConfigKey::AllowHttp).as_deref() == Some("true");
        Ok(HttpClient::new(Endpoint { transport: self.clone(), allows_http, client: OnceLock::new() }))
    }
}

impl Transport {
    fn client(&self, is_encrypted: bool) -> Result<http_client::HttpClient, String> {
        let client = http_client::HttpClient::new(&Options {
            tls: is_encrypted.then_some(Tls {
                disk: &Real,
                ca_file: self.ca_file.as_deref(),
                identity: None,
            }),
            is_http2: false,
            timeout: self.timeout,
            idle_timeout: IDLE_TIMEOUT,
            max_response_bytes: MAX_RESPONSE_BYTES,
        });
        client.map_err(
            |error| if self.ca_file.is_some() { error } else { format!("{error}; set AWS_CA_BUNDLE") },
        )
    }
}

/// The client of one server: the object store, or the source of its credentials.
#[derive(Debug)]
struct Endpoint {
    transport: Transport,
    allows_http: bool,
    client: OnceLock<Result<http_client::HttpClient, String>>,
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
        let client = self.client.get_or_init(|| self.transport.client(is_encrypted));
        let client = client.as_ref().map_err(|reason| failed(HttpErrorKind::InvalidRequest, reason))?;
        let secrets = Secrets::of(&request);
        let is_post = request.method() == Method::POST;
        let response = client.send(request).await.map_err(|error| {
            let kind = match error {
                http_client::Error::Request(_) => HttpErrorKind::Request,
                http_client::Error::Body(_) => HttpErrorKind::Interrupted,
                http_client::Error::Timeout(_) => HttpErrorKind::Timeout,
            };
            failed(kind, &error.to_string())
        })?;
        let (head, body) = response.into_parts();
        let body = if !head.status.is_success() {
            let reason = secrets.reason(&head, &body.to_bytes());
            // The library would discard the body of a redirect.
            if head.status.is_redirection() {
                let reason = format!("the server responded with {}: {}", head.status, reason.trim());
                return Err(failed(HttpErrorKind::InvalidRequest, &reason));
            }
            reason.into()
        } else if is_post {
            // The end of an upload and a deletion may report an error with status 200.
            let text = String::from_utf8_lossy(&body.to_bytes()).into_owned();
            if text.contains("</Error>") { secrets.hide(&text).into() } else { text.into() }
        } else {
            HttpResponseBody::new(body.map_err(|never| match never {}))
        };
        Ok(HttpResponse::from_parts(head, body))
    }
}
