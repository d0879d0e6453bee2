//! The HTTP client: of the node for object stores, Kubernetes and receivers of telemetry, and of the command line.
//!
//! [`Pool`] connects, and returns a response whose body is a stream. [`HttpClient`] reads whole responses from a pool,
//! each with a timeout and a maximum size. No error holds a URL, which may have a token in it.

use std::io::{self, ErrorKind, IoSlice};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Collected, Limited};
use hyper::body::{Body, Incoming};
use hyper::{Request, Response, Uri};
use hyper_rustls::{ConfigBuilderExt, HttpsConnector};
use hyper_timeout::TimeoutConnector;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tower_service::Service;

use crate::platform::certificate::{Pem, client_builder, handshake_failure};
use crate::platform::disk::Disk;

/// The allocator reuses small buffers at once, and keeps large ones for a while.
const MAX_BUFFER_BYTES: usize = 32 << 10;

type BoxError = Box<dyn std::error::Error + Send + Sync>;
type RequestBody = UnsyncBoxBody<Bytes, BoxError>;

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

/// A client that reads whole responses. It keeps the certificates that it read at its creation.
#[derive(Debug)]
pub(crate) struct HttpClient {
    pool: Pool,
    timeout: Duration,
    max_response_bytes: usize,
}

impl HttpClient {
    /// Reads the certificates, which blocks. The first request connects.
    pub(crate) fn new(options: &Options<'_>) -> Result<HttpClient, String> {
        let pool = Pool::new(PoolOptions {
            tls: options.tls.as_ref().map(Tls::read).transpose()?,
            is_http2: options.is_http2,
            idle_timeout: Some(options.idle_timeout),
            ..PoolOptions::default()
        })?;
        Ok(HttpClient { pool, timeout: options.timeout, max_response_bytes: options.max_response_bytes })
    }

    /// Sends a request, and reads the whole response.
    pub(crate) async fn send<B>(&self, request: Request<B>) -> Result<Response<Collected<Bytes>>, Error>
    where
        B: Body<Data = Bytes, Error: std::error::Error + Send + Sync> + Send + 'static,
    {
        let response = tokio::time::timeout(self.timeout, self.exchange(erased(request))).await;
        response.unwrap_or(Err(Error::Timeout(self.timeout)))
    }

    async fn exchange(&self, request: Request<RequestBody>) -> Result<Response<Collected<Bytes>>, Error> {
        let response = self.pool.open(request).await.map_err(|error| Error::Request(error.to_string()))?;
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

#[derive(Default)]
pub(crate) struct PoolOptions {
    /// `None` trusts no server with TLS.
    pub(crate) tls: Option<ClientConfig>,
    /// A connection that replaces the host of the URL. It serves one request.
    pub(crate) socket: Option<UnixStream>,
    pub(crate) is_http2: bool,
    /// The limit for TCP. With the lookup of the host and the TLS handshake, it may take twice as long to connect.
    pub(crate) connect_timeout: Option<Duration>,
    /// The longest time in which no byte is sent or received.
    pub(crate) silence_timeout: Option<Duration>,
    pub(crate) idle_timeout: Option<Duration>,
}

/// The reason why the head of a response has not arrived.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoResponse {
    /// The request was not sent.
    #[error("{0}")]
    Connect(String),
    /// The request was not sent.
    #[error("{0}")]
    Handshake(String),
    /// The server may have received the request.
    #[error("{0}")]
    Exchange(String),
}

/// A pool of connections.
#[derive(Debug)]
pub(crate) struct Pool(Client<TimeoutConnector<HttpsConnector<Dialer>>, RequestBody>);

impl Pool {
    pub(crate) fn new(options: PoolOptions) -> Result<Pool, String> {
        let mut tls = match options.tls {
            Some(tls) => tls,
            None => client_builder()?.with_root_certificates(RootCertStore::empty()).with_no_client_auth(),
        };
        if options.is_http2 {
            tls.alpn_protocols = vec![b"h2".to_vec()];
        }
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(options.connect_timeout);
        let dialer = options.socket.map_or(Dialer::Tcp(tcp), |socket| Dialer::Socket(Arc::new(socket)));
        let mut connector = TimeoutConnector::new(HttpsConnector::from((dialer, tls)));
        connector.set_connect_timeout(options.connect_timeout.map(|timeout| 2 * timeout));
        connector.set_read_timeout(options.silence_timeout);
        connector.set_write_timeout(options.silence_timeout);
        connector.set_reset_reader_on_write(true);
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(options.idle_timeout)
            .http1_max_buf_size(MAX_BUFFER_BYTES)
            .http2_only(options.is_http2)
            .build(connector);
        Ok(Pool(client))
    }

    /// Sends a request, and waits for the head of the response.
    pub(crate) async fn open(&self, request: Request<RequestBody>) -> Result<Response<Incoming>, NoResponse> {
        self.0.request(request).await.map_err(|error| match error.is_connect() {
            true if handshake_failure(&error).is_some() => NoResponse::Handshake(cause(&error)),
            true => NoResponse::Connect(cause(&error)),
            false => NoResponse::Exchange(cause(&error)),
        })
    }
}

/// Opens the connections of a pool, below TLS.
#[derive(Clone)]
enum Dialer {
    Tcp(HttpConnector),
    Socket(Arc<UnixStream>),
}

impl Dialer {
    async fn dial(self, uri: Uri) -> Result<TokioIo<Stream>, BoxError> {
        Ok(TokioIo::new(Stream(match self {
            Dialer::Tcp(mut tcp) => Box::pin(tcp.call(uri).await?.into_inner()),
            Dialer::Socket(socket) => {
                socket.set_nonblocking(true)?;
                Box::pin(tokio::net::UnixStream::from_std(socket.try_clone()?)?)
            }
        })))
    }
}

impl Service<Uri> for Dialer {
    type Response = TokioIo<Stream>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<TokioIo<Stream>, BoxError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(self.clone().dial(uri))
    }
}

trait Transport: AsyncRead + AsyncWrite + Send {}

impl<T: AsyncRead + AsyncWrite + Send> Transport for T {}

/// A connection that discards writes after the server has closed it. A server rejects an oversized body without
/// reading it, and its response explains more than the failed write. Without a response, the next read fails.
struct Stream(Pin<Box<dyn Transport>>);

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.0.as_mut().poll_read(cx, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.0.as_mut().poll_write_vectored(cx, parts).map(|written| match written {
            Err(error) if matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::ConnectionReset) => {
                Ok(parts.iter().map(|part| part.len()).sum())
            }
            written => written,
        })
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.as_mut().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.as_mut().poll_shutdown(cx)
    }
}

/// Hides the type of a request's body, so that the client is compiled once.
pub(crate) fn erased<B>(request: Request<B>) -> Request<RequestBody>
where
    B: Body<Data = Bytes, Error: std::error::Error + Send + Sync> + Send + 'static,
{
    request.map(|body| body.map_err(Box::from).boxed_unsync())
}

/// The innermost error. The outer ones only name a step, or hold URLs.
pub(crate) fn cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}
