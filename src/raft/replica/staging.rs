//! Collects the parts of a staged entry, and prepares it in the background until its commit arrives.
//!
//! Invariants:
//!
//! * Every entry but a part ends the staging. So the store does not change between the first part and the commit.
//! * A snapshot that is taken meanwhile stands for the entry before the first part. So whoever starts from it, reads all
//!   parts from the log.

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::entry::Prepared;
use crate::model::codec::{Assembly, DecodeError, Part};
use crate::platform::system::spawn_blocking;
use crate::raft::types::LogId;

type Result = std::result::Result<Prepared, DecodeError>;

/// The staged entry of a replica, if it has one.
#[derive(Default)]
pub(crate) struct Staging {
    current: Mutex<Option<Staged>>,
    /// The entry whose first part this node has proposed.
    expected: Mutex<Option<Bytes>>,
}

/// Dropping this frees an entry whose parts never came.
pub(crate) struct Expectation<'a>(&'a Staging);

impl Drop for Expectation<'_> {
    fn drop(&mut self) {
        *self.0.expected.lock() = None;
    }
}

struct Staged {
    /// The entry before the first part.
    before: Option<LogId>,
    assembly: Assembly,
    total_bytes: u64,
    /// Set once all parts have arrived. The token is cancelled when the task ends.
    task: Option<(JoinHandle<Result>, CancellationToken)>,
}

impl Staging {
    /// Adds a part that follows the entry `last`. If the entry is whole now, `prepare` gets it on another thread.
    pub(super) fn push(
        &self,
        part: &Part,
        last: Option<LogId>,
        prepare: impl FnOnce(Bytes) -> Result + Send + 'static,
    ) {
        let mut current = self.current.lock();
        if part.is_first() {
            *current = Some(Staged {
                before: last,
                assembly: self.expected.lock().take().map_or_else(Assembly::default, Assembly::expecting),
                total_bytes: part.total_bytes() as u64,
                task: None,
            });
        }
        let Some(staged) = current.as_mut() else { return };
        staged.task = staged.assembly.push(part).map(|entry| {
            let ended = CancellationToken::new();
            let guard = ended.clone().drop_guard();
            let task = spawn_blocking(move || {
                let _guard = guard;
                prepare(entry)
            });
            (task, ended)
        });
    }

    /// As leader: announces the entry of the next parts, so that it needs no second copy.
    pub(crate) fn expect_entry(&self, entry: Bytes) -> Expectation<'_> {
        *self.expected.lock() = Some(entry);
        Expectation(self)
    }

    /// The length of the staged entry; 0 if there is none.
    pub(crate) fn bytes(&self) -> u64 {
        self.current.lock().as_ref().map_or(0, |staged| staged.total_bytes)
    }

    /// Waits until the staged entry is prepared. Returns at once if there is no whole one.
    pub(crate) async fn built(&self) {
        let ended = self.current.lock().as_ref().and_then(|staged| Some(staged.task.as_ref()?.1.clone()));
        if let Some(ended) = ended {
            ended.cancelled().await;
        }
    }

    /// The prepared entry, for its commit. `None` if a part is missing. The staging goes on until [`Staging::end`].
    pub(super) async fn take(&self) -> Option<Result> {
        let (task, _) = self.current.lock().as_mut()?.task.take()?;
        match task.await {
            Ok(prepared) => Some(prepared),
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime shuts down.
            Err(_) => std::future::pending().await,
        }
    }

    /// Call it whenever the position of the replica moves on by anything but a part.
    pub(super) fn end(&self) {
        *self.current.lock() = None;
    }

    /// The entry that a snapshot stands for, if `last` is the last applied one.
    pub(crate) fn snapshot_position(&self, last: Option<LogId>) -> Option<LogId> {
        self.current.lock().as_ref().map_or(last, |staged| staged.before)
    }
}
