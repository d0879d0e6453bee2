//! Sends a snapshot to a member that needs entries which the log no longer has.

use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use tokio::time::sleep;

use super::convert;
use super::network::PeerNetwork;
use crate::boxed::spawn_blocking;
use crate::raft::peer::{CallError, message};
use crate::raft::types::Vote;
use crate::snapshot::Sending;

/// Bytes of a snapshot in one message.
const CHUNK_BYTES: usize = 1 << 20;

/// The timeout of a snapshot allows for a link as slow as this.
const MIN_BYTES_PER_SECOND: u64 = 1 << 20;

/// How often the leader checks whether the member answers.
const PRESENCE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

impl PeerNetwork {
    /// Waits until a member answers and the back-off after the last failed snapshot is over. `index` is the
    /// end of the snapshot, and `bytes` its size.
    ///
    /// # Errors
    /// There is a newer snapshot. It is sent instead, since it may fit where the last one did not.
    pub(super) async fn ready_for_snapshot(&self, index: u64, bytes: u64) -> Result<(), CallError> {
        let backoff = self.backoff();
        loop {
            let is_heard = self.roster.last_answer(self.id).is_some_and(|at| backoff.is_present(at));
            let free_bytes = self.roster.report(self.id).and_then(|report| report.free_disk_bytes);
            if is_heard && backoff.try_start(free_bytes.is_some_and(|free_bytes| free_bytes < bytes)) {
                return Ok(());
            }
            if is_heard && self.snapshots.index() > Some(index) {
                backoff.reset_delay();
                return Err(CallError::Unsent("there is a newer snapshot".into()));
            }
            sleep(PRESENCE_CHECK_INTERVAL).await;
        }
    }

    pub(super) async fn send_snapshot(
        &self,
        vote: &Vote,
        sending: Sending,
        patience: Duration,
    ) -> Result<message::Installed, CallError> {
        let handle = self.handle()?;
        let bytes = sending.bytes();
        if self.backoff().reason().is_none() {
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
