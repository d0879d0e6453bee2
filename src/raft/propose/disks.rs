//! [`DiskSpace`]: decides whether the disks of the leader and its quorum take another entry.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::raft::WriteError;
use crate::raft::proposal::WriteOptions;
use crate::wal::{Admission, Grant, Lack, Urgency, Wal, append_bytes};

/// How often a waiting write checks whether the disk has space again.
pub(super) const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// For this long after space was freed, the log may still report too little for an entry.
const FREED_SPACE_GRACE: Duration = Duration::from_millis(250);

/// How long a packed entry waits for space on the disk.
const ENTRY_SPACE_TIMEOUT: Duration = Duration::from_secs(2);

/// Whether the disks have space for new entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disks {
    Open,
    /// The disk of this node is full, and the node is freeing space.
    MakeRoom,
    Closed(WriteError),
}

/// The free space for the log.
pub(crate) struct DiskSpace {
    wal: Wal,
    /// The disk is full, and this node can free no more space.
    is_exhausted: AtomicBool,
    /// Too few of the members that answer have space for a quorum.
    is_quorum_full: AtomicBool,
}

impl DiskSpace {
    pub(super) fn new(wal: Wal) -> DiskSpace {
        DiskSpace { wal, is_exhausted: AtomicBool::new(false), is_quorum_full: AtomicBool::new(false) }
    }

    /// Sets whether this node can free no more space on its disk.
    pub(crate) fn set_exhausted(&self, is_exhausted: bool) {
        self.is_exhausted.store(is_exhausted, Ordering::Release);
    }

    /// Whether the disk is full and stays full until somebody else frees space.
    pub(crate) fn is_out_of_disk(&self) -> bool {
        self.is_exhausted.load(Ordering::Acquire) && self.wal.lack() == Some(Lack::Space)
    }

    /// Sets whether too few of the members that answer have space for a quorum.
    pub(crate) fn set_quorum_full(&self, is_full: bool) {
        self.is_quorum_full.store(is_full, Ordering::Release);
    }

    /// The last space of a full disk is for entries that the cluster itself needs. So a leader refuses writes
    /// before it proposes them if its own disk is full, or if no quorum could store them. While the node
    /// frees space, writes wait.
    pub(super) fn state(&self) -> Disks {
        match self.wal.lack() {
            Some(Lack::Files) => Disks::Closed(WriteError::Overloaded),
            Some(Lack::Space) if self.is_exhausted.load(Ordering::Acquire) => {
                Disks::Closed(WriteError::OutOfDisk)
            }
            Some(Lack::Space) => Disks::MakeRoom,
            None if self.is_quorum_full.load(Ordering::Acquire) => Disks::Closed(WriteError::OutOfDisk),
            None => Disks::Open,
        }
    }

    pub(super) async fn wait_for_room(&self, options: &WriteOptions<'_>) -> Result<(), WriteError> {
        loop {
            match self.state() {
                Disks::Open => return Ok(()),
                Disks::Closed(error) => return Err(error),
                Disks::MakeRoom if Instant::now() >= options.deadline || options.has_client_gone().await => {
                    return Err(WriteError::OutOfDisk);
                }
                Disks::MakeRoom => sleep(SPACE_CHECK_INTERVAL).await,
            }
        }
    }

    /// Reserves space in this node's log for an entry.
    pub(super) async fn room(&self, payload_bytes: usize, urgency: Urgency) -> Result<Grant, WriteError> {
        let begun = Instant::now();
        let deadline = begun + ENTRY_SPACE_TIMEOUT;
        loop {
            match self.wal.admit(append_bytes(1, payload_bytes), urgency) {
                Admission::Granted(grant) => return Ok(grant),
                Admission::Later => sleep(SPACE_CHECK_INTERVAL / 5).await,
                Admission::Refused => {
                    if urgency == Urgency::Needed || Instant::now() >= deadline {
                        return Err(WriteError::OutOfDisk);
                    }
                    match self.state() {
                        Disks::Closed(error) => return Err(error),
                        // The entry is too large for the space that is left.
                        Disks::Open if begun.elapsed() > FREED_SPACE_GRACE => {
                            return Err(WriteError::OutOfDisk);
                        }
                        Disks::Open | Disks::MakeRoom => sleep(SPACE_CHECK_INTERVAL).await,
                    }
                }
            }
        }
    }
}
