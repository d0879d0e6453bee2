//! [`Lender`]: holds snapshots of this shard open for the nodes that assemble backups.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

use crate::model::codec::encode_shard_state;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::raft::{self, AdminError, Consistency, Node};
use crate::service::error::{Error, administration};
use crate::service::message::{BackupRequest, BackupStep, HeldBackup, TakenMessage};
use crate::storage::snapshot;

/// A snapshot is closed if no request for it arrives in this time.
pub(super) const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

const BARRIER_TIMEOUT: Duration = Duration::from_secs(5);

/// Length of a piece. Each takes a round trip between two shards.
const PIECE_BYTES: usize = 512 << 10;

const NOT_CURRENT: Error = Error::Unavailable(
    "this node cannot confirm that it has every acknowledged write: ask another node, or save this node's own state \
     with --local (local=true over HTTP)",
);

const NOT_HELD: Error = Error::Unavailable("the node no longer holds this snapshot");

/// A step, and the way back for its piece.
type Request = (Option<BackupStep>, oneshot::Sender<Bytes>);

/// The snapshots that one node holds open. A task owns each of them.
pub(crate) struct Lender {
    node: Arc<Node>,
    held: Mutex<BTreeMap<u64, mpsc::Sender<Request>>>,
}

impl Lender {
    pub(super) fn new(node: Arc<Node>) -> Lender {
        Lender { node, held: Mutex::default() }
    }

    /// Takes a snapshot with every acknowledged write of this cluster, for a download.
    pub(super) async fn snapshot(&self) -> Result<raft::Backup, Error> {
        self.node.backup().await.map_err(|error| match error {
            AdminError::Unavailable => NOT_CURRENT,
            error => failure(error),
        })
    }

    /// Takes a snapshot of the state that this node has applied.
    pub(super) async fn local_snapshot(&self) -> Result<raft::Backup, Error> {
        self.node.local_backup().await.map_err(failure)
    }

    /// Takes a snapshot with every acknowledged write of this shard, and holds it open.
    pub(crate) async fn lend(&self) -> Result<HeldBackup, Error> {
        self.node.reads().barrier(Consistency::Linearizable, Instant::now() + BARRIER_TIMEOUT).await?;
        let (backup, state) = read(self.snapshot().await?, |backup| backup.shard_state()).await?;
        let Some(state) = state.filter(|state| !state.is_detached) else {
            return Err(Error::Conflict("it must be readmitted first".into()));
        };
        // Random, so that the id of an earlier process names nothing.
        let id = getrandom::u64().map_err(|_| Error::Internal)?;
        let taken = TakenMessage::encode_taken(backup.taken());
        let (sender, requests) = mpsc::channel(1);
        tokio::spawn(boxed(hold(backup, requests)));
        let mut held = self.held.lock();
        held.retain(|_, sender| !sender.is_closed());
        held.insert(id, sender);
        let (node, address) = (self.node.identity().1, self.node.name().to_owned());
        Ok(HeldBackup { id, node, address, state: encode_shard_state(&state), taken })
    }

    /// Carries out a request about a snapshot that this node holds.
    pub(crate) async fn answer(&self, request: BackupRequest) -> Result<Bytes, Error> {
        let holder = self.held.lock().get(&request.id).cloned().ok_or(NOT_HELD)?;
        let (reply, piece) = oneshot::channel();
        holder.send((request.step, reply)).await.map_err(|_| NOT_HELD)?;
        piece.await.map_err(|_| NOT_HELD)
    }
}

fn failure(error: AdminError) -> Error {
    match error {
        AdminError::Busy => Error::Conflict("too many backups are in progress".into()),
        error => administration("backup", error),
    }
}

/// Serves the requests for one snapshot, until it is closed, idle or unreadable.
async fn hold(mut backup: raft::Backup, mut requests: mpsc::Receiver<Request>) {
    // The last piece, and its offset. A request is repeated if its response was lost.
    let (mut last, mut at) = (Bytes::new(), 0);
    while let Ok(Some((step, reply))) = timeout(IDLE_TIMEOUT, requests.recv()).await {
        match step {
            None => _ = reply.send(Bytes::new()),
            Some(BackupStep::Read(offset)) => {
                if offset == at + last.len() as u64 {
                    let Ok((back, piece)) = read(backup, |backup| backup.next(PIECE_BYTES)).await else {
                        return;
                    };
                    (backup, last, at) = (back, piece.into(), offset);
                }
                if offset == at {
                    _ = reply.send(last.clone());
                }
            }
            Some(BackupStep::Close(is_complete)) => {
                if is_complete {
                    backup.note_finished();
                }
                // The reply means that the place among the backups is free.
                drop(backup);
                _ = reply.send(Bytes::new());
                return;
            }
        }
    }
}

/// Reads from a snapshot off the runtime.
async fn read<T: Send + 'static>(
    mut backup: raft::Backup,
    work: impl FnOnce(&mut raft::Backup) -> Result<T, snapshot::Error> + Send + 'static,
) -> Result<(raft::Backup, T), Error> {
    let read = spawn_blocking(move || work(&mut backup).map(|result| (backup, result))).await;
    read.map_err(|_| Error::Unavailable("the node is not available"))?.map_err(|error| {
        tracing::error!(%error, "a backup could not be read completely");
        Error::Internal
    })
}
