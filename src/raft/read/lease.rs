//! [`ReadLease`]: lets a follower serve `lease` reads without asking the leader.
//!
//! While the lease runs, no entry after its index commits until this node has acknowledged it (`log::grants`). So a read
//! is current if the entries up to the later of the two are applied, or cannot change its result. Any other read asks
//! the leader.
//!
//! One check after the start of a read is enough: it covers all that was shown before, and the store only moves forward.
//!
//! The idea is from Paxos Quorum Leases (Moraru et al., 2014).

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use bytes::Bytes;
use openraft::EntryPayload;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep, sleep_until};

use super::leader::{LeaderTracker, Route};
use super::read_index::LEASE_SHARE;
use crate::engine::store::Footprint;
use crate::model::{Key, Level, Timestamp};
use crate::platform::clock::Clock;
use crate::raft::consensus::Core;
use crate::raft::log::{GroupLog, HardState, MAX_READ_LEASE};
use crate::raft::peer::message::{LeaseGrant, LeaseRequest, PeerRequest, PeerResponse};
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;
use crate::raft::types::from_record;

const RENEWAL_INTERVAL: Duration = Duration::from_millis(60);

/// The node renews its lease for this long after the last read.
const IDLE_TIMEOUT: Duration = Duration::from_secs(5);

/// A node that is further behind asks the leader.
const MAX_UNAPPLIED_ENTRIES: u64 = 32;

/// Tells whether a read depends only on keys that pass a test.
pub(crate) type AllKeys<'a> = &'a dyn Fn(&dyn Fn(&Key) -> bool) -> bool;

/// By term and index.
type Footprints = BTreeMap<(u64, u64), Option<Arc<Footprint>>>;

pub(crate) struct ReadLease {
    leader: Arc<LeaderTracker>,
    hard_state: Arc<HardState>,
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    log: GroupLog,
    clock: Arc<dyn Clock>,
    /// The last grant, and its end on the boot clock.
    held: Mutex<(LeaseGrant, Duration)>,
    footprints: Mutex<Footprints>,
    /// Whether a read has come since the last renewal.
    is_used: AtomicBool,
    wanted: Notify,
    has_resigned: AtomicBool,
}

impl ReadLease {
    pub(crate) fn new(core: &Core, leader: Arc<LeaderTracker>, clock: Arc<dyn Clock>) -> ReadLease {
        ReadLease {
            leader,
            hard_state: core.hard_state.clone(),
            replica: core.replica.clone(),
            time: core.time.clone(),
            log: core.log.clone(),
            clock,
            held: Mutex::default(),
            footprints: Mutex::default(),
            is_used: AtomicBool::new(false),
            wanted: Notify::new(),
            has_resigned: AtomicBool::new(false),
        }
    }

    /// The cluster time of a read that may use the store as it is.
    pub(crate) fn admit(&self, all_keys: AllKeys<'_>) -> Option<Timestamp> {
        let ReadLease { leader, hard_state, replica, time, .. } = self;
        if leader.leading_term().is_some() {
            return None;
        }
        if !self.is_used.load(Relaxed) && !self.is_used.swap(true, Relaxed) {
            self.wanted.notify_one();
        }
        let (grant, end) = *self.held.lock();
        let acknowledged = hard_state.acknowledged().filter(|id| id.leader_id.term >= grant.term);
        if self.clock.boot() >= end {
            return None;
        }
        let last = acknowledged.map_or(0, |id| id.index).max(grant.index);
        let applied = replica.applied_index();
        let stamp = time.estimate()?;
        if applied >= last {
            return Some(stamp);
        }
        if last - applied > MAX_UNAPPLIED_ENTRIES {
            return None;
        }
        let mut footprints = self.footprints.lock();
        footprints.retain(|id, _| *id > (grant.term, applied));
        let entries = (applied + 1..=last).map(|index| match footprints.entry((grant.term, index)) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(unknown) => {
                unknown.insert(Footprint::of(&self.entry(grant.term, index)?).map(Arc::new)).clone()
            }
        });
        let entries: Vec<_> = entries.collect::<Option<_>>()?;
        drop(footprints);
        let is_unaffected =
            |key: &Key| replica.readable().is_some_and(|store| store.is_unaffected(key, &entries));
        all_keys(&is_unaffected).then(|| entries.iter().map(|entry| entry.at).fold(stamp, Ord::max))
    }

    /// The entry that the leader of `term` has proposed at that index, if this node has it in memory.
    fn entry(&self, term: u64, index: u64) -> Option<Bytes> {
        let record = self.log.cached(index).filter(|record| record.id.term == term)?;
        let EntryPayload::Normal(proposal) = from_record(record).ok()?.payload else { return None };
        Some(proposal.bytes().clone())
    }

    /// Holds a lease whenever there are readers, until the node resigns.
    pub(crate) async fn renew(self: Arc<Self>) {
        while !self.has_resigned.load(Relaxed) {
            while !self.is_used.load(Relaxed) {
                self.wanted.notified().await;
            }
            let mut used_at = Instant::now();
            while !self.has_resigned.load(Relaxed) {
                let now = Instant::now();
                if self.is_used.swap(false, Relaxed) {
                    used_at = now;
                } else if now - used_at > IDLE_TIMEOUT {
                    break;
                }
                self.request().await;
                sleep_until(now + RENEWAL_INTERVAL).await;
            }
        }
    }

    async fn request(&self) {
        let route = self.leader.route().filter(|_| self.replica.level() >= Level::FLOOR);
        let Some(Route::There(_, leader)) = route else { return };
        let asked_at = self.clock.boot();
        let response = leader.ask(PeerRequest::LeaseRequest(LeaseRequest {}), MAX_READ_LEASE).await;
        if let Ok(PeerResponse::LeaseGrant(grant @ LeaseGrant { duration_ms: 1.., .. })) = response {
            *self.held.lock() =
                (grant, asked_at + Duration::from_millis(grant.duration_ms).mul_f64(LEASE_SHARE));
        }
    }

    /// Lets the lease run out for good, so that the stop of this node delays no write.
    pub(crate) async fn resign(&self) {
        self.has_resigned.store(true, Relaxed);
        let (_, end) = *self.held.lock();
        if self.clock.boot() < end {
            sleep(MAX_READ_LEASE).await;
        }
    }
}
