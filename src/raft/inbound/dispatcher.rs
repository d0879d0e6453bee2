//! [`Dispatcher`]: passes each message of a peer to the part of the node that answers it.
//!
//! Before the node has a cluster, it only introduces itself and gives promises. Afterwards the dispatcher
//! checks the envelope of each message before raft gets it.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use parking_lot::Mutex;
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::member::MemberHandles;
use super::shards;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::consensus::outbound::HEARTBEAT_TIMEOUT;
use crate::raft::membership::{BootstrapState, MissedCalls};
use crate::raft::peer::message::{
    self, Envelope, PeerRequest, PeerResponse, StreamedRequest, StreamedResponse, together,
};
use crate::raft::peer::{Joiner, Messages, Rejection, SHARD_GROUP};
use crate::raft::upcalls::Upcalls;

/// Most requests of one stream that are answered at the same time. Further ones wait.
const MAX_CONCURRENT_REQUESTS: usize = 1_024;

/// Most frames in one message, if they are ready at the same time.
const MAX_FRAMES_PER_MESSAGE: usize = 512;

/// Answers the messages of peers.
pub(crate) struct Dispatcher {
    bootstrap: Arc<BootstrapState>,
    handles: OnceLock<Arc<MemberHandles>>,
    upcalls: Arc<Upcalls>,
    pub(in crate::raft) missed_calls: MissedCalls,
    refused: Mutex<BTreeMap<&'static str, u64>>,
}

impl Dispatcher {
    pub(crate) fn new(bootstrap: Arc<BootstrapState>, upcalls: Arc<Upcalls>) -> Dispatcher {
        let (handles, missed_calls, refused) = Default::default();
        Dispatcher { bootstrap, handles, upcalls, missed_calls, refused }
    }

    /// Starts to answer as a member.
    pub(crate) fn open(&self, handles: MemberHandles) {
        // This happens once: a process starts one node.
        let _ = self.handles.set(Arc::new(handles));
    }

    /// The address at which peers reach this node.
    pub(super) fn advertise(&self) -> &str {
        self.bootstrap.advertise()
    }

    /// Counts a refused message.
    pub(super) fn count(&self, refusal: Rejection) {
        tracing::debug!(reason = refusal.name(), "this node refuses a message of a peer");
        *self.refused.lock().entry(refusal.name()).or_default() += 1;
    }

    /// How many messages were refused, by reason.
    pub(crate) fn refused(&self) -> BTreeMap<&'static str, u64> {
        self.refused.lock().clone()
    }

    fn member(&self) -> Result<&Arc<MemberHandles>, Rejection> {
        let absent = if self.bootstrap.is_member() { Rejection::Starting } else { Rejection::Forming };
        self.handles.get().ok_or(absent)
    }

    /// Checks the envelope of a message, and returns the parts that answer it.
    fn admit(&self, envelope: &Envelope) -> Result<&Arc<MemberHandles>, Rejection> {
        let handles = self.member().inspect_err(|_| self.missed_calls.note_member())?;
        handles.roster.guard().check(envelope, handles.roster.max_level().0)?;
        Ok(handles)
    }

    /// As [`Dispatcher::admit`], for a message that only a leader sends, and only to its members.
    fn admit_leader(&self, envelope: &Envelope) -> Result<&Arc<MemberHandles>, Rejection> {
        self.admit(envelope).inspect_err(|_| self.missed_calls.note_leader())
    }

    /// Answers a call. The large futures of rare requests are boxed, because each read of a cluster moves this one.
    pub(super) async fn answer(
        &self,
        envelope: &Envelope,
        ask: PeerRequest,
    ) -> Result<PeerResponse, Rejection> {
        match ask {
            PeerRequest::Hello(hello) => {
                let mut reply = self.bootstrap.hello();
                if let Ok(MemberHandles { members, node, .. }) = self.member().map(Arc::as_ref) {
                    members.learn_redis_address(envelope.from, hello.redis_address);
                    reply.redis_address = members.redis_address(*node);
                }
                Ok(PeerResponse::HelloReply(reply))
            }
            PeerRequest::Promise(asked) => {
                let bootstrap = Arc::clone(&self.bootstrap);
                let promised = spawn_blocking(move || bootstrap.promise(&asked)).await;
                promised.map(PeerResponse::Promised).map_err(|_| Rejection::Forming)
            }
            PeerRequest::Join(join) => {
                Ok(PeerResponse::Joined(boxed(self.member()?.members.join(join)).await))
            }
            PeerRequest::Invite(invite) => {
                self.bootstrap.invited(invite.member);
                Ok(PeerResponse::Received(message::Received {}))
            }
            // A removed member must get this answer, though all its other messages are refused.
            PeerRequest::MembershipQuery(asked) => {
                let MemberHandles { members, barrier, .. } = &**self.member()?;
                Ok(PeerResponse::MembershipReply(
                    boxed(members.handle_membership_query(barrier, asked)).await,
                ))
            }
            ask => {
                let is_heartbeat = matches!(ask, PeerRequest::Append(_));
                let handles = if is_heartbeat { self.admit_leader(envelope) } else { self.admit(envelope) };
                handles?.handle(envelope.from.node, ask).await
            }
        }
    }

    /// Accepts entries. The answers come in order, each once its entries are on disk.
    pub(super) fn append(
        &self,
        envelope: &Envelope,
        appends: Messages<message::Append>,
    ) -> Result<BoxStream<'static, Result<message::Appended, Status>>, Rejection> {
        Ok(self.admit_leader(envelope)?.append(appends))
    }

    /// Receives a snapshot. The sender logs the inner error.
    pub(super) async fn install(
        &self,
        envelope: &Envelope,
        pieces: Streaming<message::SnapshotChunk>,
    ) -> Result<Result<message::Installed, String>, Rejection> {
        Ok(self.admit_leader(envelope)?.install(pieces).await)
    }

    /// Answers the requests of a stream, each as soon as possible.
    pub(super) fn converse(
        self: &Arc<Self>,
        envelope: Envelope,
        asked: Messages<StreamedRequest>,
    ) -> BoxStream<'static, Result<StreamedResponse, Status>> {
        let dispatcher = Arc::clone(self);
        let asked = asked.take_while(|asked| std::future::ready(asked.is_ok()));
        let asked = asked.filter_map(|asked| std::future::ready(asked.ok()));
        let limit = if envelope.group == SHARD_GROUP {
            shards::MAX_CONCURRENT_REQUESTS
        } else {
            MAX_CONCURRENT_REQUESTS
        };
        let mut joiner = Joiner::new();
        let answers = move |asked: StreamedRequest| {
            if asked.piece.is_none() {
                return dispatcher.answers(envelope, asked);
            }
            let number = asked.number;
            let reserve = |bytes| dispatcher.member()?.memory.reserve(bytes).ok_or(Rejection::Memory);
            match joiner.push(asked, reserve) {
                Ok(Some(whole)) => dispatcher.answers(envelope, whole),
                Ok(None) => stream::empty().boxed(),
                Err(rejection) => stream::iter([dispatcher.reject(number, rejection)]).boxed(),
            }
        };
        asked.flat_map_unordered(limit, answers).map(Ok).boxed()
    }

    /// Counts a rejection, and returns the response to the request with this number.
    fn reject(&self, number: u64, rejection: Rejection) -> StreamedResponse {
        self.count(rejection);
        StreamedResponse {
            number,
            refused: rejection.name().to_owned(),
            last: true,
            ..StreamedResponse::default()
        }
    }

    /// The answer to one request, in parts.
    fn answers(
        self: &Arc<Self>,
        envelope: Envelope,
        asked: StreamedRequest,
    ) -> BoxStream<'static, StreamedResponse> {
        let StreamedRequest { number, request, forward, shard, .. } = asked;
        let part = move || StreamedResponse { number, ..StreamedResponse::default() };
        let refused = move |refusal: Rejection, dispatcher: &Dispatcher| dispatcher.reject(number, refusal);
        if let Some(request) = shard {
            return match self.upcalls.service().and_then(|service| service.handle_shard(request)) {
                Some(response) => shards::answer(number, response),
                None => {
                    stream::iter([refused(self.member().err().unwrap_or(Rejection::Starting), self)]).boxed()
                }
            };
        }
        if let Some(forward) = forward {
            let frames =
                self.admit(&envelope).and_then(|handles| handles.forward(envelope.from.node, forward));
            return match frames {
                Ok(frames) => {
                    let frames = frames.map(Some).chain(stream::iter([None]));
                    let parts = frames.ready_chunks(MAX_FRAMES_PER_MESSAGE).flat_map(move |frames| {
                        let last = frames.last().is_some_and(Option::is_none);
                        stream::iter(together(frames.into_iter().flatten(), last))
                    });
                    parts.map(move |(forwarded, last)| StreamedResponse { forwarded, last, ..part() }).boxed()
                }
                Err(refusal) => stream::iter([refused(refusal, self)]).boxed(),
            };
        }
        let dispatcher = Arc::clone(self);
        let answer = async move {
            let answer = match request.and_then(|request| request.body) {
                Some(heartbeat @ PeerRequest::Append(_)) => {
                    let answer = timeout(HEARTBEAT_TIMEOUT, dispatcher.answer(&envelope, heartbeat)).await;
                    let Ok(answer) = answer else { return StreamedResponse { last: true, ..part() } };
                    answer
                }
                Some(ask) => dispatcher.answer(&envelope, ask).await,
                None => Err(Rejection::Malformed),
            };
            match answer {
                Ok(body) => {
                    let response = Some(message::Response { body: Some(body) });
                    StreamedResponse { response, last: true, ..part() }
                }
                Err(refusal) => refused(refusal, &dispatcher),
            }
        };
        stream::once(answer).boxed()
    }
}
