//! [`DiskSpace`]: decides whether the disks of the leader and its quorum take another entry.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use crate::model::{LogRoom, Transaction, WriteKind};
use crate::raft::WriteError;
use crate::raft::pending::WriteOptions;
use crate::storage::wal::{Admission, Grant, Lack, Urgency, Wal, append_bytes};

/// How often a waiting write checks whether the disk has space again.
pub(crate) const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// For this long after space was freed, the log may still report too little for an entry.
const FREED_SPACE_GRACE: Duration = Duration::from_millis(250);

/// How long a packed entry waits for space on the disk.
const ENTRY_SPACE_TIMEOUT: Duration = Duration::from_secs(2);

/// A full cluster takes at most this much at once, so that no entry needs staging.
const MAX_ROOM_BYTES: u64 = 4 << 20;

/// Whether the disks have space for new entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disks {
    Open,
    /// This node, or a member that the quorum needs, is freeing space.
    MakeRoom,
    /// They take only entries that add no data.
    Full(LogRoom),
    Closed(WriteError),
}

impl Disks {
    pub(crate) fn room(self) -> Option<LogRoom> {
        if let Disks::Full(room) = self { Some(room) } else { None }
    }

    /// Takes the space for a transaction of the next entry.
    pub(crate) fn spend(&mut self, transaction: &Transaction) -> Result<(), WriteError> {
        match self {
            Disks::Open | Disks::MakeRoom => Ok(()),
            Disks::Full(room) => room.spend(transaction).then_some(()).ok_or(WriteError::OutOfDisk),
            Disks::Closed(error) => Err(*error),
        }
    }
}

/// The disks of the best quorum among the members that respond.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum QuorumDisks {
    Open,
    MakeRoom,
    Full,
}

/// The free space for the log.
pub(crate) struct DiskSpace {
    wal: Wal,
    /// The disk is full, and this node can free no more space.
    is_exhausted: AtomicBool,
    /// A [`QuorumDisks`]. Every write reads it, so it needs no lock.
    quorum: AtomicU8,
    /// The space that the other members of a quorum have reported, less that of the entries since then.
    quorum_room_bytes: Mutex<Option<u64>>,
}

impl DiskSpace {
    pub(crate) fn new(wal: Wal) -> DiskSpace {
        DiskSpace {
            wal,
            is_exhausted: AtomicBool::new(false),
            quorum: AtomicU8::new(QuorumDisks::Open as u8),
            quorum_room_bytes: Mutex::default(),
        }
    }

    /// Sets whether this node can free no more space on its disk.
    pub(crate) fn set_exhausted(&self, is_exhausted: bool) {
        self.is_exhausted.store(is_exhausted, Ordering::Release);
    }

    /// Whether the disk is full and stays full until somebody else frees space.
    pub(crate) fn is_out_of_disk(&self) -> bool {
        self.is_exhausted.load(Ordering::Acquire) && self.wal.lack() == Some(Lack::Space)
    }

    /// Whether this leader rejects the writes that add data.
    pub(crate) fn are_full(&self) -> bool {
        matches!(self.state(), Disks::Full(_))
    }

    /// Whether they take any entry.
    pub(crate) fn are_open(&self) -> bool {
        self.state() == Disks::Open
    }

    /// The bytes that this node's log takes for entries that add no data. The maximum while its disk has space.
    pub(crate) fn own_room_bytes(&self) -> u64 {
        match self.wal.lack() {
            Some(Lack::Space) => self.wal.room_bytes(Urgency::Removal),
            Some(Lack::Files) | None => u64::MAX,
        }
    }

    /// Takes the reports of the members. `room_bytes` is `None` while entries are in flight, which no report covers.
    pub(crate) fn set_quorum(&self, disks: QuorumDisks, room_bytes: Option<u64>) {
        // Only the entries of a full cluster are counted, so an earlier figure holds only there.
        if room_bytes.is_some() || !self.are_full() {
            *self.quorum_room_bytes.lock() = room_bytes;
        }
        self.quorum.store(disks as u8, Ordering::Release);
    }

    /// Forgets the reports at the end of a lead.
    pub(crate) fn forget_quorum(&self) {
        self.quorum.store(QuorumDisks::Open as u8, Ordering::Release);
        *self.quorum_room_bytes.lock() = None;
    }

    /// An entry that no quorum can store blocks all later ones. So a leader refuses writes before it proposes them if its own
    /// disk is full, or those of the quorum. While a node frees space, writes wait.
    pub(crate) fn state(&self) -> Disks {
        let quorum = self.quorum.load(Ordering::Acquire);
        match self.wal.lack() {
            Some(Lack::Files) => Disks::Closed(WriteError::Overloaded),
            Some(Lack::Space) if self.is_exhausted.load(Ordering::Acquire) => Disks::Full(self.log_room()),
            Some(Lack::Space) => Disks::MakeRoom,
            None if quorum == QuorumDisks::Open as u8 => Disks::Open,
            None if quorum == QuorumDisks::MakeRoom as u8 => Disks::MakeRoom,
            None => Disks::Full(self.log_room()),
        }
    }

    fn log_room(&self) -> LogRoom {
        let own_bytes = self.own_room_bytes().min(MAX_ROOM_BYTES);
        let bytes = self.quorum_room_bytes.lock().map(|bytes| bytes.min(own_bytes));
        LogRoom { bytes, reserve_bytes: self.wal.reserve_bytes() }
    }

    /// Waits while a node frees space. Returns the state after that, unless it certainly takes no write of this kind.
    pub(crate) async fn wait_for_room(
        &self,
        kind: WriteKind,
        options: &WriteOptions<'_>,
    ) -> Result<Disks, WriteError> {
        loop {
            match self.state() {
                Disks::Closed(error) => return Err(error),
                Disks::Full(_) if kind == WriteKind::Other => return Err(WriteError::OutOfDisk),
                // A flush is the way out, so it waits for the reports of a quorum.
                Disks::Full(LogRoom { bytes: None, .. }) if kind == WriteKind::Flush => {}
                Disks::MakeRoom => {}
                disks => return Ok(disks),
            }
            if Instant::now() + 2 * SPACE_CHECK_INTERVAL >= options.deadline
                || options.has_client_gone().await
            {
                return Err(WriteError::OutOfDisk);
            }
            sleep(SPACE_CHECK_INTERVAL).await;
        }
    }

    /// Reserves space in this node's log for an entry.
    pub(crate) async fn room(&self, payload_bytes: usize, urgency: Urgency) -> Result<Grant, WriteError> {
        let begun = Instant::now();
        let deadline = begun + ENTRY_SPACE_TIMEOUT;
        let bytes = append_bytes(1, payload_bytes);
        loop {
            match self.wal.admit(bytes, urgency) {
                Admission::Granted(grant) => {
                    if urgency != Urgency::Ordinary
                        && let Some(left) = self.quorum_room_bytes.lock().as_mut()
                    {
                        *left = left.saturating_sub(bytes);
                    }
                    return Ok(grant);
                }
                Admission::Later => sleep(SPACE_CHECK_INTERVAL / 5).await,
                Admission::Refused => {
                    if urgency != Urgency::Ordinary || Instant::now() >= deadline {
                        return Err(WriteError::OutOfDisk);
                    }
                    match self.state() {
                        Disks::Closed(error) => return Err(error),
                        Disks::Full(_) => return Err(WriteError::OutOfDisk),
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
