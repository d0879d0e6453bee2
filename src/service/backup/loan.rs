//! [`Loan`]: the snapshot of one shard, which a member of that shard holds open for this node.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use super::lender::{IDLE_TIMEOUT, Lender};
use crate::model::codec::decode_shard_state;
use crate::model::{Address, Shard, ShardId, ShardState};
use crate::platform::boxed::boxed;
use crate::raft::Taken;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{BackupRequest, BackupStep, ShardCall};
use crate::service::shards::{Shards, reply_of};

/// How long a shard may take for its snapshot. A lost connection ends the wait earlier.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(3_600);

/// How long a piece may take. It outlasts an election, during which the lender serves nothing.
const PIECE_TIMEOUT: Duration = Duration::from_secs(15);

const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// How often the lender is asked to keep the snapshot open.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(IDLE_TIMEOUT.as_secs() / 6);

/// A task keeps the snapshot open while the others are taken and read. Dropping this closes it.
pub(super) struct Loan {
    pub(super) taken: Taken,
    /// The state of the shard in the snapshot.
    pub(super) state: ShardState,
    holder: Holder,
    id: u64,
    close: oneshot::Sender<bool>,
    renewal: JoinHandle<()>,
}

/// The node that holds a snapshot.
#[derive(Clone)]
enum Holder {
    Here(Arc<Lender>),
    /// The shard lists only the member that holds the snapshot.
    Elsewhere(Arc<Shards>, Shard),
}

impl Loan {
    /// Makes a shard take a snapshot. The error names the shard.
    pub(super) async fn take(lender: Arc<Lender>, shards: Arc<Shards>, shard: Shard) -> Result<Loan, Error> {
        let id = shard.id;
        // A task of its own, so that the snapshot is closed even if the client goes away meanwhile.
        let loan = tokio::spawn(boxed(Loan::borrow(lender, shards, shard))).await;
        loan.unwrap_or(Err(Error::Internal)).map_err(|error| name_shard(id, error))
    }

    async fn borrow(lender: Arc<Lender>, shards: Arc<Shards>, shard: Shard) -> Result<Loan, Error> {
        let started = Instant::now();
        let (held, holder) = if shards.is_own(&shard) {
            (lender.lend().await?, Holder::Here(lender))
        } else {
            let reply = shards
                .call(&Context::of_node(started + SNAPSHOT_TIMEOUT), &shard, ShardCall::TakeBackup(()))
                .await?;
            let held = reply_of!(reply, Backup)?;
            let members = vec![Address { node: held.node, peer: held.address.clone(), redis: String::new() }];
            (held, Holder::Elsewhere(shards, Shard { members, ..shard }))
        };
        let (close, closed) = oneshot::channel();
        let renewal = tokio::spawn(boxed(holder.clone().renew(held.id, closed)));
        let state = decode_shard_state(&held.state).map_err(|_| Error::unexpected("the state of a shard"))?;
        let taken = held.taken.decode_taken(started.elapsed());
        Ok(Loan { taken, state, holder, id: held.id, close, renewal })
    }

    /// The piece at `offset`, which is the end of the one before. It is not empty, and ends within the snapshot.
    pub(super) async fn piece(&self, offset: u64) -> Result<Bytes, Error> {
        let request = BackupRequest { id: self.id, step: Some(BackupStep::Read(offset)) };
        let deadline = Instant::now() + PIECE_TIMEOUT;
        loop {
            match self.holder.ask(request, deadline).await {
                Ok(piece) if (1..=self.taken.bytes - offset).contains(&(piece.len() as u64)) => {
                    return Ok(piece);
                }
                Ok(_) => return Err(Error::unexpected("a piece of a backup")),
                Err(Error::ShardDown(_)) if Instant::now() + RETRY_DELAY < deadline => {
                    sleep(RETRY_DELAY).await
                }
                Err(error) => return Err(name_shard(self.state.id, error)),
            }
        }
    }

    /// Closes the snapshot, and waits for the lender. The shard counts a complete backup as its last one.
    pub(super) async fn close(self, is_complete: bool) {
        _ = self.close.send(is_complete);
        _ = self.renewal.await;
    }
}

impl Holder {
    async fn ask(&self, request: BackupRequest, deadline: Instant) -> Result<Bytes, Error> {
        match self {
            Holder::Here(lender) => lender.answer(request).await,
            Holder::Elsewhere(shards, shard) => {
                reply_of!(
                    shards.call(&Context::of_node(deadline), shard, ShardCall::Backup(request)).await?,
                    Piece
                )
            }
        }
    }

    /// Keeps a snapshot open until it is closed. A failure shows at the next piece.
    async fn renew(self, id: u64, mut closed: oneshot::Receiver<bool>) {
        let is_complete = loop {
            if let Ok(is_complete) = timeout(RENEWAL_INTERVAL, &mut closed).await {
                break is_complete.unwrap_or(false);
            }
            _ = self.ask(BackupRequest { id, step: None }, Instant::now() + RENEWAL_INTERVAL).await;
        };
        let close = BackupRequest { id, step: Some(BackupStep::Close(is_complete)) };
        _ = self.ask(close, Instant::now() + CLOSE_TIMEOUT).await;
    }
}

fn name_shard(id: ShardId, error: Error) -> Error {
    match error {
        Error::NoLeader | Error::ShardDown(_) => Error::ShardDown(id.0),
        Error::Conflict(reason) => Error::Conflict(format!("shard {id}: {reason}").into()),
        Error::OutOfDisk => {
            tracing::warn!(shard = id.0, "a backup failed: the disk of a shard has no space for a snapshot");
            Error::OutOfDisk
        }
        error => Error::Unreachable(format!("shard {id}: {error}")),
    }
}
