//! Sends a snapshot to a member that needs entries which the log no longer has, or for which its disk has no space.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use openraft::vote::RaftLeaderId;
use tokio::time::sleep;

use super::convert;
use super::network::PeerNetwork;
use crate::platform::boxed::spawn_blocking;
use crate::raft::peer::{CallError, PeerBackoff, Purpose, message};
use crate::raft::snapshots::Snapshot;
use crate::raft::types::Vote;
use crate::storage::snapshot::Sending;

/// Bytes of a snapshot in one message.
const CHUNK_BYTES: usize = 1 << 20;

/// The timeout of a snapshot allows for a link as slow as this.
const MIN_BYTES_PER_SECOND: u64 = 1 << 20;

/// How often the leader checks whether the member answers.
const PRESENCE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The time that a member has to load a snapshot which it did not ask for, beside that of the transfer.
const OFFER_TIMEOUT: Duration = Duration::from_secs(60);

impl PeerNetwork {
    /// Waits until a member answers and the back-off after the last failed snapshot is over. `index` is the
    /// end of the snapshot, and `bytes` its size.
    ///
    /// # Errors
    /// There is a newer snapshot. It is sent instead, since it may fit where the last one did not.
    pub(super) async fn ready_for_snapshot(&self, index: u64, bytes: u64) -> Result<(), CallError> {
        let backoff = self.snapshot_backoff();
        loop {
            let is_heard = self.roster.last_answer(self.id).is_some_and(|at| backoff.is_present(at));
            if is_heard && self.try_start_snapshot(bytes) {
                return Ok(());
            }
            if is_heard && self.snapshots.index() > Some(index) {
                backoff.reset_delay();
                return Err(CallError::Unsent("there is a newer snapshot".into()));
            }
            sleep(PRESENCE_CHECK_INTERVAL).await;
        }
    }

    pub(super) fn snapshot_backoff(&self) -> Arc<PeerBackoff> {
        self.roster.backoff(self.id, Purpose::Snapshots)
    }

    /// Whether a snapshot of `bytes` may start now. A transfer to a hung disk would only keep the file from being removed.
    fn try_start_snapshot(&self, bytes: u64) -> bool {
        let report = self.roster.report(self.id).unwrap_or_default();
        !report.has_hung_disk
            && self.snapshot_backoff().try_start(report.free_disk_bytes.is_some_and(|free| free < bytes))
    }

    /// Runs before a member with a full disk is sent entries again. The log may have no end of them, while the store has shrunk.
    /// So the member is offered the newest snapshot, which openraft would send only after a purge.
    pub(super) async fn prepare_full_member(&self) {
        // Entries would keep the member from electing another leader, as heartbeats do.
        while self.roster.are_heartbeats_paused() && self.own_vote().is_some() {
            sleep(PRESENCE_CHECK_INTERVAL).await;
        }
        let report = self.roster.report(self.id).filter(|report| report.out_of_disk);
        let (Some(report), Some(vote), Some(snapshot)) = (report, self.own_vote(), self.snapshots.current())
        else {
            return;
        };
        let is_newer = snapshot.meta.last_log_id.is_some_and(|id| id.index > report.applied);
        let is_heard =
            self.roster.last_answer(self.id).is_some_and(|at| self.snapshot_backoff().is_present(at));
        if is_newer && is_heard && self.try_start_snapshot(snapshot.snapshot.bytes) {
            // openraft counts the entries as in flight meanwhile, so a new purge ends the offer.
            let mut purges = self.roster.watch_purges();
            tokio::select! {
                // The back-off keeps a failure.
                _ = self.install(&vote, &snapshot, OFFER_TIMEOUT) => {}
                _ = purges.changed() => {}
            }
        }
    }

    /// The vote of this node, if it leads.
    fn own_vote(&self) -> Option<Vote> {
        self.hard_state
            .promised()
            .filter(|vote| vote.committed && *vote.leader_id.node_id() == self.roster.me().node)
    }

    /// Sends a snapshot, and records the result. The member has `patience` beside the time of the transfer.
    pub(super) async fn install(
        &self,
        vote: &Vote,
        snapshot: &Snapshot,
        patience: Duration,
    ) -> Result<message::Installed, CallError> {
        let bytes = snapshot.snapshot.bytes;
        self.roster.begin_catch_up(self.id, snapshot.meta.last_log_id.map_or(0, |id| id.index));
        let installed = match self.snapshots.send(&snapshot.snapshot).await {
            Err(error) => Err(CallError::Unsent(format!("it cannot be read: {error}"))),
            Ok(sending) => self.send_snapshot(vote, sending, patience).await,
        };
        match &installed {
            Ok(_) => {
                self.snapshot_backoff().reset();
                tracing::info!(to = self.id, bytes, "a member has installed a snapshot");
            }
            Err(error) => {
                // Log it once. `notices` repeats it.
                if self.snapshot_backoff().reason().is_none() {
                    tracing::warn!(to = self.id, bytes, %error, "a member has not installed a snapshot");
                }
                self.snapshot_backoff().failed(error);
                self.roster.abort_catch_up(self.id);
                self.snapshots.verify_current();
            }
        }
        installed
    }

    async fn send_snapshot(
        &self,
        vote: &Vote,
        sending: Sending,
        patience: Duration,
    ) -> Result<message::Installed, CallError> {
        let handle = self.handle()?;
        let bytes = sending.bytes();
        if self.snapshot_backoff().reason().is_none() {
            tracing::info!(to = self.id, bytes, "this node sends a snapshot");
        }
        // If reading fails, the stream ends early, and the receiver refuses the incomplete snapshot.
        let pieces = PeerNetwork::pieces(vote, sending).take_while(|piece| {
            if let Err(error) = piece {
                tracing::warn!(%error, "this node cannot read the snapshot that it sends");
            }
            std::future::ready(piece.is_ok())
        });
        let installing =
            handle.link().install(&handle.envelope, pieces.filter_map(|piece| async { piece.ok() }));
        let transfer_time = Duration::from_secs(bytes / MIN_BYTES_PER_SECOND);
        let installed = tokio::time::timeout(patience + transfer_time, installing).await;
        installed.unwrap_or_else(|_| Err(CallError::Lost("timed out".into())))
    }

    /// The pieces of a snapshot. Each is read when it is needed.
    fn pieces(
        vote: &Vote,
        sending: Sending,
    ) -> impl Stream<Item = Result<message::SnapshotChunk, String>> + Send + 'static + use<> {
        let head = message::SnapshotChunk {
            vote: Some(convert::vote(vote)),
            length: sending.bytes(),
            bytes: Default::default(),
        };
        let pieces = stream::unfold(Some(sending), |sending| async move {
            let mut sending = sending?;
            let read = spawn_blocking(move || (sending.next(CHUNK_BYTES), sending)).await;
            match read {
                Ok((Ok(bytes), _)) if bytes.is_empty() => None,
                Ok((Ok(bytes), sending)) => Some((
                    Ok(message::SnapshotChunk { vote: None, length: 0, bytes: bytes.into() }),
                    Some(sending),
                )),
                Ok((Err(error), _)) => Some((Err(error.to_string()), None)),
                Err(panic) => Some((Err(panic.to_string()), None)),
            }
        });
        stream::once(std::future::ready(Ok(head))).chain(pieces)
    }
}
