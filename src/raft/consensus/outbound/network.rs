//! openraft's connections to other members.
//!
//! After a failure the next attempt must wait, or it would fail again at once. Each connection waits in [`PeerBackoff`],
//! which also keeps the reason for the operator, and openraft's own back-off is zero.
//!
//! openraft reads a stream that it has closed to its end. So acknowledgements can arrive after their term, and the roster
//! and the grants check the term of each.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;

use futures_util::stream::BoxStream;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use openraft::base::BoxFuture;
use openraft::error::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::SnapshotOf;
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use tokio::time::Instant;

use super::heartbeat::HeartbeatSender;
use super::progress::Progress;
use super::replication_spans::ReplicationSpans;
use super::rollback::RollbackDetector;
use super::roster::{PeerHandle, Roster};
use super::spare::Spare;
use super::{commits, convert};
use crate::model::member::Member;
use crate::platform::boxed::boxed;
use crate::raft::log::{EntryTraces, HardState};
use crate::raft::peer::message::{self, PeerRequest, PeerResponse};
use crate::raft::peer::{CallError, Messages, PeerBackoff, Purpose, Rejection, Window};
use crate::raft::snapshots::{SnapshotFile, Snapshots};
use crate::raft::time::ClusterTime;
use crate::raft::types::{TypeConfig, Vote};

/// A voter syncs its vote before it responds. A late response still counts, unless a new campaign has begun.
const VOTE_TIMEOUT: Duration = Duration::from_secs(5);

/// Makes connections to members.
pub(crate) struct NetworkFactory {
    pub(crate) roster: Roster,
    pub(crate) time: Arc<ClusterTime>,
    pub(crate) hard_state: Arc<HardState>,
    pub(crate) snapshots: Snapshots,
    pub(crate) traces: Arc<EntryTraces>,
    /// Most bytes of entries under way to a follower.
    pub(crate) window_bytes: u32,
    /// After a heartbeat, a member votes for no other candidate for this time.
    pub(crate) lease: Duration,
}

/// openraft's connection to one member, for one purpose.
pub(crate) struct PeerNetwork {
    pub(super) id: u64,
    purpose: Purpose,
    pub(super) roster: Roster,
    time: Arc<ClusterTime>,
    pub(super) hard_state: Arc<HardState>,
    pub(super) snapshots: Snapshots,
    traces: Arc<EntryTraces>,
    window_bytes: u32,
    lease: Duration,
}

impl NetworkFactory {
    fn peer(&self, id: u64, member: &Member, purpose: Purpose) -> PeerNetwork {
        // The address is looked up at each attempt, because the member may move while this node leads.
        self.roster.note_member(id, member);
        let roster = self.roster.clone();
        let time = Arc::clone(&self.time);
        let snapshots = self.snapshots.clone();
        let hard_state = Arc::clone(&self.hard_state);
        let traces = Arc::clone(&self.traces);
        PeerNetwork {
            id,
            purpose,
            roster,
            time,
            hard_state,
            snapshots,
            traces,
            window_bytes: self.window_bytes,
            lease: self.lease,
        }
    }
}

impl RaftNetworkFactory<TypeConfig> for NetworkFactory {
    type Network = PeerNetwork;

    async fn new_client(&mut self, id: u64, member: &Member) -> PeerNetwork {
        self.peer(id, member, Purpose::Entries)
    }

    async fn new_heartbeat_client(&mut self, id: u64, member: &Member) -> PeerNetwork {
        self.peer(id, member, Purpose::Heartbeats)
    }

    async fn new_snapshot_client(&mut self, id: u64, member: &Member) -> PeerNetwork {
        self.peer(id, member, Purpose::Snapshots)
    }
}

impl PeerNetwork {
    pub(super) fn handle(&self) -> Result<PeerHandle, CallError> {
        self.roster.handle(self.id).ok_or_else(|| CallError::Unsent("no address is known".into()))
    }

    fn backoff(&self) -> Arc<PeerBackoff> {
        self.roster.backoff(self.id, self.purpose)
    }

    async fn ask(&self, ask: PeerRequest) -> Result<PeerResponse, CallError> {
        self.handle()?.call(ask, VOTE_TIMEOUT).await
    }

    async fn request_vote(&self, ask: PeerRequest) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        // Records only the reason of a failure. Elections have their own timing.
        let backoff = self.roster.backoff(self.id, Purpose::Votes);
        match self.ask(ask).await.inspect_err(|e| backoff.failed(e)).map_err(failed)? {
            PeerResponse::VoteReply(verdict) => {
                backoff.succeeded();
                self.time.note_clocks(self.id, convert::clocks_from(verdict.clocks));
                self.roster.note_disk(self.id, verdict.out_of_disk);
                Ok(convert::vote_response(verdict))
            }
            _ => Err(unexpected_answer()),
        }
    }

    /// Opens a stream of entries. If it ends before openraft has finished, that counts as a failed attempt.
    async fn open<S>(&self, input: S, backoff: &Arc<PeerBackoff>) -> Result<Results, CallError>
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + Send + Unpin + 'static,
    {
        let handle = self.handle()?;
        if self.roster.rolled_back(self.id).is_some() {
            return Err(CallError::Refused(Rejection::RolledBack));
        }
        let progress = Arc::new(Progress::default());
        let sending = Arc::clone(&progress);
        let input = input.chain(Arc::clone(&progress).end());
        let window = Window::new(self.window_bytes);
        let time = Arc::clone(&self.time);
        let sent = window.clone();
        let peer = Arc::new(RollbackDetector::new(&self.roster, self.id, 0));
        let spare = Spare::new(self.id, self.roster.clone(), Arc::clone(&self.hard_state));
        let detector = Arc::clone(&peer);
        let hard_state = Arc::clone(&self.hard_state);
        let spans = ReplicationSpans::new(&self.traces, self.id);
        let answered_spans = Arc::clone(&spans);
        let (wanted, member) = (Arc::clone(handle.link().commit_wanted()), spare.clone());
        let appends = commits::with_entries(input, wanted, spare.watch(), move || member.is_awaited());
        let appends = appends.then(move |request| {
            detector.term.store(request.vote.leader_id.term, Ordering::Relaxed);
            sending.sent(request.prev_log_id.map_or(0, |id| id.index));
            let mut append = convert::append(&request, &time, &hard_state);
            if let Some(last) = append.entries.last() {
                append.wants_receipt =
                    hard_state.grants.wants_receipt(detector.id, append.vote.term, last.id.index);
            }
            spans.sent(&mut append);
            let sent = sent.clone();
            async move {
                sent.send(prost::Message::encoded_len(&append)).await;
                append
            }
        });
        let answers = self.without_receipts(handle.link().append(&handle.envelope, appends).await?, &peer);
        let note_result = self.result_recorder(Arc::clone(&progress), Arc::clone(backoff));
        let sender = Arc::clone(&peer);
        let results = answers.map(move |answer| {
            window.answered();
            answered_spans.answered();
            let result = answer.map_err(|status| CallError::of(&status)).and_then(|appended| {
                let result = convert::append_result(&appended);
                match &result {
                    Ok(matching) => peer.acknowledged(matching.as_ref().map_or(0, |id| id.index), &spare),
                    Err(AppendError::Conflict { log_id, .. }) => peer.check(log_id.index)?,
                    Err(AppendError::HigherVote(_)) => {}
                }
                Ok(result)
            });
            note_result(&result);
            result.map_err(failed)
        });
        Ok(self.after_holders(self.until_given_up(results.boxed(), progress, backoff), sender))
    }

    /// Returns a function that records each result of a stream in its progress and in the back-offs.
    fn result_recorder(
        &self,
        progress: Arc<Progress>,
        backoff: Arc<PeerBackoff>,
    ) -> impl Fn(&Result<AppendResult<TypeConfig>, CallError>) + Send + use<> {
        let of_snapshots = self.snapshot_backoff();
        move |result| {
            let stored_index = if let Ok(Ok(Some(stored))) = result { Some(stored.index) } else { None };
            let has_advanced = progress.answered(stored_index);
            match result {
                Ok(_) if progress.is_first() => {
                    backoff.succeeded();
                    // It no longer needs a snapshot that it has refused.
                    if has_advanced {
                        of_snapshots.succeeded();
                    }
                }
                Ok(_) => {}
                Err(error) => backoff.failed(error),
            }
        }
    }

    /// Ends the results with an error if the member closes the stream early, or holds up a purge. Without the error, openraft
    /// would count the entries as in flight for ever, and never purge them.
    fn until_given_up(
        &self,
        results: Results,
        progress: Arc<Progress>,
        backoff: &Arc<PeerBackoff>,
    ) -> Results {
        let backoff = Arc::clone(backoff);
        let held_up = Box::pin(Arc::clone(&progress).holds_up_purge(self.roster.watch_purges()));
        let mut results = results.take_until(held_up);
        let mut has_ended = false;
        stream::poll_fn(move |context| {
            if has_ended {
                return Poll::Ready(None);
            }
            let next = std::task::ready!(results.poll_next_unpin(context));
            has_ended = next.is_none();
            if !has_ended || progress.is_complete() {
                return Poll::Ready(next);
            }
            let error = CallError::Lost(match results.take_result() {
                Some(()) => "the member is too slow, and the log no longer waits for it".into(),
                None => "the member closed the replication stream".into(),
            });
            backoff.failed(&error);
            Poll::Ready(Some(Err(failed(error))))
        })
        .boxed()
    }

    /// Passes the receipts of a lease holder to the grants. Raft must not count them: their entries are not on disk.
    fn without_receipts(
        &self,
        responses: Messages<message::Appended>,
        peer: &Arc<RollbackDetector>,
    ) -> Messages<message::Appended> {
        let hard_state = Arc::clone(&self.hard_state);
        let peer = Arc::clone(peer);
        let is_response = move |response: &message::Appended| {
            if let Some(index) = response.received {
                hard_state.grants.note_receipt(peer.id, peer.term.load(Ordering::Relaxed), index);
            }
            std::future::ready(response.received.is_none())
        };
        responses.try_filter(is_response).boxed()
    }

    /// Holds each acknowledgement back until the holders of read leases have its entries.
    fn after_holders(&self, results: Results, peer: Arc<RollbackDetector>) -> Results {
        let hard_state = Arc::clone(&self.hard_state);
        let next = |(mut results, hard_state, peer): (Results, Arc<HardState>, Arc<RollbackDetector>)| async move {
            let result = results.next().await?;
            if let Ok(Ok(Some(stored))) = &result {
                hard_state.grants.release(peer.id, peer.term.load(Ordering::Relaxed), stored.index).await;
            }
            Some((result, (results, hard_state, peer)))
        };
        stream::unfold((results, hard_state, peer), next).fuse().boxed()
    }
}

impl RaftNetworkV2<TypeConfig> for PeerNetwork {
    type SnapshotData = SnapshotFile;

    /// A heartbeat.
    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let quorum_lost = self.roster.quorum_lost();
        let append =
            message::Append { quorum_lost, ..convert::append(&request, &self.time, &self.hard_state) };
        let sender =
            HeartbeatSender { id: self.id, roster: self.roster.clone(), time: Arc::clone(&self.time) };
        sender.send(append, self.lease).await.map_err(failed)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<
        's,
        Result<BoxStream<'s, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>, RPCError<TypeConfig>>,
    >
    where
        S: Stream<Item = AppendEntriesRequest<TypeConfig>> + OptionalSend + Unpin + 'static,
    {
        if self.purpose == Purpose::Heartbeats {
            return stream_append_sequential(self, input, option);
        }
        let peer: &'s PeerNetwork = self;
        Box::pin(async move {
            let results = async move {
                let backoff = peer.backoff();
                backoff.ready().await;
                if peer.roster.is_stuck(peer.id) {
                    boxed(peer.prepare_full_member()).await;
                }
                peer.open(input, &backoff).await.unwrap_or_else(|error| {
                    backoff.failed(&error);
                    stream::iter([Err(failed(error))]).boxed()
                })
            };
            Ok(stream::once(results).flatten().boxed())
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        self.request_vote(PeerRequest::Vote(convert::vote_message(&request))).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let sent = Instant::now();
        let mut response = self.request_vote(PeerRequest::PreVote(convert::vote_message(&request))).await?;
        response.vote_granted &= !self.hard_state.election_timer.has_yielded_since(sent);
        Ok(response)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf<TypeConfig, SnapshotFile>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        tokio::pin!(cancel);
        // While it has no entries for a member, openraft opens a stream, and so a connection, for each commit.
        let _throttle = self.roster.backoff(self.id, Purpose::Entries).throttle();
        let index = snapshot.meta.last_log_id.as_ref().map_or(0, |id| id.index);
        let bytes = snapshot.snapshot.bytes;
        tokio::select! {
            ready = self.ready_for_snapshot(index, bytes) => ready.map_err(failed)?,
            closed = &mut cancel => return Err(StreamingError::Closed(closed)),
        }
        tokio::select! {
            installed = self.install(&vote, &snapshot, option.hard_ttl()) => {
                Ok(SnapshotResponse::new(convert::from_vote(installed.map_err(failed)?.vote)))
            }
            closed = &mut cancel => Err(StreamingError::Closed(closed)),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let transfer = PeerRequest::Transfer(convert::transfer(&request));
        match self.ask(transfer).await.map_err(failed)? {
            PeerResponse::Transferred(answer) => Ok(convert::transfer_response(answer, &request)),
            _ => Err(unexpected_answer()),
        }
    }

    /// No back-off by openraft: every connection has its own.
    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(Duration::ZERO)))
    }
}

/// The answers to a stream of entries, as openraft takes them.
type Results = BoxStream<'static, Result<AppendResult<TypeConfig>, RPCError<TypeConfig>>>;

/// Maps an error for openraft. If the member cannot be reached, openraft waits before the next attempt.
fn failed(error: CallError) -> RPCError<TypeConfig> {
    match error {
        CallError::Unsent(_) | CallError::Refused(_) => RPCError::Unreachable(Unreachable::new(&error)),
        CallError::Lost(_) => RPCError::Network(NetworkError::new(&error)),
    }
}

fn unexpected_answer() -> RPCError<TypeConfig> {
    failed(CallError::Lost("unexpected response".into()))
}
