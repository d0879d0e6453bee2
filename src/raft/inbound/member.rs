//! [`MemberHandles`]: responds to the messages that only a member of the cluster gets.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use futures_util::StreamExt;
use tokio::time::{Duration, Instant, timeout};
use tonic::Streaming;

use crate::model::{ClockOffset, Slot, Timestamp, Touch, Version};
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::admission::DiskSpace;
use crate::raft::admission::MemoryLimit;
use crate::raft::consensus::Raft;
use crate::raft::consensus::outbound::Roster;
use crate::raft::consensus::outbound::{clocks_message, convert};
use crate::raft::health::Health;
use crate::raft::log::GroupLog;
use crate::raft::log::HardState;
use crate::raft::log::sync_wal;
use crate::raft::membership::LocalReport;
use crate::raft::membership::Members;
use crate::raft::parts::Parts;
use crate::raft::peer::Rejection;
use crate::raft::peer::message::{self, PeerRequest, PeerResponse, Topic};
use crate::raft::read::LeaderTracker;
use crate::raft::read::ReadBarrier;
use crate::raft::replica::LruSample;
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::raft::time::ClusterTime;
use crate::raft::upcalls::Upcalls;
use crate::raft::write::Batcher;
use crate::raft::write::Rounds;
use crate::storage::wal::Wal;

/// Beside a hung disk, the raft core has this long for a heartbeat. It handles none while it waits for a vote or a truncation,
/// and the leader could not tell that from a broken network.
const HUNG_CORE_TIMEOUT: Duration = Duration::from_millis(300);

/// The parts of a member that respond to messages.
pub(crate) struct MemberHandles {
    pub(super) node: u64,
    pub(super) raft: Raft,
    pub(super) roster: Roster,
    pub(super) hard_state: Arc<HardState>,
    log: GroupLog,
    pub(super) replica: Arc<Replica>,
    snapshots: Snapshots,
    pub(super) time: Arc<ClusterTime>,
    pub(super) wal: Wal,
    leader: Arc<LeaderTracker>,
    pub(super) barrier: Arc<ReadBarrier>,
    pub(super) batcher: Arc<Batcher>,
    rounds: Arc<Rounds>,
    pub(super) memory: Arc<MemoryLimit>,
    pub(super) disks: Arc<DiskSpace>,
    pub(super) members: Arc<Members>,
    report: Arc<LocalReport>,
    touches: Arc<LruSample>,
    pub(super) health: Arc<Health>,
    upcalls: Arc<Upcalls>,
    pub(super) lease: Duration,
    pub(super) quiet_until: Option<Instant>,
    /// Most bytes of entries that are accepted and not on disk yet.
    pub(super) max_unflushed_bytes: u32,
    /// Whether the last entries were rejected because the disk is full.
    pub(super) was_rejected: AtomicBool,
}

impl MemberHandles {
    pub(crate) fn new(parts: &Parts) -> MemberHandles {
        MemberHandles {
            node: parts.core.node,
            raft: parts.core.raft.clone(),
            roster: parts.core.roster.clone(),
            hard_state: parts.core.hard_state.clone(),
            log: parts.core.log.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            time: parts.core.time.clone(),
            wal: parts.wal.clone(),
            leader: parts.leader.clone(),
            barrier: parts.barrier.clone(),
            batcher: parts.batcher.clone(),
            rounds: parts.rounds.clone(),
            memory: parts.memory.clone(),
            disks: parts.disks.clone(),
            members: parts.members.clone(),
            report: parts.report.clone(),
            touches: parts.touches.clone(),
            health: parts.health.clone(),
            upcalls: parts.upcalls.clone(),
            lease: parts.lease,
            quiet_until: parts.quiet_until,
            max_unflushed_bytes: 2 * parts.sizer.sizing().replication_bytes(),
            was_rejected: AtomicBool::new(false),
        }
    }

    pub(super) async fn handle(&self, from: u64, ask: PeerRequest) -> Result<PeerResponse, Rejection> {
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
                let is_accepted = self.rounds.record_subscribers(from, &counts.into());
                PeerResponse::Accepted(message::Accepted { is_accepted })
            }
            PeerRequest::Unparked(message::Unparked { sender, sequence, replies }) => {
                let is_accepted = self.replica.settlements.settle_parked(sender, sequence, replies);
                PeerResponse::Accepted(message::Accepted { is_accepted })
            }
            PeerRequest::KillScript(_) => {
                PeerResponse::Accepted(message::Accepted { is_accepted: self.rounds.kill_script() })
            }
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
        if request.rewrites_vote { self.log.rewrite_vote().await } else { sync_wal(&self.wal).await }
    }

    fn confirm(&self, confirm: message::Confirm) -> message::Confirmed {
        let vote = convert::from_vote(confirm.vote);
        let confirmed = self.hard_state.confirms(&vote) && !self.health.is_closing();
        message::Confirmed { confirmed, clocks: clocks_message(self.time.clocks()) }
    }

    async fn heartbeat(&self, append: message::Append) -> Result<message::Appended, Rejection> {
        self.note(&append);
        let request = convert::append_request(append).map_err(|_| Rejection::Malformed)?;
        let response = self.raft.append_entries(request);
        let response = match self.report.sync_latency().is_hung() {
            true => timeout(HUNG_CORE_TIMEOUT, response).await.map_err(|_| Rejection::HungDisk)?,
            false => response.await,
        };
        let response = response.map_err(|_| Rejection::Stopping)?;
        let clocks = Some(clocks_message(self.time.clocks()));
        let report = Some(Box::new(self.report.message()));
        Ok(message::Appended { report, ..convert::appended(&response, clocks) })
    }

    pub(super) async fn install(
        &self,
        mut pieces: Streaming<message::SnapshotChunk>,
    ) -> Result<message::Installed, String> {
        let first = pieces
            .next()
            .await
            .ok_or("the snapshot stream is empty")?
            .map_err(|status| status.to_string())?;
        let vote = convert::from_vote(first.vote.ok_or("the first chunk has no vote")?);
        if let Some(promised) = self.hard_state.promised().filter(|promised| *promised > vote) {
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
            None if self.batcher.term().is_some() => self.barrier.read_index(read.lease, deadline).await.ok(),
            pass => pass,
        };
        self.roster.tell_commit(from);
        pass.map_or_else(message::ReadableFrom::default, |pass| message::ReadableFrom {
            index: pass.index,
            stamp_ms: pass.stamp.unwrap_or_else(|| self.time.now()).0,
        })
    }

    fn take_notes(&self, notes: &message::Notes) {
        let touches = notes.touches.as_chunks().0.iter().filter_map(|&[slot, version]| {
            Some(Touch { slot: Slot(u32::try_from(slot).ok()?), version: Version(version) })
        });
        self.touches.add(touches);
        if notes.tick {
            self.batcher.tick();
        }
        if let Some(fence) = notes.fence {
            self.batcher.fence(fence.into());
        }
    }

    /// Takes cluster time and commit index from an append, if this node accepts its sender as the leader.
    pub(super) fn note(&self, append: &message::Append) {
        if !self.hard_state.confirms(&convert::from_vote(append.vote)) {
            return;
        }
        self.hard_state.election_timer.note_leader();
        if let Some(stamp_ms) = append.stamp_ms {
            self.time.note_leader_stamp(Timestamp(stamp_ms));
            self.time.note_offset(ClockOffset::from_millis(append.clock_offset_ms()));
        }
        if append.takes_transactions {
            self.leader.note_takes_transactions(append.vote.term);
        }
        if append.entries.is_empty() {
            self.roster.set_quorum_lost(append.quorum_lost);
        }
        if let Some(commit) = &append.commit {
            self.hard_state.note_committed(commit.index);
        }
    }
}

/// Runs `work`, which waits for a disk, on a thread for blocking work.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, crate::storage::snapshot::Error> + Send + 'static,
) -> Result<T, String> {
    let done = spawn_blocking(work).await;
    done.map_err(|panic| panic.to_string())?.map_err(|error| error.to_string())
}
