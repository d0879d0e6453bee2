//! The listener for peers: gRPC and framed connections on a port of its own.
//!
//! It checks the challenge of the connection and the envelope before it reads a message. Then it passes the message to
//! the [`Dispatcher`]. It answers from the very start, before the node has a cluster, because seeds have to find one
//! another.

use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::stream::BoxStream;
use futures_util::{FutureExt, Stream, StreamExt};
use prost::Message;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tonic::body::Body;
use tonic::codegen::{Service, http};
use tonic::metadata::MetadataMap;
use tonic::server::{ClientStreamingService, Grpc, UnaryService};
use tonic::{Code, Request, Response, Status, Streaming};
use tonic_prost::ProstCodec;

use super::dispatcher::Dispatcher;
use super::framed::divert;
use crate::raft::peer::message::{self, Envelope};
use crate::raft::peer::transport::accept;
use crate::raft::peer::{
    CALL_PATH, ENVELOPE_HEADER, INSTALL_PATH, KEEP_ALIVE_TIMEOUT, MAX_MESSAGE_BYTES, Proof, Rejection,
    Secret, UNKNOWN_REQUEST, UnprovenLimit, refused,
};
use crate::raft::{Connection, Transport};

/// Flow-control window of a stream.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Flow-control window of a connection.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// Most concurrent streams of a connection.
const MAX_STREAMS: u32 = 256;

/// A bound listener that accepts no connections yet.
pub(crate) struct Listener {
    incoming: Incoming,
    address: SocketAddr,
}

/// The source of connections.
enum Incoming {
    Tcp(TcpListener),
    Other(BoxStream<'static, io::Result<Connection>>),
}

impl Listener {
    /// Binds `address`, over TCP or over `transport`.
    ///
    /// # Errors
    /// The address cannot be bound.
    pub(crate) async fn bind(
        address: SocketAddr,
        transport: Option<&Arc<dyn Transport>>,
    ) -> io::Result<Listener> {
        if let Some(transport) = transport {
            let (address, incoming) = Arc::clone(transport).listen(address)?;
            return Ok(Listener { incoming: Incoming::Other(incoming), address });
        }
        let listener = TcpListener::bind(address).await?;
        let address = listener.local_addr()?;
        Ok(Listener { incoming: Incoming::Tcp(listener), address })
    }

    /// The bound address.
    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// Accepts connections until `stopped`. Existing connections stay until one side closes them.
    pub(crate) async fn serve(
        self,
        dispatcher: Arc<Dispatcher>,
        secret: Arc<Secret>,
        stopped: impl Future<Output = ()>,
    ) {
        let peer = Peer { dispatcher, secret };
        let serving = match self.incoming {
            Incoming::Tcp(listener) => serve_on(peer, accept(listener)).boxed(),
            Incoming::Other(incoming) => serve_on(peer, incoming).boxed(),
        };
        tokio::select! {
            served = serving => {
                if let Err(error) = served {
                    tracing::error!(%error, "the peer listener stopped");
                }
            }
            () = stopped => {}
        }
    }
}

async fn serve_on<I, IO>(peer: Peer, incoming: I) -> Result<(), tonic::transport::Error>
where
    I: Stream<Item = io::Result<IO>>,
    IO: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let admission = UnprovenLimit::default();
    let Peer { dispatcher, secret } = peer.clone();
    let incoming = incoming
        .filter_map(|accepted| std::future::ready(accepted.ok()))
        .map(move |io| divert(admission.hold(io), Arc::clone(&dispatcher), Arc::clone(&secret)))
        // The admission limits the connections that have sent nothing, or have not finished the challenge.
        .buffer_unordered(usize::MAX)
        .filter_map(|connection| std::future::ready(connection.map(io::Result::Ok)));
    tonic::transport::Server::builder()
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_concurrent_streams(MAX_STREAMS)
        // Closes the streams of a peer that vanished.
        .http2_keepalive_interval(Some(KEEP_ALIVE_TIMEOUT / 2))
        .http2_keepalive_timeout(Some(KEEP_ALIVE_TIMEOUT))
        .serve_with_incoming(peer, incoming)
        .await
}

/// The service `kvorum.Peer`.
#[derive(Clone)]
struct Peer {
    dispatcher: Arc<Dispatcher>,
    secret: Arc<Secret>,
}

impl Peer {
    /// Checks the secret of the sender, and returns the envelope.
    fn open(&self, headers: &http::HeaderMap, proof: Option<&Proof>) -> Result<Envelope, Status> {
        let Some(proof) = proof.filter(|proof| proof.is_admitted(&self.secret)) else {
            return Err(self.refuse(Rejection::Secret));
        };
        if !proof.prove() {
            return Err(Status::resource_exhausted("too many peer connections"));
        }
        let metadata = MetadataMap::from_headers(headers.clone());
        let envelope = metadata.get_bin(ENVELOPE_HEADER).and_then(|envelope| envelope.to_bytes().ok());
        let envelope = envelope.and_then(|bytes| Envelope::decode(bytes).ok());
        envelope.ok_or_else(|| self.refuse(Rejection::Malformed))
    }

    fn refuse(&self, refusal: Rejection) -> Status {
        self.dispatcher.count(refusal);
        refused(refusal)
    }

    fn done<T>(&self, result: Result<T, Rejection>) -> Result<Response<T>, Status> {
        result.map(Response::new).map_err(|refusal| self.refuse(refusal))
    }
}

type Answering<T> = Pin<Box<dyn Future<Output = Result<Response<T>, Status>> + Send>>;

/// A message of a peer that knows the secret.
struct Opened {
    peer: Peer,
    envelope: Envelope,
}

struct Calls(Opened);

impl UnaryService<message::Request> for Calls {
    type Response = message::Response;
    type Future = Answering<message::Response>;

    fn call(&mut self, request: Request<message::Request>) -> Self::Future {
        let peer = self.0.peer.clone();
        let envelope = self.0.envelope;
        Box::pin(async move {
            let Some(ask) = request.into_inner().body else {
                return Err(Status::unimplemented(UNKNOWN_REQUEST));
            };
            let said = peer.dispatcher.answer(&envelope, ask).await;
            peer.done(said.map(|body| message::Response { body: Some(body) }))
        })
    }
}

struct Installs(Opened);

impl ClientStreamingService<message::SnapshotChunk> for Installs {
    type Response = message::Installed;
    type Future = Answering<message::Installed>;

    fn call(&mut self, request: Request<Streaming<message::SnapshotChunk>>) -> Self::Future {
        let peer = self.0.peer.clone();
        let envelope = self.0.envelope;
        Box::pin(async move {
            let installed = peer.dispatcher.install(&envelope, request.into_inner()).await;
            let installed = installed.map_err(|refusal| peer.refuse(refusal))?;
            installed.map(Response::new).map_err(|error| Status::new(Code::Aborted, error))
        })
    }
}

impl Service<http::Request<Body>> for Peer {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let opened = self.open(request.headers(), request.extensions().get::<Proof>());
        let opened = opened.map(|envelope| Opened { peer: self.clone(), envelope });
        Box::pin(async move {
            let opened = match opened {
                Ok(opened) => opened,
                Err(status) => return Ok(status.into_http()),
            };
            Ok(match request.uri().path() {
                CALL_PATH => grpc().unary(Calls(opened), request).await,
                INSTALL_PATH => grpc().client_streaming(Installs(opened), request).await,
                _ => Status::unimplemented("no such method").into_http(),
            })
        })
    }
}

fn grpc<T, U>() -> Grpc<ProstCodec<T, U>>
where
    T: Message + Send + 'static,
    U: Message + Default + Send + 'static,
{
    Grpc::new(ProstCodec::default())
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}
