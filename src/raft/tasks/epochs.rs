//! [`Epochs`]: each leader begins an epoch, and one that may have lost writes raises the revision with it.
//!
//! Invariants, from level 11 on:
//!
//! * A leader whose [`Rewind`] is due serves nothing before that raise is committed.
//! * A node forgets the rewind only after it has caught up with a leader that serves. That leader has made the raise, or has
//!   never lost a write.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::model::{Operation, Principal, Timestamp, Transaction, Version};
use crate::platform::boxed::spawn_blocking;
use crate::platform::system::random_id;
use crate::raft::pending::WriteOptions;
use crate::raft::read::ReadBarrier;
use crate::raft::recovery::Rewind;
use crate::raft::write::Batcher;
use crate::storage::directory::Directory;

/// How long one attempt to begin an epoch, or to catch up, may take.
const TIMEOUT: Duration = Duration::from_secs(5);

const RETRY_DELAY: Duration = Duration::from_millis(500);

pub(crate) struct Epochs {
    rewind: Mutex<Rewind>,
    directory: Directory,
}

impl Epochs {
    pub(crate) fn new(rewind: Rewind, directory: Directory) -> Epochs {
        Epochs { rewind: Mutex::new(rewind), directory }
    }

    pub(crate) fn is_raise_due(&self) -> bool {
        *self.rewind.lock() == Rewind::Due
    }

    /// The number of revisions that this process has skipped.
    pub(crate) fn skipped_revisions(&self) -> u64 {
        if let Rewind::Done(step) = *self.rewind.lock() { step } else { 0 }
    }

    /// Begins an epoch, if the disks take its entry. Without it, the term still tells the next entries from earlier ones.
    pub(super) async fn begin(&self, batcher: &Batcher) {
        propose(batcher, 0).await;
    }

    /// Begins an epoch whose versions exceed all that the store may have given out beyond `revision`.
    pub(super) async fn begin_with_raise(&self, batcher: &Batcher, revision: u64, now: Timestamp) {
        let step = Version(revision).restore_step(now.0);
        while !propose(batcher, revision + step).await {
            sleep(RETRY_DELAY).await;
        }
        self.forget(Rewind::Done(step)).await;
        tracing::info!(revision = revision + step, "the revision has risen above those of any lost writes");
    }

    /// Forgets a rewind that is due, once the node has caught up with a leader.
    pub(crate) async fn end_rewind(self: Arc<Self>, barrier: Arc<ReadBarrier>) {
        while barrier.wait(false, Instant::now() + TIMEOUT).await.is_err() {
            sleep(RETRY_DELAY).await;
        }
        if self.is_raise_due() {
            self.forget(Rewind::None).await;
        }
    }

    async fn forget(&self, outcome: Rewind) {
        *self.rewind.lock() = outcome;
        let directory = self.directory.clone();
        // If this fails, the next start raises the revision once more.
        _ = spawn_blocking(move || directory.mark_as_original()).await;
    }
}

/// Returns whether the entry has applied.
async fn propose(batcher: &Batcher, revision: u64) -> bool {
    let begin = Operation::BeginEpoch { id: random_id() as u64, revision };
    let transaction = Transaction { principal: Principal::Node, ..Transaction::single(begin.into()) };
    let options = WriteOptions::until(Instant::now() + TIMEOUT);
    batcher.write(Arc::new(transaction), Vec::new(), &options).await.is_ok()
}
