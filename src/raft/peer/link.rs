//! [`Link`]: the connections to one node.
//!
//! A connection is made when it is needed, and again after it broke. There are several connections, so that short
//! messages do not wait behind long ones: for votes, heartbeats and reads, entries, forwarded writes, and snapshots.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::BoxStream;
use futures_util::{Stream, StreamExt};
use parking_lot::Mutex;
use prost::Message;
use tokio::runtime::{self, Handle};
use tokio::sync::Notify;
use tonic::Status;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic_prost::ProstCodec;

use super::channels::{Channels, ENVELOPE_HEADER};
use super::dialer::{Dialed, Dialer};
use super::error::CallError;
use super::framed::{Framed, MAX_MESSAGE_BYTES, Messages, READ_TIMEOUT, SILENCE_TIMEOUT};
use super::guard::Rejection;
use super::multiplex::{Answers, Connecting, MultiplexedStream};
use super::pieces;
use super::secret::Secret;
use super::transport::Transport;
use crate::model::limits::MAX_ROUND_BYTES;
use crate::platform::boxed::boxed;
use crate::raft::peer::message::{self, Envelope, Forward, Opening, StreamedRequest, StreamedResponse};
use bytes::Bytes;

/// The group in the envelope of a stream between shards. No raft group has this number.
pub(crate) const SHARD_GROUP: u32 = u32::MAX;

pub(crate) const CALL_PATH: &str = "/kvorum.Peer/Call";
pub(crate) const APPEND_PATH: &str = "/kvorum.Peer/Append";
pub(crate) const INSTALL_PATH: &str = "/kvorum.Peer/Install";
pub(crate) const CONVERSE_PATH: &str = "/kvorum.Peer/Converse";

/// The connections to one address. Clones are cheap and share them.
#[derive(Clone)]
pub(crate) struct Link(Arc<Inner>);

struct Inner {
    dialer: Arc<Dialer>,
    channels: Channels,
    /// For another shard that settles lost writes. It gives up a silent connection as early as a member does.
    settled: MultiplexedStream,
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
        let dialer = Arc::new(Dialer::new(address, secret, transport.cloned()));
        let channels = Channels::new(address, Arc::clone(&dialer))?;
        let (settled, questions, forwards, commit_wanted) = Default::default();
        Ok(Link(Arc::new(Inner { dialer, channels, settled, questions, forwards, commit_wanted })))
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
        let (responses, _) =
            self.stream(CONVERSE_PATH, *envelope, SILENCE_TIMEOUT, messages).await.map_err(unsent)?;
        Ok(responses)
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
    ) -> Connecting<U> {
        let dialer = Arc::clone(&self.0.dialer);
        Box::pin(async move {
            let Dialed { connection, secret } = dialer.dial().await?;
            let opening = Opening { method: method.to_owned(), envelope };
            Ok((Framed::new(connection).open(&opening, silence, requests).await?, secret))
        })
    }

    /// Sends a request and waits for the answer, at most for `patience`.
    pub(crate) async fn call(
        &self,
        envelope: &Envelope,
        ask: message::PeerRequest,
        patience: Duration,
    ) -> Result<message::PeerResponse, CallError> {
        boxed(async move {
            let answering = async {
                let mut grpc = ready(&self.0.channels.current().quick).await?;
                let codec = ProstCodec::<message::Request, message::Response>::default();
                let request = request(envelope, message::Request { body: Some(ask) });
                grpc.unary(request, PathAndQuery::from_static(CALL_PATH), codec).await
            };
            let answer = tokio::time::timeout(patience, answering).await;
            let response = answer.map_err(|_| CallError::Lost("timed out".into()))?;
            let response = response.map_err(|status| CallError::of(&status))?.into_inner();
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
        let (responses, _) = self.stream(APPEND_PATH, *envelope, SILENCE_TIMEOUT, entries.boxed()).await?;
        Ok(responses)
    }

    /// Sends a snapshot.
    pub(crate) async fn install(
        &self,
        envelope: &Envelope,
        pieces: impl Stream<Item = message::SnapshotChunk> + Send + 'static,
    ) -> Result<message::Installed, CallError> {
        let channels = self.0.channels.current();
        let request = request(envelope, pieces);
        let sending = async {
            let mut grpc = ready(&channels.snapshots).await?;
            let codec = ProstCodec::<message::SnapshotChunk, message::Installed>::default();
            grpc.client_streaming(request, PathAndQuery::from_static(INSTALL_PATH), codec).await
        };
        sending.await.map(tonic::Response::into_inner).map_err(|status| CallError::of(&status))
    }
}

/// A gRPC request with its envelope.
fn request<T>(envelope: &Envelope, message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert_bin(ENVELOPE_HEADER, MetadataValue::from_bytes(&envelope.encode_to_vec()));
    request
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

/// A gRPC client on `channel`, once that is connected.
async fn ready(channel: &Channel) -> Result<tonic::client::Grpc<Channel>, Status> {
    let mut grpc = tonic::client::Grpc::new(channel.clone())
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES);
    grpc.ready().await.map_err(|error| Status::from_error(Box::new(error)))?;
    Ok(grpc)
}
