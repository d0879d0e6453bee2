//! [`Link`]: the connections to one node.
//!
//! A connection is made when it is needed, and again after it broke. Its name is resolved each time, because
//! a pod that restarts has a new address. There are several connections, so that short messages do not wait
//! behind long ones: for votes, heartbeats and reads, entries, forwarded writes, and snapshots.

use std::collections::HashMap;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;
use futures_util::{Stream, StreamExt};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use prost::Message;
use tokio::net::{TcpStream, lookup_host};
use tokio::runtime::{self, Handle};
use tokio::sync::Notify;
use tokio::time::timeout;
use tonic::Status;
use tonic::codegen::Service;
use tonic::codegen::http::uri::{PathAndQuery, Uri};
use tonic::metadata::MetadataValue;
use tonic::transport::{Channel, Endpoint};
use tonic_prost::ProstCodec;

use super::error::CallError;
use super::framed::{Framed, MAX_MESSAGE_BYTES, Messages, READ_TIMEOUT, SILENCE_TIMEOUT};
use super::guard::Rejection;
use super::multiplex::{Answers, MultiplexedStream};
use super::pieces;
use super::secret::Secret;
use super::transport::{Connection, Transport};
use crate::boxed::boxed;
use crate::model::limits::MAX_ROUND_BYTES;
use crate::raft::peer::message::{self, Envelope, Forward, Opening, StreamedRequest, StreamedResponse};
use bytes::Bytes;

/// The group in the envelope of a stream between shards. No raft group has this number.
pub(crate) const SHARD_GROUP: u32 = u32::MAX;

/// How long a connection may take to open.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// A connection is closed if the other side answers no ping for this time.
pub(crate) const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Flow-control window of a stream.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;

/// Flow-control window of a connection.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// Headers for the envelope and the secret.
pub(crate) const ENVELOPE_HEADER: &str = "kvorum-envelope-bin";
pub(crate) const SECRET_HEADER: &str = "kvorum-secret-bin";

pub(crate) const CALL_PATH: &str = "/kvorum.Peer/Call";
pub(crate) const APPEND_PATH: &str = "/kvorum.Peer/Append";
pub(crate) const INSTALL_PATH: &str = "/kvorum.Peer/Install";
pub(crate) const CONVERSE_PATH: &str = "/kvorum.Peer/Converse";

/// The connections to one address. Clones are cheap and share them.
#[derive(Clone)]
pub(crate) struct Link(Arc<Inner>);

struct Inner {
    quick: Channel,
    snapshots: Channel,
    /// For another shard that settles lost writes. It gives up a silent connection as early as a member does.
    settled: MultiplexedStream,
    secret: Arc<Secret>,
    address: String,
    transport: Option<Arc<dyn Transport>>,
    /// One for each runtime.
    questions: Mutex<HashMap<runtime::Id, Arc<MultiplexedStream>>>,
    /// Apart, because a large transaction must not delay questions.
    forwards: MultiplexedStream,
    /// Notified when a reader on that node waits for a commit.
    commit_wanted: Arc<Notify>,
}

impl Link {
    /// Prepares connections to `address`, a host and a port, over TCP or over `transport`. None is open yet.
    ///
    /// # Errors
    /// The address is invalid.
    pub(crate) fn new(
        address: &str,
        secret: Arc<Secret>,
        transport: Option<&Arc<dyn Transport>>,
    ) -> Result<Link, CallError> {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))
            .map_err(|error| CallError::Unsent(format!("{address}: {error}")))?
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(KEEP_ALIVE_TIMEOUT / 2)
            .keep_alive_timeout(KEEP_ALIVE_TIMEOUT)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
        let channel = || match transport {
            None => endpoint.connect_lazy(),
            Some(transport) => endpoint.connect_with_connector_lazy(Connector(Arc::clone(transport))),
        };
        let (settled, questions, forwards, commit_wanted) = Default::default();
        Ok(Link(Arc::new(Inner {
            quick: channel(),
            snapshots: channel(),
            settled,
            secret,
            address: address.to_owned(),
            transport: transport.cloned(),
            questions,
            forwards,
            commit_wanted,
        })))
    }

    /// Notified when a reader on that node waits for a commit of this one.
    pub(crate) fn commit_wanted(&self) -> &Arc<Notify> {
        &self.0.commit_wanted
    }

    /// As [`Link::call`], but over a stream that stays open. For frequent requests.
    pub(crate) async fn ask(
        &self,
        envelope: &Envelope,
        ask: message::PeerRequest,
        patience: Duration,
    ) -> Result<message::PeerResponse, CallError> {
        boxed(async move {
            let question = StreamedRequest {
                request: Some(message::Request { body: Some(ask) }),
                ..StreamedRequest::default()
            };
            let answering = pin!(async {
                let open = |questions| self.stream(CONVERSE_PATH, *envelope, SILENCE_TIMEOUT, questions);
                let mut answers = self.questions().ask(envelope, open, question).await?;
                let answer =
                    answers.next().await.ok_or_else(|| CallError::Lost("the connection broke".into()))?;
                if let Some(refusal) = Rejection::named(&answer.refused) {
                    return Err(CallError::Refused(refusal));
                }
                let body = answer.response.and_then(|response| response.body);
                body.ok_or_else(|| CallError::Lost("unknown response from a newer version".into()))
            });
            let said = tokio::time::timeout(patience, answering).await;
            said.unwrap_or_else(|_| Err(CallError::Lost("timed out".into())))
        })
        .await
    }

    /// Opens the stream of [`Link::forward`], unless it is open. A stream whose peer is silent ends by itself.
    pub(crate) async fn open_forwards(&self, envelope: &Envelope) -> Result<(), CallError> {
        let open = |questions| self.stream(CONVERSE_PATH, *envelope, SILENCE_TIMEOUT, questions);
        self.0.forwards.connect(envelope, open).await
    }

    /// Forwards transactions to the leader.
    pub(crate) async fn forward(&self, envelope: &Envelope, forward: Forward) -> Result<Answers, CallError> {
        let question = StreamedRequest { forward: Some(forward), ..StreamedRequest::default() };
        let open = |questions| self.stream(CONVERSE_PATH, *envelope, SILENCE_TIMEOUT, questions);
        self.0.forwards.ask(envelope, open, question).await
    }

    /// Sends a request in [`pieces`], which must arrive within `timeout`. After an error, nothing was sent.
    pub(crate) async fn send_long(
        &self,
        envelope: &Envelope,
        request: StreamedRequest,
        timeout: Duration,
    ) -> Result<Messages<StreamedResponse>, CallError> {
        let messages = pieces::cut(request, timeout).ok_or(CallError::Refused(Rejection::Malformed))?;
        self.stream(CONVERSE_PATH, *envelope, SILENCE_TIMEOUT, messages).await.map_err(unsent)
    }

    /// Sends a request to a node of another shard, and waits for the response. `can_settle` tells whether the shard has
    /// other members that can report the outcome of a write. A long request may take half of the time that is `left`.
    pub(crate) async fn ask_shard(
        &self,
        request: Bytes,
        can_settle: bool,
        left: Duration,
    ) -> Result<Bytes, CallError> {
        let is_long = request.len() > (MAX_ROUND_BYTES + MAX_MESSAGE_BYTES) / 2;
        // Without another member to ask, a write that loses its connection stays unknown. So that one waits longer.
        let (stream, silence) =
            if can_settle { (&self.0.settled, SILENCE_TIMEOUT) } else { (&self.0.forwards, READ_TIMEOUT) };
        let envelope = Envelope { group: SHARD_GROUP, ..Envelope::default() };
        let question = StreamedRequest { shard: Some(request), ..StreamedRequest::default() };
        if is_long {
            let parts = boxed(self.send_long(&envelope, question, left / 2)).await?;
            return boxed(shard_response(parts.filter_map(|part| std::future::ready(part.ok())))).await;
        }
        let open = |questions| self.stream(CONVERSE_PATH, envelope, silence, questions);
        shard_response(stream.ask(&envelope, open, question).await.map_err(unsent)?).await
    }

    /// The stream of questions that the caller's runtime drives.
    fn questions(&self) -> Arc<MultiplexedStream> {
        Arc::clone(self.0.questions.lock().entry(Handle::current().id()).or_default())
    }

    /// Opens a stream of a method on a framed connection. It ends if the other side is silent for `silence`.
    fn stream<T: Message + 'static, U: Message + Default + 'static>(
        &self,
        method: &'static str,
        envelope: Envelope,
        silence: Duration,
        requests: BoxStream<'static, T>,
    ) -> BoxFuture<'static, Result<Messages<U>, CallError>> {
        let opening = Opening { method: method.to_owned(), envelope, secret: self.0.secret.sent() };
        let link = self.clone();
        Box::pin(async move {
            let connection = link.connect().await.map_err(|error| CallError::Unsent(error.to_string()))?;
            Framed::new(connection).open(&opening, silence, requests).await
        })
    }

    async fn connect(&self) -> io::Result<Connection> {
        if let Some(transport) = &self.0.transport {
            return timeout(CONNECT_TIMEOUT, transport.connect(&self.0.address)).await?;
        }
        // A slow resolver does not count, and an address that is silent does not hide the next one.
        let mut result = Err(io::Error::other("the host has no address"));
        for address in lookup_host(&self.0.address).await? {
            if result.is_err() {
                result = async { timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await? }.await;
            }
        }
        result.and_then(|stream| stream.set_nodelay(true).map(|()| Connection::new(stream)))
    }

    /// Sends a request and waits for the answer, at most for `patience`.
    pub(crate) async fn call(
        &self,
        envelope: &Envelope,
        ask: message::PeerRequest,
        patience: Duration,
    ) -> Result<message::PeerResponse, CallError> {
        boxed(async move {
            let request = self.request(envelope, message::Request { body: Some(ask) });
            let answering = async {
                let mut grpc = ready(&self.0.quick).await?;
                let codec = ProstCodec::<message::Request, message::Response>::default();
                grpc.unary(request, PathAndQuery::from_static(CALL_PATH), codec).await
            };
            let answer = tokio::time::timeout(patience, answering).await;
            let answer = answer.map_err(|_| CallError::Lost("timed out".into()))?;
            let response = answer.map_err(|status| CallError::of(&status))?.into_inner();
            response.body.ok_or_else(|| CallError::Lost("unknown response from a newer version".into()))
        })
        .await
    }

    /// Opens a stream of entries. Its answers come in order.
    pub(crate) async fn append(
        &self,
        envelope: &Envelope,
        entries: impl Stream<Item = message::Append> + Send + 'static,
    ) -> Result<Messages<message::Appended>, CallError> {
        self.stream(APPEND_PATH, *envelope, SILENCE_TIMEOUT, entries.boxed()).await
    }

    /// Sends a snapshot.
    pub(crate) async fn install(
        &self,
        envelope: &Envelope,
        pieces: impl Stream<Item = message::SnapshotChunk> + Send + 'static,
    ) -> Result<message::Installed, CallError> {
        let request = self.request(envelope, pieces);
        let sending = async {
            let mut grpc = ready(&self.0.snapshots).await?;
            let codec = ProstCodec::<message::SnapshotChunk, message::Installed>::default();
            grpc.client_streaming(request, PathAndQuery::from_static(INSTALL_PATH), codec).await
        };
        sending.await.map(tonic::Response::into_inner).map_err(|status| CallError::of(&status))
    }

    fn request<T>(&self, envelope: &Envelope, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        let metadata = request.metadata_mut();
        metadata.insert_bin(ENVELOPE_HEADER, MetadataValue::from_bytes(&envelope.encode_to_vec()));
        if let Some(secret) = self.0.secret.sent() {
            let mut secret = MetadataValue::from_bytes(&secret);
            secret.set_sensitive(true);
            metadata.insert_bin(SECRET_HEADER, secret);
        }
        request
    }
}

/// Joins the parts of the response of another shard.
async fn shard_response(mut parts: impl Stream<Item = StreamedResponse> + Unpin) -> Result<Bytes, CallError> {
    let mut response = Vec::new();
    loop {
        let part = parts.next().await.ok_or_else(|| CallError::Lost("the connection broke".into()))?;
        match Rejection::named(&part.refused) {
            Some(refusal) => return Err(CallError::Refused(refusal)),
            None if part.last && response.is_empty() => return Ok(part.shard),
            None => response.extend_from_slice(&part.shard),
        }
        if part.last {
            return Ok(response.into());
        }
    }
}

/// For the error of opening a stream: no request is sent before that.
fn unsent(error: CallError) -> CallError {
    if let CallError::Lost(reason) = error { CallError::Unsent(reason) } else { error }
}

/// Opens connections through a [`Transport`].
struct Connector(Arc<dyn Transport>);

impl Service<Uri> for Connector {
    type Response = TokioIo<Connection>;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Self::Response>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, address: Uri) -> Self::Future {
        let connecting = self.0.connect(address.authority().map_or("", |authority| authority.as_str()));
        Box::pin(async move { connecting.await.map(TokioIo::new) })
    }
}

/// A gRPC client on `channel`, once that is connected.
async fn ready(channel: &Channel) -> Result<tonic::client::Grpc<Channel>, Status> {
    let mut grpc = tonic::client::Grpc::new(channel.clone())
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES);
    grpc.ready().await.map_err(|error| Status::from_error(Box::new(error)))?;
    Ok(grpc)
}
