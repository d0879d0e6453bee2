//! [`Backups`]: assembles the backup of all shards.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::lender::Lender;
use super::loan::Loan;
use super::status::BackupStatus;
use super::stream::{Backup, send};
use crate::model::Phase;
use crate::platform::boxed::{boxed, join_all};
use crate::raft::{Node, Taken};
use crate::service::access::AuditTrail;
use crate::service::error::Error;
use crate::service::shards::Shards;
use crate::storage::snapshot::{Listing, archive_header, is_partition};

/// How often the snapshots are taken before a backup fails because hash slots move.
const MAX_ATTEMPTS: usize = 5;

/// The pause before the second attempt. It doubles with each further one.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(200);

const MOVING: &str =
    "hash slots keep moving between the snapshots of the shards: try again after the moves, or cancel them";

/// The backups of one node.
pub(crate) struct Backups {
    pub(crate) lender: Arc<Lender>,
    pub(super) shards: Arc<Shards>,
    pub(super) node: Arc<Node>,
    pub(super) audit: Arc<AuditTrail>,
    pub(super) status: Arc<Mutex<Option<BackupStatus>>>,
}

impl Backups {
    pub(crate) fn new(node: Arc<Node>, shards: Arc<Shards>, audit: Arc<AuditTrail>) -> Backups {
        Backups { lender: Arc::new(Lender::new(node.clone())), shards, node, audit, status: Arc::default() }
    }

    /// `None` unless this node follows a schedule.
    pub(crate) fn scheduled(&self) -> Option<BackupStatus> {
        self.status.lock().clone()
    }

    /// Takes a backup of all keys, and begins to hand it out.
    pub(crate) async fn take(&self) -> Result<Backup, Error> {
        if self.is_alone() {
            let snapshot = self.lender.snapshot().await?;
            // A node that lags may have learned of other shards meanwhile.
            if self.is_alone() {
                return Ok(Backup::begin(snapshot));
            }
        }
        for attempt in 0..MAX_ATTEMPTS {
            if attempt > 0 {
                sleep(MIN_RETRY_DELAY * (1 << (attempt - 1))).await;
            }
            if let Some(loans) = self.borrow_all().await? {
                return Ok(begin_archive(loans));
            }
        }
        Err(Error::Conflict(MOVING.into()))
    }

    /// Takes a backup of this node's own state. It needs no leader, and has no keys of other shards.
    pub(crate) async fn take_local(&self) -> Result<Backup, Error> {
        self.lender.local_snapshot().await.map(Backup::begin)
    }

    fn is_alone(&self) -> bool {
        self.shards.known().is_none_or(|map| map.catalog.shards.iter().all(|shard| self.shards.is_own(shard)))
    }

    /// The snapshots of all shards, in the order of their ids. `None` if the map has changed in between.
    async fn borrow_all(&self) -> Result<Option<Vec<Loan>>, Error> {
        let map = self.shards.map()?;
        // A joining shard has no keys, and perhaps no id yet.
        let shards = || map.catalog.shards.iter().filter(|shard| shard.phase != Phase::Joining);
        let taken = shards()
            .map(|shard| Loan::take(Arc::clone(&self.lender), Arc::clone(&self.shards), shard.clone()));
        let taken = join_all(taken).await;
        let newest = self.shards.known().ok_or(Error::Internal)?;
        let (mut loans, mut failure) = (Vec::new(), None);
        for (shard, loan) in shards().zip(taken) {
            match loan {
                Ok(loan) => loans.push(loan),
                // The shard has been removed or replaced.
                Err(_) if newest.catalog.shards.iter().all(|listed| listed.cluster != shard.cluster) => {}
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        if failure.is_none() && is_partition(&loans.iter().map(|loan| &loan.state).collect::<Vec<_>>()) {
            return Ok(Some(loans));
        }
        close_all(loans, false).await;
        failure.map_or(Ok(None), Err)
    }
}

/// Begins to hand out the archive of these snapshots. It is described as the first one, that of shard 0.
fn begin_archive(loans: Vec<Loan>) -> Backup {
    let listing = |loan: &Loan| {
        let Taken { cluster, index, bytes, .. } = loan.taken;
        Listing { shard: loan.state.id, cluster, index, bytes }
    };
    let header = Bytes::from(archive_header(&loans.iter().map(listing).collect::<Vec<_>>()));
    let bytes = header.len() as u64 + loans.iter().map(|loan| loan.taken.bytes).sum::<u64>();
    let (backup, sender) = Backup::channel(Taken { bytes, ..loans[0].taken });
    // The task ends by itself: with the archive, with its reader, or when the reader stalls.
    tokio::spawn(boxed(async move {
        let is_complete = send(&sender, header).await && hand_out(&loans, &sender).await;
        drop(sender);
        close_all(loans, is_complete).await;
    }));
    backup
}

/// Sends the snapshots one after the other. Returns whether all were sent.
async fn hand_out(loans: &[Loan], sender: &mpsc::Sender<Bytes>) -> bool {
    for loan in loans {
        let mut offset = 0;
        while offset < loan.taken.bytes {
            let piece = match loan.piece(offset).await {
                Ok(piece) => piece,
                Err(error) => {
                    tracing::warn!(%error, "a backup was aborted: the snapshot of a shard could not be read");
                    return false;
                }
            };
            offset += piece.len() as u64;
            if !send(sender, piece).await {
                return false;
            }
        }
    }
    true
}

async fn close_all(loans: Vec<Loan>, is_complete: bool) {
    join_all(loans.into_iter().map(|loan| loan.close(is_complete))).await;
}
