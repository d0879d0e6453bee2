//! [`DiskRelief`]: frees space when the disk is full.
//!
//! ```text
//!  no room for the next segment -> purge the log, drop the older snapshot, take a new one and purge again;
//!                                  the ballast, reserved beforehand, has the space for that snapshot
//!  nothing more to free         -> refuse writes; the rest is for deletes, flushes and entries of the cluster itself
//!  the store has shrunk         -> try again
//! ```
//!
//! A follower does the same. It takes the leader's entries as long as it can shorten its own log for them. So
//! it stays close to the leader, and a new leader that needs it for a quorum finds it able to store entries.
//! It falls behind only when it can free nothing, and it reports that.

use std::sync::Arc;

use tokio::time::{Duration, Instant};

use super::compactor::{Compactor, DISK_CHECK_INTERVAL, FREED_SPACE_TIMEOUT};
use crate::platform::boxed::spawn_blocking;
use crate::platform::clock::ticks;
use crate::platform::disk::Ballast;
use crate::platform::shutdown::Tasks;
use crate::raft::AdminError;
use crate::raft::admission::{DiskSpace, Sizer};
use crate::raft::membership::{LocalReport, Members};
use crate::raft::parts::Parts;
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::storage::directory::Directory;
use crate::storage::wal::{Lack, Room, Wal};

/// How often a node checks its disk.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How often a node measures the free space of its disk for the overview of the cluster.
const SPACE_INTERVAL: Duration = Duration::from_secs(1);

/// How often the ballast follows the size of the store.
const BALLAST_RESIZE_INTERVAL: Duration = Duration::from_secs(1);

/// The same while the disk lacks the space. Each attempt briefly takes all space that is left.
const BALLAST_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Delay before the next attempt when the last one freed nothing.
const NOTHING_FREED_DELAY: Duration = Duration::from_secs(2);

/// Delay before the next attempt when the last one freed space.
const RELIEF_DELAY: Duration = Duration::from_millis(200);

/// After a vain attempt the node rests this many times as long as the attempt took.
const REST_FACTOR: u32 = 4;

/// How often a leader with a full disk tries to transfer leadership.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(10);

/// A log of at most this many segments is not shortened before it lacks the next one.
const UNTRIMMED_SEGMENTS: u64 = 2;

/// How long writes wait for a running snapshot that keeps the node from freeing space. A backup may run for hours.
const BLOCKED_TIMEOUT: Duration = Duration::from_secs(3);

/// The result of one attempt to free space.
struct Attempt {
    /// Whether the next segment exists now.
    has_segment: bool,
    worked: Duration,
    /// Another snapshot or purge was running, so the attempt says nothing about the space that can be freed.
    was_blocked: bool,
}

pub(crate) struct DiskRelief {
    wal: Wal,
    directory: Directory,
    ballast: Ballast,
    replica: Arc<Replica>,
    snapshots: Snapshots,
    disks: Arc<DiskSpace>,
    sizer: Arc<Sizer>,
    members: Arc<Members>,
    report: Arc<LocalReport>,
    tasks: Tasks,
    compactor: Arc<Compactor>,
    /// The earliest times of the next steps. A trim shortens the log although the next segment exists.
    measure_at: Instant,
    retry_at: Instant,
    trim_at: Instant,
    fit_at: Instant,
    transfer_at: Instant,
    /// The size of the older snapshots at the last check.
    older_bytes: u64,
    /// The size of the store at the last attempts. A smaller store is worth a trim.
    tried_bytes: u64,
    /// Since when another snapshot has kept the attempts from running.
    blocked_since: Option<Instant>,
}

impl DiskRelief {
    pub(crate) fn new(parts: &Parts, compactor: Arc<Compactor>) -> DiskRelief {
        let now = Instant::now();
        DiskRelief {
            wal: parts.wal.clone(),
            directory: parts.directory.clone(),
            ballast: parts.ballast.clone(),
            replica: parts.core.replica.clone(),
            snapshots: parts.core.snapshots.clone(),
            disks: parts.disks.clone(),
            sizer: parts.sizer.clone(),
            members: parts.members.clone(),
            report: parts.report.clone(),
            tasks: parts.tasks.clone(),
            compactor,
            measure_at: now,
            retry_at: now,
            trim_at: now,
            fit_at: now,
            transfer_at: now,
            older_bytes: 0,
            tried_bytes: 0,
            blocked_since: None,
        }
    }

    /// Frees space when the log finds none. While there is space, keeps the ballast at its size.
    pub(crate) async fn run(mut self) {
        let mut ticks = ticks(IDLE_CHECK_INTERVAL);
        while self.tasks.next_tick(&mut ticks).await {
            if Instant::now() >= self.measure_at {
                self.measure_at = Instant::now() + SPACE_INTERVAL;
                self.measure_disk().await;
            }
            match self.wal.lack() {
                // The process lacks file descriptors, not space. Freeing space does not help.
                Some(Lack::Files) => {}
                Some(Lack::Space) if Instant::now() >= self.retry_at => self.relieve().await,
                Some(Lack::Space) => {}
                None => self.keep_reserve().await,
            }
        }
    }

    /// Makes one attempt to free space, and decides when the next one follows.
    async fn relieve(&mut self) {
        // After a delete or a flush, a new snapshot frees the space of the last one.
        let store_bytes = self.replica.readings.bytes();
        let has_shrunk = store_bytes < self.tried_bytes;
        let may_trim =
            Instant::now() >= self.trim_at && (has_shrunk || self.wal.stats().segments > UNTRIMMED_SEGMENTS);
        let begun = Instant::now();
        let lacks = self.wal.lacks();
        let Attempt { has_segment, worked, was_blocked } = self.relieve_once(may_trim).await;
        self.blocked_since = was_blocked.then(|| self.blocked_since.unwrap_or(begun));
        if self.blocked_since.is_some_and(|since| since.elapsed() < BLOCKED_TIMEOUT) {
            return;
        }
        self.tried_bytes = if may_trim { store_bytes } else { store_bytes.max(self.tried_bytes) };
        if may_trim {
            self.trim_at = begun + NOTHING_FREED_DELAY;
        }
        // Reserve the ballast before the log takes the freed space. Without it the node could not
        // free space the next time. If nothing was freed, the disk has no more space than before.
        if has_segment && (!worked.is_zero() || Instant::now() >= self.fit_at) {
            self.fit_at = self.fit_ballast().await;
        }
        // A snapshot of a large store takes long. Unless it ended the lack, most of the time
        // belongs to other work.
        let was_ended = self.wal.lack().is_none() || self.wal.lacks() != lacks;
        if was_ended {
            // Fast writers fill the freed space again, and a further trim frees it again.
            self.trim_at = Instant::now();
        }
        let rest = if was_ended { Duration::ZERO } else { worked * REST_FACTOR };
        self.retry_at =
            Instant::now() + rest.max(if has_segment { RELIEF_DELAY } else { NOTHING_FREED_DELAY });
        if self.disks.is_out_of_disk()
            && Instant::now() >= self.transfer_at
            && self.members.transfer_from_full_disk().await
        {
            self.transfer_at = Instant::now() + TRANSFER_INTERVAL;
        }
    }

    async fn keep_reserve(&mut self) {
        self.disks.set_exhausted(false);
        self.blocked_since = None;
        self.trim_at = Instant::now();
        // An older snapshot takes the place of the ballast.
        let before = std::mem::replace(&mut self.older_bytes, self.snapshots.older_bytes());
        if Instant::now() >= self.fit_at || self.older_bytes > before + before / 8 {
            self.fit_at = self.fit_ballast().await;
        }
    }

    async fn measure_disk(&self) {
        let directory = self.directory.clone();
        let space = spawn_blocking(move || directory.space().ok()).await;
        self.report.set_free_disk_bytes(space.ok().flatten().map(|space| space.free_bytes));
    }

    /// Frees space if the next segment is missing or `trim` is set.
    async fn relieve_once(&self, trim: bool) -> Attempt {
        let lacks = self.wal.lacks();
        let mut worked = Duration::ZERO;
        if self.wal.lacks_segment() || trim {
            let begun = Instant::now();
            let made = self.compactor.free_space().await;
            worked = begun.elapsed();
            match made {
                Ok(()) => {}
                // Another snapshot or purge is under way. It frees space as well.
                Err(AdminError::Busy) => return Attempt { has_segment: true, worked, was_blocked: true },
                Err(error) => tracing::debug!(%error, "the node cannot shorten its log"),
            }
        }
        // The log removes files on its own thread, which may have to wait for a processor. Do not refuse
        // writes because of that.
        let is_first = !self.disks.is_out_of_disk();
        let is_short = || match is_first {
            true => self.wal.room() == Room::Reserve && self.wal.lacks() == lacks,
            false => self.wal.lacks_segment(),
        };
        let end = Instant::now() + FREED_SPACE_TIMEOUT;
        while is_short() && Instant::now() < end {
            tokio::time::sleep(DISK_CHECK_INTERVAL).await;
        }
        // A new lack may have followed the one that was relieved: fast writers have filled the freed space
        // again.
        let is_short = self.wal.room() == Room::Reserve && self.wal.lacks() == lacks;
        if is_short && !self.disks.is_out_of_disk() {
            tracing::warn!(
                "the disk is full and this node cannot free enough space: it rejects writes until there is free space"
            );
        }
        self.disks.set_exhausted(is_short);
        Attempt { has_segment: !self.wal.lacks_segment(), worked, was_blocked: false }
    }

    /// Adapts the ballast to the store. Returns when to do that again.
    async fn fit_ballast(&self) -> Instant {
        let fits = self.resize_ballast().await;
        Instant::now() + if fits { BALLAST_RESIZE_INTERVAL } else { BALLAST_RETRY_INTERVAL }
    }

    /// Gives the ballast the size of the reserve and the marks of a start. Returns whether it has that size.
    async fn resize_ballast(&self) -> bool {
        let reserve = self.sizer.sizing().reserve(
            self.replica.readings.bytes(),
            self.snapshots.older_bytes(),
            self.wal.segment_bytes(),
        );
        let least = Ballast::MARKS_BYTES + reserve.min_bytes;
        let wanted = Ballast::MARKS_BYTES + reserve.wanted_bytes;
        let ballast = self.ballast.clone();
        let fitted = spawn_blocking(move || {
            let kept = ballast.bytes()?;
            // A ballast that is slightly too large stays as it is. It grows ahead of the store, because each
            // step costs a sync.
            if wanted > kept {
                let grown = ballast.keep(wanted + wanted / 8);
                grown.or_else(|error| if kept < least { ballast.keep(least) } else { Err(error) })
            } else if wanted < kept / 4 * 3 {
                ballast.keep(wanted)
            } else {
                Ok(())
            }
        });
        match fitted.await {
            Ok(Err(error)) => {
                tracing::debug!(%error, "the disk lacks the space for the ballast");
                false
            }
            _ => true,
        }
    }
}
