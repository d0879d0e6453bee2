//! [`Dispatcher`]: passes each message of a peer to the part of the node that answers it.
//!
//! Before the node has a cluster, it only introduces itself and gives promises. Afterwards the dispatcher
//! checks the envelope of each message before raft gets it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream, FuturesUnordered};
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, timeout};
use tonic::{Status, Streaming};

use super::{parked, shards};
use crate::model::{ClockOffset, LogEntry, Slot, Timestamp, Touch, Version, codec};
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::platform::telemetry::trace::{Context, Stages};
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::{HEARTBEAT_TIMEOUT, Roster, clocks_message, convert};
use crate::raft::log::sync_wal;
use crate::raft::membership::{BootstrapState, Members, MissedCalls, overview};
use crate::raft::peer::message::{
    self, Envelope, Forward, Forwarded, PeerRequest, PeerResponse, ReadAt, StreamedRequest, StreamedResponse,
    Topic, TransactionTrace, bounded_frames, reply_frames, together,
};
use crate::raft::peer::{Joiner, Messages, Rejection, SHARD_GROUP};
use crate::raft::pending::WriteOptions;
use crate::raft::read::ReadBarrier;
use crate::raft::replica::LruSample;
use crate::raft::snapshots::Snapshots;
use crate::raft::upcalls::Upcalls;
use crate::raft::write::ForwardedWrite;
use crate::storage::wal::Wal;

/// Most requests of one stream that are answered at the same time. Further ones wait.
const MAX_CONCURRENT_REQUESTS: usize = 1_024;

/// Most frames in one message, if they are ready at the same time.
const MAX_FRAMES_PER_MESSAGE: usize = 512;

/// Beside a hung disk, the raft core has this long for a heartbeat. It handles none while it waits for a vote or a truncation,
/// and the leader could not tell that from a broken network.
const HUNG_CORE_TIMEOUT: Duration = Duration::from_millis(300);

/// Answers the messages of peers.
pub(crate) struct Dispatcher {
    bootstrap: Arc<BootstrapState>,
    handles: OnceLock<MemberHandles>,
    pub(crate) upcalls: Arc<Upcalls>,
    pub(in crate::raft) missed_calls: MissedCalls,
    refused: Mutex<BTreeMap<&'static str, u64>>,
}

/// The parts of a member that answer messages.
pub(crate) struct MemberHandles {
    pub(crate) roster: Roster,
    pub(crate) raft: Raft,
    pub(crate) barrier: Arc<ReadBarrier>,
    pub(crate) members: Arc<Members>,
    pub(crate) touches: Arc<LruSample>,
    pub(crate) snapshots: Snapshots,
    pub(crate) wal: Wal,
    pub(crate) upcalls: Arc<Upcalls>,
    /// Most bytes of entries that are accepted and not on disk yet.
    pub(crate) max_unflushed_bytes: u32,
    /// Whether the last entries were refused because the disk is full.
    pub(crate) refuses_entries: Arc<AtomicBool>,
    /// Until then this node gives no vote. A lease may still rest on a promise that it made before its
    /// restart.
    pub(crate) quiet_until: Option<Instant>,
    /// Set when the node stops.
    pub(crate) closing: Arc<AtomicBool>,
}

impl Dispatcher {
    pub(crate) fn new(bootstrap: Arc<BootstrapState>) -> Dispatcher {
        let (handles, upcalls, missed_calls, refused) = Default::default();
        Dispatcher { bootstrap, handles, upcalls, missed_calls, refused }
    }

    /// Starts to answer as a member.
    pub(crate) fn open(&self, handles: MemberHandles) {
        // This happens once: a process starts one node.
        let _ = self.handles.set(handles);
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

    fn member(&self) -> Result<&MemberHandles, Rejection> {
        let absent = if self.bootstrap.is_member() { Rejection::Starting } else { Rejection::Forming };
        self.handles.get().ok_or(absent)
    }

    /// Checks the envelope of a message, and returns the parts that answer it.
    fn admit(&self, envelope: &Envelope) -> Result<&MemberHandles, Rejection> {
        let handles = self.member().inspect_err(|_| self.missed_calls.note_member())?;
        handles.roster.guard().check(envelope, handles.roster.max_level().0)?;
        Ok(handles)
    }

    /// As [`Dispatcher::admit`], for a message that only a leader sends, and only to its members.
    fn admit_leader(&self, envelope: &Envelope) -> Result<&MemberHandles, Rejection> {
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
                if let Ok(MemberHandles { members, .. }) = self.member() {
                    members.learn_redis_address(envelope.from, hello.redis_address);
                    reply.redis_address = members.redis_address(members.leader.node);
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
            PeerRequest::MembershipQuery(asked) => Ok(PeerResponse::MembershipReply(
                boxed(overview::answer_membership_query(&self.member()?.barrier, asked)).await,
            )),
            ask => {
                let is_heartbeat = matches!(ask, PeerRequest::Append(_));
                let handles = if is_heartbeat { self.admit_leader(envelope) } else { self.admit(envelope) };
                handles?.answer(envelope.from.node, ask).await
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
            let reserve = |bytes| {
                dispatcher.member()?.barrier.leader.batcher.memory.reserve(bytes).ok_or(Rejection::Memory)
            };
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

impl MemberHandles {
    async fn answer(&self, from: u64, ask: PeerRequest) -> Result<PeerResponse, Rejection> {
        Ok(match ask {
            PeerRequest::Vote(ballot) => {
                PeerResponse::VoteReply(boxed(self.vote(from, ballot, false)).await?)
            }
            PeerRequest::PreVote(ballot) => {
                PeerResponse::VoteReply(boxed(self.vote(from, ballot, true)).await?)
            }
            PeerRequest::Append(append) => PeerResponse::Appended(boxed(self.heartbeat(append)).await?),
            PeerRequest::Confirm(confirm) => PeerResponse::Confirmed(self.confirm(confirm)),
            PeerRequest::Transfer(transfer) => {
                PeerResponse::Transferred(boxed(self.transfer(transfer)).await?)
            }
            PeerRequest::ReadIndex(read) => PeerResponse::ReadableFrom(self.read_index(from, read).await),
            PeerRequest::LeaseRequest(_) => {
                PeerResponse::LeaseGrant(self.barrier.grant(from).unwrap_or_default())
            }
            PeerRequest::Notes(notes) => {
                self.take_notes(&notes);
                PeerResponse::Received(message::Received {})
            }
            PeerRequest::AdminRequest(asked) => {
                PeerResponse::AdminReply(boxed(self.members.administer_as_leader(asked)).await)
            }
            PeerRequest::OverviewRequest(_) => {
                PeerResponse::OverviewReply(boxed(self.members.local_overview()).await)
            }
            PeerRequest::Subscribers(counts) => {
                let from = if counts.reporter == 0 { from } else { counts.reporter };
                let is_accepted = self.barrier.leader.batcher.record_subscribers(from, &counts.into());
                PeerResponse::Accepted(message::Accepted { is_accepted })
            }
            PeerRequest::Unparked(message::Unparked { sender, sequence, replies }) => {
                let is_accepted = self.barrier.replica.settlements.settle_parked(sender, sequence, replies);
                PeerResponse::Accepted(message::Accepted { is_accepted })
            }
            PeerRequest::KillScript(_) => PeerResponse::Accepted(message::Accepted {
                is_accepted: self.barrier.leader.batcher.scripts.kill(),
            }),
            PeerRequest::StatsRequest(request) => self.call_service(Topic::Stats, request).await?,
            PeerRequest::Probe(request) => self.call_service(Topic::Probe, request).await?,
            PeerRequest::ClientsRequest(request) => self.call_service(Topic::Clients, request).await?,
            PeerRequest::SyncLog(request) => {
                PeerResponse::Accepted(message::Accepted { is_accepted: self.sync_log(request).await })
            }
            PeerRequest::Diverged(diverged) => {
                self.members.has_diverged(&diverged);
                PeerResponse::Received(message::Received {})
            }
            PeerRequest::Hello(_)
            | PeerRequest::Promise(_)
            | PeerRequest::Join(_)
            | PeerRequest::Invite(_)
            | PeerRequest::MembershipQuery(_) => {
                return Err(Rejection::Malformed);
            }
        })
    }

    async fn call_service(&self, topic: Topic, request: Bytes) -> Result<PeerResponse, Rejection> {
        match self.upcalls.service().and_then(|service| service.handle_member(topic, request)) {
            Some(response) => Ok(topic.response(response.await)),
            // An empty response would mean that the command has run on all clients of this node.
            None if topic == Topic::Clients => Err(Rejection::Starting),
            None => Ok(topic.response(Bytes::new())),
        }
    }

    async fn sync_log(&self, request: message::SyncLog) -> bool {
        if request.rewrites_vote { self.members.log.rewrite_vote().await } else { sync_wal(&self.wal).await }
    }

    fn confirm(&self, confirm: message::Confirm) -> message::Confirmed {
        let vote = convert::from_vote(confirm.vote);
        let confirmed = self.barrier.hard_state.confirms(&vote) && !self.closing.load(Ordering::Relaxed);
        message::Confirmed { confirmed, clocks: clocks_message(self.barrier.time.clocks()) }
    }

    async fn heartbeat(&self, append: message::Append) -> Result<message::Appended, Rejection> {
        note(&self.barrier, &append);
        let request = convert::append_request(append).map_err(|_| Rejection::Malformed)?;
        let response = self.raft.append_entries(request);
        let response = match self.members.sync_latency.is_hung() {
            true => timeout(HUNG_CORE_TIMEOUT, response).await.map_err(|_| Rejection::HungDisk)?,
            false => response.await,
        };
        let response = response.map_err(|_| Rejection::Stopping)?;
        let clocks = Some(clocks_message(self.barrier.time.clocks()));
        let report = Some(Box::new(self.members.report()));
        Ok(message::Appended { report, ..convert::appended(&response, clocks) })
    }

    async fn install(
        &self,
        mut pieces: Streaming<message::SnapshotChunk>,
    ) -> Result<message::Installed, String> {
        let first = pieces
            .next()
            .await
            .ok_or("the snapshot stream is empty")?
            .map_err(|status| status.to_string())?;
        let vote = convert::from_vote(first.vote.ok_or("the first chunk has no vote")?);
        if let Some(promised) = self.barrier.hard_state.promised().filter(|promised| *promised > vote) {
            return Ok(message::Installed { vote: convert::vote(&promised) });
        }
        let snapshots = self.snapshots.clone();
        let length = first.length;
        tracing::info!(bytes = length, "this node receives a snapshot");
        let mut receiving = blocking(move || snapshots.receive(length)).await?;
        while let Some(piece) = pieces.next().await {
            let piece = piece.map_err(|status| status.to_string())?;
            receiving = blocking(move || receiving.write(&piece.bytes).map(|()| receiving)).await?;
        }
        let snapshots = self.snapshots.clone();
        let snapshot = blocking(move || snapshots.accept(receiving)).await?;
        let response = self.raft.install_full_snapshot(vote, snapshot).await;
        let response = response.map_err(|error| error.to_string())?;
        tracing::info!(bytes = length, "this node has installed a snapshot");
        Ok(message::Installed { vote: convert::vote(&response.vote) })
    }

    async fn read_index(&self, from: u64, read: message::ReadIndex) -> message::ReadableFrom {
        let deadline = Instant::now() + Duration::from_millis(read.left_ms);
        let promised = read.promised.map(convert::from_vote);
        let pass = match self.barrier.read_point_for(from, promised) {
            None if self.barrier.leader.batcher.term().is_some() => {
                self.barrier.read_index(read.lease, deadline).await.ok()
            }
            pass => pass,
        };
        self.roster.tell_commit(from);
        pass.map_or_else(message::ReadableFrom::default, |pass| message::ReadableFrom {
            index: pass.index,
            stamp_ms: pass.stamp.unwrap_or_else(|| self.barrier.time.now()).0,
        })
    }

    fn take_notes(&self, notes: &message::Notes) {
        let touches = notes.touches.as_chunks().0.iter().filter_map(|&[slot, version]| {
            Some(Touch { slot: Slot(u32::try_from(slot).ok()?), version: Version(version) })
        });
        self.touches.add(touches);
        if notes.tick {
            self.barrier.leader.batcher.tick();
        }
        if let Some(fence) = notes.fence {
            self.barrier.leader.batcher.fence(fence.into());
        }
    }

    /// Proposes forwarded transactions as the leader.
    fn forward(&self, from: u64, forward: Forward) -> Result<BoxStream<'static, Forwarded>, Rejection> {
        let Ok(LogEntry { level, transactions, .. }) = codec::decode(&forward.entry) else {
            return Err(Rejection::Malformed);
        };
        // The sender may have applied a raise of the level before this leader. An entry of the old level cannot
        // hold commands of the new one, and no node could ever apply it.
        if level > self.barrier.replica.level() {
            return Err(Rejection::Level);
        }
        let mut reads = vec![Vec::new(); transactions.len()];
        for ReadAt { transaction, before, query } in &forward.reads {
            let place = reads.get_mut(*transaction as usize).ok_or(Rejection::Malformed)?;
            place.push((*before as usize, query.query().ok_or(Rejection::Malformed)?));
        }
        let mut traces = vec![None; transactions.len()];
        for TransactionTrace { transaction, context } in &forward.traces {
            // An invalid trace context is ignored.
            if let Some(place) = traces.get_mut(*transaction as usize) {
                *place = Context::from_bytes(context);
            }
        }
        let now = Instant::now();
        let left_ms = forward.left_ms.into_iter().chain(std::iter::repeat(0));
        let writes = transactions.into_iter().zip(reads).zip(traces).zip(left_ms).enumerate();
        let writes = writes.map(|(place, (((transaction, reads), trace), left_ms))| ForwardedWrite {
            transaction,
            reads,
            tag: forward.tags.as_ref().and_then(|tags| tags.get(place)),
            deadline: now + Duration::from_millis(left_ms),
            trace,
        });
        if !forward.batches.is_empty() {
            return self.evaluate(from, writes.zip(forward.batches));
        }
        let results = Arc::clone(&self.barrier.leader.batcher).write_many(writes.collect());
        Ok(results.flat_map(|(place, result)| stream::iter(bounded_frames(place as u32, result))).boxed())
    }

    /// Runs forwarded batches in rounds.
    fn evaluate(
        &self,
        from: u64,
        batches: impl Iterator<Item = (ForwardedWrite, message::BatchMessage)>,
    ) -> Result<BoxStream<'static, Forwarded>, Rejection> {
        let results = FuturesUnordered::new();
        for (place, (ForwardedWrite { transaction, tag, deadline, trace, .. }, message)) in
            batches.enumerate()
        {
            let batch = Arc::new(message.decode(transaction).ok_or(Rejection::Malformed)?);
            let (barrier, stages) =
                (Arc::clone(&self.barrier), trace.map(|request| Stages::of(request, "queue")));
            results.push(async move {
                let options = WriteOptions { tag, ..WriteOptions::until(deadline) };
                let attempt = batch.terms.turn.zip(tag);
                let replies = match barrier.leader.batcher.evaluate(batch, &options, stages).await {
                    Ok(mut evaluated) => {
                        if let Some((attempt, later)) = attempt.zip(evaluated.later.take()) {
                            tokio::spawn(boxed(parked::respond(
                                Arc::clone(&barrier.leader),
                                from,
                                attempt,
                                later,
                            )));
                        }
                        barrier.confirm_round(evaluated, deadline).await
                    }
                    Err(error) => Err(error),
                };
                reply_frames(place as u32, replies)
            });
        }
        Ok(results.flat_map(stream::iter).boxed())
    }
}

/// Takes cluster time and commit index from an append, if this node accepts its sender as the leader.
pub(super) fn note(barrier: &ReadBarrier, append: &message::Append) {
    if !barrier.hard_state.confirms(&convert::from_vote(append.vote)) {
        return;
    }
    barrier.hard_state.election_timer.note_leader();
    if let Some(stamp_ms) = append.stamp_ms {
        barrier.time.note_leader_stamp(Timestamp(stamp_ms));
        barrier.time.note_offset(ClockOffset::from_millis(append.clock_offset_ms()));
    }
    if append.takes_transactions {
        barrier.leader.transactions_term.store(append.vote.term, Ordering::Relaxed);
    }
    if append.entries.is_empty() {
        barrier.leader.roster.set_quorum_lost(append.quorum_lost);
    }
    if let Some(commit) = &append.commit {
        barrier.hard_state.note_committed(commit.index);
    }
}

/// Runs `work`, which waits for a disk, on a thread for blocking work.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, crate::storage::snapshot::Error> + Send + 'static,
) -> Result<T, String> {
    let done = spawn_blocking(work).await;
    done.map_err(|panic| panic.to_string())?.map_err(|error| error.to_string())
}
