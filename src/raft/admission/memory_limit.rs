//! Decides whether this node has the memory for a write, and whether a cache must evict below its limit.
//!
//! Apply never asks: a committed entry has the same effect on every node, whatever its memory.
//!
//! The voter with the least capacity sets the ceiling for normal keys. `last` keys have the ceiling of a majority, and no
//! normal key displaces them: the next eviction would take that key itself.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{sleep, timeout};

use crate::engine::store::{Store, cost};
use crate::model::sizing::{Capacity, Estimate, MemoryUse, Sizing};
use crate::model::{Answer, Ceiling, Class, Command, Kind, Operation, Query, Transaction, User};
use crate::raft::replica::Replica;

/// A value is copied this many times after its request: into the entry, the buffer of the log, and the store.
const VALUE_COPIES: u64 = 3;

/// A long request needs this many times its size: for itself or its entry, and for the next copy.
const LONG_COPIES: u64 = 2;

/// The samples may still show the last long write. The next one waits this long for them, and looks this often.
const SPARE_TIMEOUT: Duration = Duration::from_millis(500);
const SPARE_INTERVAL: Duration = Duration::from_millis(10);

/// An eviction goes this fraction below the ceiling, so that not every entry needs one.
const EVICTION_DIVISOR: u64 = 256;

/// A cache within this fraction of its ceiling counts as full. Further above it, writers slow down.
const TOLERANCE_DIVISOR: u64 = 16;

/// Each sample looks at no more users than this.
const MAX_CHECKED_USERS: usize = 64;

/// The memory limit of the process, which may have none.
pub(crate) struct MemoryLimit {
    replica: Arc<Replica>,
    /// The sizing of the start. The limit of the container may have changed since.
    first_sizing: Sizing,
    /// `u64::MAX` if there is no limit.
    container_bytes: AtomicU64,
    /// The largest store without a limit, and the largest one with its files in the container.
    max_unlimited_bytes: AtomicU64,
    max_with_files_bytes: AtomicU64,
    /// The memory of the whole container.
    resident_bytes: AtomicU64,
    /// The accounted bytes at the time of `resident_bytes`.
    sampled_bytes: AtomicU64,
    estimators: Mutex<Estimators>,
    /// The two parts of the last [`Estimate`].
    capacity_bytes: AtomicU64,
    sole_capacity_bytes: AtomicU64,
    /// The estimates of the other voters; `None` unless this node leads.
    peers: Mutex<Option<Vec<Estimate>>>,
    /// The lowest capacity among them, for the check of each write.
    peer_capacity_bytes: AtomicU64,
    /// The least memory that one of them can spare for a write.
    peer_spare_bytes: AtomicU64,
    /// The last term in which that has covered all voters that respond.
    reported_term: AtomicU64,
    /// The long requests of other nodes.
    reserved_bytes: Arc<AtomicU64>,
}

#[derive(Default)]
struct Estimators {
    lowest: Capacity,
    /// For the limit that kills, if the lowest one only throttles.
    hard: Capacity,
    /// See [`Sizing::hard_bytes`].
    hard_bytes: Option<u64>,
}

/// The memory of a long request of another node, until it is dropped.
pub(crate) struct Reservation {
    bytes: u64,
    total: Arc<AtomicU64>,
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Relaxed);
    }
}

impl MemoryLimit {
    pub(crate) fn new(replica: Arc<Replica>, sizing: Sizing) -> MemoryLimit {
        let limit = MemoryLimit {
            replica,
            first_sizing: sizing,
            container_bytes: AtomicU64::default(),
            max_unlimited_bytes: AtomicU64::default(),
            max_with_files_bytes: AtomicU64::default(),
            resident_bytes: AtomicU64::default(),
            sampled_bytes: AtomicU64::default(),
            estimators: Mutex::default(),
            capacity_bytes: AtomicU64::default(),
            sole_capacity_bytes: AtomicU64::default(),
            peers: Mutex::default(),
            peer_capacity_bytes: AtomicU64::new(u64::MAX),
            peer_spare_bytes: AtomicU64::new(u64::MAX),
            reported_term: AtomicU64::default(),
            reserved_bytes: Arc::default(),
        };
        limit.resize(&sizing);
        limit
    }

    /// Takes new limits of the container. The estimate begins anew.
    pub(crate) fn resize(&self, &Sizing { container_bytes, hard_bytes, .. }: &Sizing) {
        let sizing = Sizing { container_bytes, hard_bytes, ..self.first_sizing };
        self.container_bytes.store(container_bytes.unwrap_or(u64::MAX), Relaxed);
        self.max_unlimited_bytes.store(sizing.unlimited_store_bytes(), Relaxed);
        self.max_with_files_bytes.store(sizing.max_store_with_files_bytes(), Relaxed);
        *self.estimators.lock() = Estimators { hard_bytes, ..Estimators::default() };
        self.set_estimate(Estimate::UNBOUNDED, Estimate::UNBOUNDED, &sizing);
    }

    #[inline]
    fn sizing(&self) -> Sizing {
        let container_bytes = Some(self.container_bytes.load(Relaxed)).filter(|bytes| *bytes < u64::MAX);
        Sizing { container_bytes, ..self.first_sizing }
    }

    /// Takes a sample, `elapsed` after the last one. During the install of a snapshot, it tells nothing about the store.
    pub(crate) fn observe(&self, used: MemoryUse, elapsed: Duration, is_installing: bool) {
        let bytes = self.replica.readings.bytes();
        self.sampled_bytes.store(bytes, Relaxed);
        self.resident_bytes.store(used.total_bytes(), Relaxed);
        let mut estimators = self.estimators.lock();
        let hard_bytes = estimators.hard_bytes;
        if is_installing {
            *estimators = Estimators { hard_bytes, ..Estimators::default() };
        } else {
            let sizing =
                Sizing { has_password_hashes: self.has_password_hashes(), hard_bytes, ..self.sizing() };
            let lowest = estimators.lowest.observe(&sizing, used, bytes, elapsed);
            let hard = sizing.hard().map(|hard| estimators.hard.observe(&hard, used, bytes, elapsed));
            self.set_estimate(lowest, hard.unwrap_or(lowest), &sizing);
        }
    }

    /// Takes the estimates for the lowest limit, and for the one that kills. Only that one may cost `last` keys.
    fn set_estimate(&self, lowest: Estimate, hard: Estimate, sizing: &Sizing) {
        let hard_max_bytes = Capacity::max_bytes(&sizing.hard().unwrap_or(*sizing));
        self.capacity_bytes.store(lowest.bytes.min(Capacity::max_bytes(sizing)), Relaxed);
        self.sole_capacity_bytes.store(hard.sole_bytes.min(hard_max_bytes), Relaxed);
    }

    fn has_password_hashes(&self) -> bool {
        let has_hash = |user: &Arc<User>| user.password.as_ref().is_some_and(|hash| !hash.is_placeholder());
        self.replica.has_users()
            && self.replica.read().accounts().users_after(None).take(MAX_CHECKED_USERS).any(has_hash)
    }

    /// The last sample, and the growth of the store since then.
    pub(crate) fn resident_bytes(&self) -> u64 {
        self.resident_bytes.load(Relaxed)
            + self.replica.readings.bytes().saturating_sub(self.sampled_bytes.load(Relaxed))
    }

    /// The accounted bytes that fit into this node.
    pub(crate) fn estimate(&self) -> Estimate {
        Estimate {
            bytes: self.capacity_bytes.load(Relaxed),
            sole_bytes: self.sole_capacity_bytes.load(Relaxed),
        }
    }

    /// The highest limit of the store that suits the container, if there is one.
    pub(crate) fn advised_bytes(&self) -> Option<u64> {
        let sizing = self.sizing();
        sizing.container_bytes.map(|_| sizing.advised_store_bytes())
    }

    /// Takes the estimates of all other voters, or `None` if this node does not lead.
    pub(crate) fn set_peers(&self, peers: Option<Vec<Estimate>>) {
        let lowest = peers.iter().flatten().map(|peer| peer.bytes).min();
        *self.peers.lock() = peers;
        self.peer_capacity_bytes.store(lowest.unwrap_or(u64::MAX), Relaxed);
    }

    /// The size at which a cache evicts, if that is below its limit.
    fn ceiling_bytes(&self) -> Option<u64> {
        let readings = &self.replica.readings;
        let bytes = self.capacity_bytes.load(Relaxed).min(self.peer_capacity_bytes.load(Relaxed));
        (bytes < readings.max_bytes() && readings.is_cache()).then_some(bytes)
    }

    /// The size at which `last` keys go, given the ceiling for normal keys.
    fn last_ceiling_bytes(&self, ceiling_bytes: u64) -> u64 {
        let own = self.estimate();
        let majority_bytes =
            self.peers.lock().as_deref().map_or(u64::MAX, |peers| majority_bytes(own, peers));
        // Equal containers have slightly different estimates, and count as full together.
        if fills(ceiling_bytes, majority_bytes) { ceiling_bytes } else { majority_bytes }
    }

    /// The limits that writes must fit into, if they are below the configured one.
    pub(crate) fn effective_limits(&self) -> Option<Ceiling> {
        let bytes = self.ceiling_bytes()?;
        Some(Ceiling { normal_bytes: below(bytes), last_bytes: below(self.last_ceiling_bytes(bytes)) })
    }

    /// The ceiling, if the store has reached it.
    pub(crate) fn held_bytes(&self) -> Option<u64> {
        self.ceiling_bytes().filter(|ceiling| self.is_held_at(*ceiling))
    }

    /// Whether a member with this capacity holds the store below its limit.
    pub(crate) fn is_held_at(&self, capacity_bytes: u64) -> bool {
        let readings = &self.replica.readings;
        readings.is_cache()
            && capacity_bytes < readings.max_bytes()
            && fills(readings.bytes(), capacity_bytes)
    }

    /// Whether the store exceeds the capacity of this node even without its normal keys.
    pub(crate) fn endangers_last_keys(&self) -> bool {
        let capacity_bytes = self.sole_capacity_bytes.load(Relaxed);
        self.is_held_at(capacity_bytes) && {
            let store = self.replica.read();
            store.kept_bytes(Class::Normal) > capacity_bytes && store.has_victims(Class::Last)
        }
    }

    /// The operation that takes the store back below its ceiling, if one is due.
    pub(crate) fn eviction(&self) -> Option<Operation> {
        let bytes = self.ceiling_bytes().filter(|ceiling| self.replica.readings.bytes() > *ceiling)?;
        let last_bytes = self.last_ceiling_bytes(bytes);
        let store = self.replica.read();
        let highest = if store.kept_bytes(Class::Normal) > last_bytes { Class::Last } else { Class::Normal };
        let last_bytes = if highest == Class::Last { below(last_bytes) } else { u64::MAX };
        store
            .has_victims(highest)
            .then_some(Operation::Shrink(Ceiling { normal_bytes: below(bytes), last_bytes }))
    }

    /// Whether writes take memory faster than the node frees it.
    pub(crate) fn is_behind(&self) -> bool {
        let is_far_above = |target| self.replica.readings.bytes() > target + target / TOLERANCE_DIVISOR;
        self.resident_bytes() >= self.sizing().throttle_bytes()
            || self.ceiling_bytes().map(below).is_some_and(is_far_above) && self.eviction().is_some()
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.sizing().spare_bytes(self.resident_bytes())
    }

    /// The same for the leader's report, if there is a container.
    pub(crate) fn reported_spare_bytes(&self) -> Option<u64> {
        self.sizing().container_bytes.map(|_| self.spare_bytes())
    }

    pub(crate) fn peer_spare_bytes(&self) -> u64 {
        self.peer_spare_bytes.load(Relaxed)
    }

    pub(crate) fn set_peer_spare_bytes(&self, bytes: u64) {
        self.peer_spare_bytes.store(bytes, Relaxed);
    }

    pub(crate) fn note_reports(&self, term: u64) {
        self.reported_term.store(term, Release);
    }

    /// Waits until the leader of `term` knows the memory of its voters, or `has_ended`.
    pub(crate) async fn wait_for_reports(&self, term: u64, has_ended: impl Fn() -> bool) {
        while self.reported_term.load(Acquire) != term && !has_ended() {
            sleep(SPARE_INTERVAL).await;
        }
    }

    /// The memory that every voter can spare, as far as this node knows.
    pub(crate) fn least_spare_bytes(&self) -> u64 {
        self.spare_bytes().min(self.peer_spare_bytes())
    }

    /// Waits briefly until `spare` suffices for a long request of `bytes`. Returns whether it does.
    pub(crate) async fn wait_for_spare(&self, bytes: usize, spare: fn(&MemoryLimit) -> u64) -> bool {
        let wait = async {
            while spare(self) < LONG_COPIES * bytes as u64 {
                sleep(SPARE_INTERVAL).await;
            }
        };
        timeout(SPARE_TIMEOUT, wait).await.is_ok()
    }

    /// Sets memory aside for a long request of another node, if there is enough.
    pub(crate) fn reserve(&self, bytes: usize) -> Option<Reservation> {
        let bytes = bytes as u64;
        // The samples do not show the others before their pieces have arrived.
        let others = self.reserved_bytes.fetch_add(bytes, Relaxed);
        let reservation = Reservation { bytes, total: Arc::clone(&self.reserved_bytes) };
        (others + LONG_COPIES * bytes <= self.spare_bytes()).then_some(reservation)
    }

    /// The memory of writes on their way into the store, apart from that of this node's clients.
    pub(crate) fn transit_bytes(&self) -> u64 {
        self.reserved_bytes.load(Relaxed) + LONG_COPIES * self.replica.staging.bytes()
    }

    pub(crate) fn is_critical(&self) -> bool {
        self.resident_bytes() >= self.sizing().critical_bytes(self.replica.readings.is_cache())
    }

    /// The accounted bytes that the store may still grow by.
    pub(crate) fn free_bytes(&self) -> u64 {
        let readings = &self.replica.readings;
        let max_bytes = match self.max_with_files_bytes.load(Relaxed) {
            _ if self.sizing().container_bytes.is_none() => return u64::MAX,
            _ if self.is_critical() => return 0,
            bytes if readings.max_bytes() == 0 => bytes.min(self.max_unlimited_bytes.load(Relaxed)),
            bytes if readings.max_bytes() <= bytes || readings.is_cache() => {
                return u64::MAX;
            }
            bytes => bytes,
        };
        max_bytes.saturating_sub(readings.bytes())
    }

    /// Whether the transaction may be proposed after others of `queued_bytes`. One that stores no value always may.
    pub(crate) fn admits(
        &self,
        transaction: &Transaction,
        is_leader: bool,
        queued_bytes: impl FnOnce() -> u64,
    ) -> bool {
        let ceiling = self.ceiling_bytes().map(below);
        if self.sizing().container_bytes.is_none() && ceiling.is_none() && self.peer_spare_bytes() == u64::MAX
        {
            return true;
        }
        let stores = transaction.commands.iter().filter(|command| command.stores_value());
        let bytes: u64 = stores.clone().map(|command| cost(0, command.size())).sum();
        if self.is_critical() || VALUE_COPIES * bytes > self.least_spare_bytes() {
            return bytes == 0;
        }
        let free = match ceiling.filter(|ceiling| self.replica.readings.bytes() + bytes > *ceiling) {
            // The next eviction would take a write that does not fit beside the keys that stay.
            Some(ceiling) => {
                // Only the leader knows the other voters.
                let highest = if is_leader { self.highest_victim_class(stores.clone()) } else { Class::Last };
                ceiling.saturating_sub(self.replica.read().kept_bytes(highest))
            }
            None => self.free_bytes().saturating_sub(queued_bytes()),
        };
        bytes <= free || {
            let store = self.replica.read();
            stores.map(|command| growth(&store, command)).sum::<u64>() <= free
        }
    }

    /// The highest class of keys that these commands may displace.
    fn highest_victim_class<'a>(&self, mut commands: impl Iterator<Item = &'a Command>) -> Class {
        if !self.effective_limits().is_none_or(Ceiling::lets_last_keys_go) {
            return Class::Normal;
        }
        let store = self.replica.read();
        let rules = store.registry().eviction_rules();
        let is_normal = |command: &Command| {
            command.key().is_none_or(|key| {
                rules.class(key.database(), key.as_bytes(), Kind::String, false) == Class::Normal
            })
        };
        if commands.any(is_normal) { Class::Normal } else { Class::Last }
    }
}

/// The size above which a majority of the voters is short of memory. Other processes in their containers do not count.
fn majority_bytes(own: Estimate, peers: &[Estimate]) -> u64 {
    let mut capacities = Vec::from_iter(peers.iter().chain([&own]).map(|estimate| estimate.sole_bytes));
    capacities.sort_unstable();
    capacities[capacities.len() / 2]
}

/// Whether a store of `bytes` counts as full.
fn fills(bytes: u64, capacity_bytes: u64) -> bool {
    bytes >= capacity_bytes - capacity_bytes / TOLERANCE_DIVISOR
}

/// The size of a store after an eviction.
fn below(ceiling: u64) -> u64 {
    ceiling - ceiling / EVICTION_DIVISOR
}

/// The accounted bytes that a command adds, apart from the digits of a counter.
fn growth(store: &Store, command: &Command) -> u64 {
    let old = match command.key().map(|key| store.read(store.now(), &Query::Describe(key.clone()))) {
        Some(Answer::Item(Some(item))) => cost(item.key.as_bytes().len(), item.size as usize),
        _ => 0,
    };
    cost(0, command.size()).saturating_sub(old)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_is_more_than_half_of_the_voters() {
        let estimate = |sole_bytes| Estimate { bytes: 0, sole_bytes };
        let of =
            |peers: &[u64]| majority_bytes(estimate(1), &Vec::from_iter(peers.iter().copied().map(estimate)));
        assert_eq!([of(&[]), of(&[2]), of(&[3, 2]), of(&[4, 3, 2]), of(&[5, 4, 3, 2])], [1, 2, 2, 3, 3]);
    }
}
