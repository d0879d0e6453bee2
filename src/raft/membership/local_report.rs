//! [`LocalReport`]: the state of this member that travels with each response to a heartbeat.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use parking_lot::Mutex;

use super::stop_grants::StopRequest;
use super::sync_latency::SyncLatency;
use crate::raft::admission::{DiskSpace, MemoryLimit};
use crate::raft::consensus::Core;
use crate::raft::consensus::outbound::{Roster, convert};
use crate::raft::peer::message::Report;
use crate::raft::read::LeaderTracker;
use crate::raft::replica::Replica;

/// Collects the measurements of other tasks, so that a heartbeat waits for none of them.
pub(crate) struct LocalReport {
    replica: Arc<Replica>,
    roster: Roster,
    leader: Arc<LeaderTracker>,
    memory: Arc<MemoryLimit>,
    disks: Arc<DiskSpace>,
    election_max_ms: u64,
    stop_request: StopRequest,
    sync_latency: SyncLatency,
    has_foreign_files: AtomicBool,
    unapplied: Mutex<Option<String>>,
    clock_offset_ms: AtomicI64,
    free_disk_bytes: Mutex<Option<u64>>,
}

impl LocalReport {
    pub(crate) fn new(
        core: &Core,
        leader: Arc<LeaderTracker>,
        memory: Arc<MemoryLimit>,
        disks: Arc<DiskSpace>,
    ) -> LocalReport {
        LocalReport {
            replica: core.replica.clone(),
            roster: core.roster.clone(),
            leader,
            memory,
            disks,
            election_max_ms: core.raft.config().election_timeout_max,
            stop_request: StopRequest::default(),
            sync_latency: SyncLatency::default(),
            has_foreign_files: AtomicBool::new(false),
            unapplied: Mutex::default(),
            clock_offset_ms: AtomicI64::new(0),
            free_disk_bytes: Mutex::default(),
        }
    }

    pub(crate) fn stop_request(&self) -> &StopRequest {
        &self.stop_request
    }

    /// How long this node's disk takes to sync.
    pub(crate) fn sync_latency(&self) -> &SyncLatency {
        &self.sync_latency
    }

    /// Reports that this node has started beside files of Redis that it has neither written nor loaded.
    pub(crate) fn note_foreign_files(&self) {
        self.has_foreign_files.store(true, Ordering::Relaxed);
    }

    /// Reports why this member has not applied its followed files, or ends that.
    pub(crate) fn set_unapplied(&self, reason: Option<String>) {
        *self.unapplied.lock() = reason;
    }

    pub(crate) fn has_unapplied(&self) -> bool {
        self.unapplied.lock().is_some()
    }

    /// Reports the wall clock of this node minus cluster time.
    pub(crate) fn set_clock_offset_ms(&self, offset_ms: i64) {
        self.clock_offset_ms.store(offset_ms, Ordering::Relaxed);
    }

    pub(crate) fn set_free_disk_bytes(&self, bytes: Option<u64>) {
        *self.free_disk_bytes.lock() = bytes;
    }

    pub(crate) fn message(&self) -> Report {
        let memory = &self.memory;
        let estimate = memory.estimate();
        Report {
            applied: self.replica.applied_index(),
            max_level: u32::from(self.roster.max_level().0),
            boot: self.roster.me().boot.into(),
            checkpoint: self.replica.checkpoints.newest().map(convert::from_checkpoint),
            asks_to_stop: self.stop_request.has_asked(),
            may_stop: self.stop_request.is_granted(),
            sync_us: self.sync_latency.sync_us(),
            has_hung_disk: self.sync_latency.is_hung(),
            has_foreign_files: self.has_foreign_files.load(Ordering::Relaxed),
            fsync_p99_us: self.sync_latency.p99_us(),
            out_of_disk: self.disks.is_out_of_disk(),
            free_disk_bytes: *self.free_disk_bytes.lock(),
            log_room_bytes: Some(self.disks.own_room_bytes()),
            capacity_bytes: Some(estimate.bytes).filter(|bytes| *bytes < u64::MAX),
            sole_capacity_bytes: Some(estimate.sole_bytes).filter(|bytes| *bytes != estimate.bytes),
            advised_bytes: memory.advised_bytes(),
            spare_bytes: memory.reported_spare_bytes(),
            version: Some(env!("CARGO_PKG_VERSION").to_owned()),
            resident_bytes: memory.advised_bytes().map(|_| memory.resident_bytes()),
            clock_offset_ms: self.clock_offset_ms.load(Ordering::Relaxed),
            unapplied: self.unapplied.lock().clone(),
            uplink_error: self.leader.blocked_reason(),
            is_unwatched: !self.replica.is_watched(),
            election_max_ms: Some(self.election_max_ms),
        }
    }
}
