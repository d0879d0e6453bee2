//! HTTP on a listener. It is bound before the node opens, and serves until it has to stop.
//!
//! poem's own server knows no limits on connections, heads and idle clients, and does not set TCP_NODELAY; so hyper is
//! driven here, with poem's endpoints behind it.
//!
//! A stop waits for running requests, but not for a client that reads nothing of its answer for a second.

use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hyper::body::{Body, Incoming};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use poem::endpoint::BoxEndpoint;
use poem::http::uri::Scheme;
use poem::http::{HeaderValue, Version, header};
use poem::web::{LocalAddr, RemoteAddr};
use poem::{Addr, Endpoint, Response};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use super::budget::{Budgeted, keep_counted};
use super::connection::Connection;
use super::dispatch::Dispatch;
use super::hosts::Hosts;
use super::http2_body::Intake;
use super::origins::Origins;
use super::probes::Ops;
use super::proxy::Proxies;
use super::response_body::{Content, Outgoing};
use super::router::Router;
use super::site_policy::SitePolicy;
use crate::api::http::codec::Refusal;
use crate::platform::clock::{Clock, SystemClock};
use crate::platform::net::{
    self, Busy, Limits, Port, Protocol, ServerTls, Stopping, Stream, Timeouts, TlsFiles, Watch,
};
use crate::service::{Consistency, Error, Gate, Traffic};

/// Longest head of a request, and the buffer that a connection reads into. A key of 4,096 bytes takes three times that in a
/// path.
const MAX_HEAD_BYTES: usize = 64 << 10;

/// Most requests at a time on one HTTP/2 connection. Each watch takes one, and clients queue further calls silently.
const MAX_STREAMS: u32 = 1_024;

/// Times that hyper can write into a header `Date`, in milliseconds since the Unix epoch. At any other time it panics,
/// with that header or without.
const DATES_MS: RangeInclusive<u64> = 1..=253_402_300_799_999;

/// After a stall, an HTTP/2 request waits this long. Meanwhile hyper drops it if its client has reset the stream.
const RESET_DELAY: Duration = Duration::from_millis(10);

/// Connections of the listener for probes.
const PROBE_CONNECTIONS: usize = 64;

/// How the listener serves.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// Where to listen.
    pub listen: SocketAddr,
    /// The names that clients may call the API by, beside IP addresses and `localhost`.
    pub hosts: Hosts,
    /// The reverse proxies in front of the API.
    pub proxies: Proxies,
    /// The address of a second listener for probes, if there is one.
    pub ops_listen: Option<SocketAddr>,
    /// The consistency of reads that do not name one.
    pub default_consistency: Consistency,
    /// Most connections at a time.
    pub max_connections: usize,
    /// From the opening of a connection, or the first byte of a later request, until the head is complete.
    pub header_timeout: Duration,
    /// Time in which a body must arrive. Each 16 KiB that arrive add a second.
    pub body_timeout: Duration,
    /// Longest time between two requests, and for a client to read some of an answer.
    pub idle_timeout: Duration,
    /// The certificate, if the API uses HTTPS.
    pub tls: Option<TlsFiles>,
}

impl Config {
    /// The limits of connections.
    pub(super) fn limits(&self) -> Limits {
        let (head, idle) = (self.header_timeout, self.idle_timeout);
        let timeouts = Timeouts { head, idle, send: idle };
        Limits { connections: self.max_connections, timeouts, farewell: None }
    }
}

/// The versions of HTTP that a client may choose from under TLS, by their names in ALPN.
pub(crate) const TLS_PROTOCOLS: &[&str] = &["h2", "http/1.1"];

/// A bound listener.
pub(crate) struct Server {
    port: Port,
    config: Config,
    pages: Option<BoxEndpoint<'static>>,
    grpc: Option<BoxEndpoint<'static>>,
    origins: Origins,
}

impl Server {
    /// Binds the listener of the API; with `tls`, it speaks HTTPS only. Fails if the address is in use or not this machine's.
    pub(crate) async fn bind(config: Config, tls: Option<Arc<ServerTls>>) -> io::Result<Server> {
        Ok(Server {
            port: Port::bind(config.listen, tls)?,
            config,
            pages: None,
            grpc: None,
            origins: Origins::default(),
        })
    }

    /// Binds the listener of the probes at `address`.
    pub(crate) async fn bind_probes(address: SocketAddr, config: Config) -> io::Result<Server> {
        let config = Config { max_connections: PROBE_CONNECTIONS, ..config };
        Ok(Server {
            port: Port::bind(address, None)?,
            config,
            pages: None,
            grpc: None,
            origins: Origins::default(),
        })
    }

    /// Lets `proxies` name their clients with the PROXY protocol.
    pub(crate) fn behind(self, proxies: net::ProxyProtocol) -> Server {
        Server { port: self.port.behind(proxies), ..self }
    }

    /// Lets the pages of `origins` call the API with a token.
    pub(crate) fn with_origins(self, origins: Origins) -> Server {
        Server { origins, ..self }
    }

    /// Lets `pages` answer the paths that the API does not have.
    pub(crate) fn with_pages(self, pages: BoxEndpoint<'static>) -> Server {
        Server { pages: Some(pages), ..self }
    }

    /// Lets `grpc` answer gRPC calls. A call that fails the listener's checks carries a
    /// [`Rejection`](crate::service::Rejection).
    pub(crate) fn with_grpc(self, grpc: BoxEndpoint<'static>) -> Server {
        Server { grpc: Some(grpc), ..self }
    }

    /// The address of the listener, with the real port if the configuration says 0.
    pub(crate) fn address(&self) -> SocketAddr {
        self.port.address()
    }

    /// Answers requests of the API until `stop` ends. Then it accepts no more connections, closes idle ones, finishes
    /// running requests for at most `patience`, and returns.
    pub(crate) async fn serve(mut self, gate: Arc<Gate>, stop: impl Future<Output = ()>, patience: Duration) {
        let Config { default_consistency, body_timeout, .. } = self.config;
        let dismissal = gate.dismissal();
        let memory = gate.memory().clone();
        let router =
            Router::new(Arc::clone(&gate), self.config.hosts.clone(), default_consistency, body_timeout);
        let router = router.with_pages(self.pages.take()).behind(self.config.proxies.clone());
        let router = router.with_origins(self.origins.clone());
        let traffic = router.traffic();
        let dispatch = Dispatch {
            router: Budgeted(router, memory.clone()),
            grpc: self.grpc.take().map(|grpc| Budgeted(grpc, memory)),
            gate,
            policy: SitePolicy::of_api(self.config.hosts.clone()),
            proxies: self.config.proxies.clone(),
        };
        self.run(dispatch, Some(traffic), dismissal, stop, patience).await;
    }

    /// As [`Server::serve`], but answers probes only.
    pub(crate) async fn serve_probes(
        self,
        gate: Arc<Gate>,
        stop: impl Future<Output = ()>,
        patience: Duration,
    ) {
        self.run(Ops::new(gate), None, Arc::default(), stop, patience).await;
    }

    async fn run<E>(
        self,
        endpoint: E,
        traffic: Option<Arc<Traffic>>,
        dismissal: Arc<Notify>,
        stop: impl Future<Output = ()>,
        patience: Duration,
    ) where
        E: Endpoint<Output = Response> + 'static,
    {
        let Server { port, config, .. } = self;
        let http = Http { endpoint: Arc::new(endpoint), local: LocalAddr(port.address().into()), traffic };
        net::serve(port, config.limits(), http, dismissal, stop, patience).await;
    }
}

/// An endpoint behind hyper, on connections of any listener.
pub(super) struct Http<E> {
    pub(super) endpoint: Arc<E>,
    pub(super) local: LocalAddr,
    /// Where connections are counted, if anywhere.
    pub(super) traffic: Option<Arc<Traffic>>,
}

impl<E: Endpoint<Output = Response> + 'static> Protocol for Http<E> {
    async fn converse<S: Stream>(
        &self,
        stream: S,
        remote: Option<SocketAddr>,
        watch: Arc<Watch>,
        stopping: Stopping,
    ) {
        if !DATES_MS.contains(&SystemClock.wall().0) {
            tokio::select! {
                _ = turn_away(stream) => {}
                () = watch.ended() => {}
                () = stopping.begun() => {}
            }
            return;
        }
        let _connected = self.traffic.as_ref().map(Traffic::connect);
        let remote = RemoteAddr(remote.map_or_else(Addr::default, Addr::SocketAddr));
        let scheme = if stream.is_encrypted() { Scheme::HTTPS } else { Scheme::HTTP };
        let service = service_fn(|request: hyper::Request<Incoming>| {
            let busy = watch.begin(!request.body().is_end_stream());
            let (endpoint, local) = (Arc::clone(&self.endpoint), self.local.clone());
            answer(request, busy, Arc::clone(&watch), endpoint, (local, remote.clone(), scheme.clone()))
        });
        let mut builder = auto::Builder::new(TokioExecutor::new());
        builder.http1().max_buf_size(MAX_HEAD_BYTES).header_read_timeout(None);
        builder.http2().max_concurrent_streams(MAX_STREAMS).max_header_list_size(MAX_HEAD_BYTES as u32);
        let io = TokioIo::new(Connection::new(
            stream,
            Arc::clone(&watch),
            stopping.clone(),
            self.traffic.is_some(),
        ));
        let mut connection = pin!(builder.serve_connection(io, service));
        tokio::select! {
            // An error of a connection concerns only its client, who sees it.
            _ = connection.as_mut() => return,
            () = watch.ended() => return,
            () = stopping.begun() => {}
        }
        if watch.is_busy() {
            connection.as_mut().graceful_shutdown();
            tokio::select! {
                _ = connection => {}
                () = watch.ended() => {}
                () = stopping.cut() => {}
            }
        }
    }

    fn turned_away(&self) {
        if let Some(traffic) = &self.traffic {
            traffic.turn_away();
        }
    }
}

/// Answers any request with an error: the clock of this machine is wrong.
async fn turn_away<S: Stream>(mut stream: S) -> io::Result<()> {
    // A socket that is closed with unread bytes in it is reset, and the answer is lost.
    let _ = stream.read(&mut [0; 4 << 10]).await?;
    let refusal = Refusal::Service(Error::Unavailable(
        "the system clock is before 1970 or after 9999: set the correct time",
    ));
    stream.write_all(&refusal.farewell()).await?;
    stream.shutdown().await
}

/// The size of a request's target and headers, without the separators between them.
fn head_bytes(request: &hyper::Request<Incoming>) -> usize {
    let target = request.uri().path_and_query().map_or(0, |target| target.as_str().len());
    let headers = request.headers().iter().map(|(name, value)| name.as_str().len() + value.len());
    target + headers.sum::<usize>()
}

async fn answer<E>(
    request: hyper::Request<Incoming>,
    busy: Busy,
    watch: Arc<Watch>,
    endpoint: Arc<E>,
    (local, remote, scheme): (LocalAddr, RemoteAddr, Scheme),
) -> Result<hyper::Response<Outgoing>, Infallible>
where
    E: Endpoint<Output = Response> + 'static,
{
    let has_body = !request.body().is_end_stream();
    let is_http2 = request.version() == Version::HTTP_2;
    if is_http2 && watch.is_after_stall(Instant::now()) {
        Box::pin(sleep(RESET_DELAY)).await;
    }
    // hyper checks only an incomplete head, and one read can take it beyond the size of its buffer.
    if !is_http2 && head_bytes(&request) > MAX_HEAD_BYTES {
        let mut response: hyper::Response<Content> = Refusal::HeadTooLarge.response(false).into();
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        return Ok(response.map(|content| Outgoing::new(content, busy, None, is_http2)));
    }
    let mut request = poem::Request::from((request, local, remote, scheme));
    if has_body {
        request.extensions_mut().insert(Arc::clone(&watch));
    }
    let intake = (has_body && is_http2).then(|| Intake::new(request.take_body()));
    if let Some(intake) = &intake {
        request.set_body(intake.body());
    }
    let response = match endpoint.call(request).await {
        Ok(response) => response,
        Err(error) => error.into_response(),
    };
    let mut response: hyper::Response<Content> = response.into();
    keep_counted(&mut response, &watch);
    if watch.has_unread() {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    Ok(response.map(|content| Outgoing::new(content, busy, intake, is_http2)))
}
