//! [`Parts`]: the parts that the jobs of a node share.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::{Duration, Instant};

use crate::platform::disk::{Ballast, Lock};
use crate::platform::shutdown::Tasks;
use crate::raft::admission::{DiskSpace, MemoryLimit, Sizer};
use crate::raft::consensus::{Committer, Core};
use crate::raft::health::Health;
use crate::raft::membership::{LocalReport, Members};
use crate::raft::read::{Contact, LeaderTracker, ReadBarrier, ReadLease, Reads};
use crate::raft::recovery::TimeNote;
use crate::raft::replica::LruSample;
use crate::raft::upcalls::Upcalls;
use crate::raft::write::{Batcher, Rounds};
use crate::storage::directory::Directory;
use crate::storage::wal::{Identity, Wal};

/// An argument of constructors, each of which takes the parts that it uses. Nothing keeps it after the start, so the state of
/// a job cannot live here.
pub(crate) struct Parts {
    pub(crate) identity: Identity,
    /// The address at which other members reach this node; empty if it listens to none.
    pub(crate) advertise: String,
    pub(crate) directory: Directory,
    /// The lock of the directory, from the start until the log is closed.
    pub(crate) lock: Arc<Mutex<Option<Lock>>>,
    pub(crate) wal: Wal,
    /// Disk space that is reserved for the time when the disk is full.
    pub(crate) ballast: Ballast,
    /// The runtime of raft. Callers may run on another one.
    pub(crate) runtime: Handle,
    pub(crate) tasks: Tasks,
    pub(crate) health: Arc<Health>,
    pub(crate) upcalls: Arc<Upcalls>,

    pub(crate) core: Core,
    pub(crate) committer: Committer,
    pub(crate) time_note: Arc<TimeNote>,
    /// After a heartbeat, this node votes for no other candidate for this time.
    pub(crate) lease: Duration,
    /// Until then this node gives no vote. A lease may still rest on a promise that it made before its restart.
    pub(crate) quiet_until: Option<Instant>,

    pub(crate) memory: Arc<MemoryLimit>,
    pub(crate) disks: Arc<DiskSpace>,
    pub(crate) sizer: Arc<Sizer>,
    pub(crate) batcher: Arc<Batcher>,
    pub(crate) rounds: Arc<Rounds>,

    pub(crate) touches: Arc<LruSample>,
    pub(crate) leader: Arc<LeaderTracker>,
    pub(crate) contact: Arc<Contact>,
    pub(crate) barrier: Arc<ReadBarrier>,
    pub(crate) read_lease: Arc<ReadLease>,
    pub(crate) reads: Arc<Reads>,

    pub(crate) report: Arc<LocalReport>,
    pub(crate) members: Arc<Members>,
}
