//! Frees space when the disk is full.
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

use tokio::time::{Duration, Instant, timeout};

use super::group::Group;
use crate::platform::boxed::spawn_blocking;
use crate::platform::clock::ticks;
use crate::platform::disk::Ballast;
use crate::raft::AdminError;
use crate::raft::log::sync_wal;
use crate::raft::membership::Members;
use crate::storage::wal::{Lack, Room};

/// How often a node checks its disk.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How often a node checks for the space that it has freed.
const DISK_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// How often a node measures the free space of its disk for the overview of the cluster.
const SPACE_INTERVAL: Duration = Duration::from_secs(1);

/// How often the ballast follows the size of the store.
const BALLAST_RESIZE_INTERVAL: Duration = Duration::from_secs(1);

/// The same while the disk lacks the space. Each attempt briefly takes all space that is left.
const BALLAST_RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// How long freed segments may take to become room for the next one.
const FREED_SPACE_TIMEOUT: Duration = Duration::from_secs(1);

/// Delay before the next attempt when the last one freed nothing.
const NOTHING_FREED_DELAY: Duration = Duration::from_secs(2);

/// Delay before the next attempt when the last one freed space.
const RELIEF_DELAY: Duration = Duration::from_millis(200);

/// After a vain attempt the node rests this many times as long as the attempt took.
const REST_FACTOR: u32 = 4;

/// How often a leader with a full disk tries to transfer leadership.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(10);

/// How often a node logs that it has given up its undo window.
const UNDO_LOG_INTERVAL: Duration = Duration::from_secs(60);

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

impl Group {
    /// Frees space when the log finds none. While there is space, keeps the ballast at its size.
    pub(super) async fn relieve_full_disk(&self) {
        let mut ticks = ticks(IDLE_CHECK_INTERVAL);
        let now = Instant::now();
        let (mut retry_at, mut fit_at, mut hand_over_at, mut trim_at) = (now, now, now, now);
        let mut measure_at = now;
        let mut older_bytes = 0;
        let mut tried_bytes = 0;
        let mut blocked_since = None;
        while self.host.next_tick(&mut ticks).await {
            if Instant::now() >= measure_at {
                measure_at = Instant::now() + SPACE_INTERVAL;
                self.measure_disk().await;
            }
            match self.host.wal.lack() {
                // The process lacks file descriptors, not space. Freeing space does not help.
                Some(Lack::Files) => {}
                Some(Lack::Space) if Instant::now() >= retry_at => {
                    // After a delete or a flush, a new snapshot frees the space of the last one.
                    let store_bytes = self.replica.readings.bytes();
                    let has_shrunk = store_bytes < tried_bytes;
                    let may_trim = Instant::now() >= trim_at
                        && (has_shrunk || self.host.wal.stats().segments > UNTRIMMED_SEGMENTS);
                    let begun = Instant::now();
                    let lacks = self.host.wal.lacks();
                    let Attempt { has_segment, worked, was_blocked } = self.relieve_once(may_trim).await;
                    blocked_since = was_blocked.then(|| blocked_since.unwrap_or(begun));
                    if blocked_since.is_some_and(|since| since.elapsed() < BLOCKED_TIMEOUT) {
                        continue;
                    }
                    tried_bytes = if may_trim { store_bytes } else { store_bytes.max(tried_bytes) };
                    if may_trim {
                        trim_at = begun + NOTHING_FREED_DELAY;
                    }
                    // Reserve the ballast before the log takes the freed space. Without it the node could not
                    // free space the next time. If nothing was freed, the disk has no more space than before.
                    if has_segment && (!worked.is_zero() || Instant::now() >= fit_at) {
                        fit_at = self.fit_ballast().await;
                    }
                    // A snapshot of a large store takes long. Unless it ended the lack, most of the time
                    // belongs to other work.
                    let was_ended = self.host.wal.lack().is_none() || self.host.wal.lacks() != lacks;
                    if was_ended {
                        // Fast writers fill the freed space again, and a further trim frees it again.
                        trim_at = Instant::now();
                    }
                    let rest = if was_ended { Duration::ZERO } else { worked * REST_FACTOR };
                    retry_at = Instant::now()
                        + rest.max(if has_segment { RELIEF_DELAY } else { NOTHING_FREED_DELAY });
                    if self.batcher.disks.is_out_of_disk()
                        && Instant::now() >= hand_over_at
                        && self.members.transfer_from_full_disk().await
                    {
                        hand_over_at = Instant::now() + TRANSFER_INTERVAL;
                    }
                }
                Some(Lack::Space) => {}
                None => {
                    self.batcher.disks.set_exhausted(false);
                    blocked_since = None;
                    trim_at = Instant::now();
                    // An older snapshot takes the place of the ballast.
                    let before = std::mem::replace(&mut older_bytes, self.snapshots.older_bytes());
                    if Instant::now() >= fit_at || older_bytes > before + before / 8 {
                        fit_at = self.fit_ballast().await;
                    }
                }
            }
        }
    }

    async fn measure_disk(&self) {
        let directory = self.host.directory.clone();
        let space = spawn_blocking(move || directory.space().ok()).await;
        *self.members.free_disk_bytes.lock() = space.ok().flatten().map(|space| space.free_bytes);
    }

    /// Frees space if the next segment is missing or `trim` is set.
    async fn relieve_once(&self, trim: bool) -> Attempt {
        let lacks = self.host.wal.lacks();
        let mut worked = Duration::ZERO;
        if self.host.wal.lacks_segment() || trim {
            let begun = Instant::now();
            let made = self.make_room().await;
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
        let is_first = !self.batcher.disks.is_out_of_disk();
        let is_short = || match is_first {
            true => self.host.wal.room() == Room::Reserve && self.host.wal.lacks() == lacks,
            false => self.host.wal.lacks_segment(),
        };
        let end = Instant::now() + FREED_SPACE_TIMEOUT;
        while is_short() && Instant::now() < end {
            tokio::time::sleep(DISK_CHECK_INTERVAL).await;
        }
        // A new lack may have followed the one that was relieved: fast writers have filled the freed space
        // again.
        let is_short = self.host.wal.room() == Room::Reserve && self.host.wal.lacks() == lacks;
        if is_short && !self.batcher.disks.is_out_of_disk() {
            tracing::warn!(
                "the disk is full and this node cannot free enough space: it rejects writes until there is free space"
            );
        }
        self.batcher.disks.set_exhausted(is_short);
        Attempt { has_segment: !self.host.wal.lacks_segment(), worked, was_blocked: false }
    }

    /// Purges the log up to the newest snapshot. If that frees too little, takes a new snapshot and purges
    /// again.
    pub(super) async fn make_room(&self) -> Result<(), AdminError> {
        let before = self.host.wal.stats().segments;
        if let Some(index) = self.snapshots.index() {
            // This snapshot is known to be whole: it was verified when it was written, or at the start.
            self.purge_to(index).await?;
        }
        // Much of the log may be newer than that snapshot. Then only a new one frees it.
        let end = Instant::now() + FREED_SPACE_TIMEOUT / 4;
        while self.host.wal.stats().segments < before && Instant::now() < end {
            if self.host.wal.room() == Room::Ample {
                return Ok(());
            }
            tokio::time::sleep(DISK_CHECK_INTERVAL / 5).await;
        }
        // If the newest snapshot has all entries, this returns its index. The purge is still needed: a scheduled
        // snapshot may have come during the wait, and that keeps the log back to the older snapshot.
        let index = self.take_snapshot_in_need().await?;
        self.purge_to(index).await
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
            self.host.wal.segment_bytes(),
        );
        let least = Ballast::MARKS_BYTES + reserve.min_bytes;
        let wanted = Ballast::MARKS_BYTES + reserve.wanted_bytes;
        let ballast = self.host.ballast.clone();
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

    /// Removes the log up to the snapshot that ends at `index`, and the snapshots before that one.
    async fn purge_to(&self, index: u64) -> Result<(), AdminError> {
        // The policy may have taken this snapshot a moment ago.
        self.announce_snapshot(index).await?;
        self.log_lost_undo(index);
        self.purge(index).await?;
        // A slow purge does not mean that it frees nothing.
        timeout(FREED_SPACE_TIMEOUT, self.purged_to(index)).await.map_err(|_| AdminError::Busy)??;
        // In interval mode, the log keeps the purged segments until its next sync.
        _ = timeout(FREED_SPACE_TIMEOUT, sync_wal(&self.host.wal)).await;
        // Without their log, older snapshots replace nothing.
        let snapshots = self.snapshots.clone();
        if let Ok(Err(error)) = spawn_blocking(move || snapshots.drop_before(index)).await {
            tracing::warn!(%error, "older snapshots could not be removed");
        }
        Ok(())
    }

    /// Warns if a purge up to `index` ends the undo of a flush, or shortens the undo window.
    fn log_lost_undo(&self, index: u64) {
        let Some(oldest) = self.snapshots.oldest().filter(|oldest| oldest.index < index) else { return };
        let mut logged = self.last_snapshot.undo_logged.lock();
        if (oldest.index + 1..=index).contains(&self.replica.readings.flushes.last_index()) {
            tracing::warn!(
                "the disk is full, so this node drops the state before the last flush: it can no longer undo that"
            );
        } else if self.sizer.sizing().has_undo_window
            && logged.is_none_or(|at| at.elapsed() >= UNDO_LOG_INTERVAL)
        {
            *logged = Some(Instant::now());
            tracing::warn!(
                "the disk is full, so this node gives up its undo window: undo reaches back to its newest snapshot"
            );
        }
    }
}

impl Members {
    /// Transfers leadership to a voter with space. Returns whether there was one.
    async fn transfer_from_full_disk(&self) -> bool {
        let voter = self.voter_with_space().filter(|_| self.leader.batcher.term().is_some());
        let Some(to) = voter else { return false };
        tracing::warn!(to, "the disk of this leader is full: it transfers leadership");
        if let Err(error) = self.transfer_leader(Some(to), Instant::now()).await {
            tracing::info!(%error, "no voter took over leadership from the leader with a full disk");
        }
        true
    }

    fn voter_with_space(&self) -> Option<u64> {
        let membership = self.hard_state.membership()?;
        membership.voter_ids().filter(|id| *id != self.leader.node && self.is_present(*id)).find(|id| {
            let report = self.leader.roster.report(*id);
            report.is_some_and(|report| !report.out_of_disk && !report.asks_to_stop && !report.may_stop)
        })
    }
}
