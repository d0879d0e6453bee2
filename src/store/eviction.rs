//! Makes room: chooses the entries to evict, among all databases.
//!
//! Order of victims: first expired entries, by (deadline, slot); then by policy: `lru` the entry with the smallest
//! recency (the oldest of the lists' tails), `volatile-lru` the same among those with a deadline, `volatile-ttl` by
//! (deadline, slot). The keys of the running transaction or round are never victims. From level 4 on, a pipeline
//! protects only the key of its running command. The keys of a transfer between shards are never victims either.
//!
//! The store checks that it can make room before the first eviction (except expired entries under `noeviction`). So a
//! refused write evicts nothing.

use super::effects::Effects;
use super::limits::Need;
use super::state::Store;
use crate::model::{Eviction, Key, Reason};
use crate::store::keyspace::{Address, Keyspace, Place, Record, cost_of};

impl Store {
    /// Entries considered as victims since the store was made: the work of evictions, for tests.
    pub fn victims_considered(&self) -> u64 {
        self.guard.considered()
    }

    /// Removes entries other than `protected` until `need` is met. `false`, with nothing evicted, if it cannot be met.
    pub(super) fn make_room<'a>(
        &mut self,
        need: Need,
        protected: impl Iterator<Item = &'a Key> + Clone,
        policy: Eviction,
        effects: &mut Effects,
    ) -> bool {
        if !self.guard.is_armed() {
            self.guard.arm(&mut self.databases, protected, self.now);
        }
        if !need.is_within(self.guard.open(policy)) {
            return false;
        }
        let left = self.free_up(need, policy, usize::MAX, effects);
        assert!(!left.is_some() || policy == Eviction::NoEviction, "what may go was counted before");
        !left.is_some()
    }

    /// Removes at most `steps` entries towards `need`. Returns the remaining need. The guard must be armed.
    pub(super) fn free_up(
        &mut self,
        mut need: Need,
        policy: Eviction,
        steps: usize,
        effects: &mut Effects,
    ) -> Need {
        for _ in 0..steps {
            if !need.is_some() {
                break;
            }
            // Expired entries go first: they are absent already, so nobody loses anything.
            let (victim, reason) = match self.first_expired() {
                Some(expired) => (expired, Reason::Expired),
                None => match self.victim(policy) {
                    Some(victim) => (victim, Reason::Evicted),
                    None => break,
                },
            };
            if self.is_pinned(victim) {
                // It goes to the recent end, so that later searches need not pass it.
                self.refresh(victim, effects);
                continue;
            }
            need = need.less(cost_of(&self.databases.at(victim)));
            self.release(victim, reason, effects);
        }
        need
    }

    fn victim(&mut self, policy: Eviction) -> Option<Place> {
        match policy {
            Eviction::NoEviction => None,
            Eviction::VolatileLru | Eviction::Lru => self.least_recent(policy),
            Eviction::VolatileTtl => self.first_to_expire(),
        }
    }

    fn least_recent(&mut self, policy: Eviction) -> Option<Place> {
        let Store { databases, guard, .. } = self;
        let oldest = databases.iter_mut().filter_map(|keyspace| {
            let database = keyspace.database;
            let mut is_protected = |record: &Record<'_>| guard.protects(database, record);
            let lasting =
                if policy == Eviction::Lru { keyspace.oldest_lasting(&mut is_protected) } else { None };
            let volatile = keyspace.oldest_volatile(&mut is_protected);
            let address = keyspace.older(lasting, volatile)?;
            Some((keyspace.records.at(address).recency(), Place { database, address }))
        });
        oldest.min_by_key(|(recency, _)| *recency).map(|(_, place)| place)
    }

    fn first_to_expire(&mut self) -> Option<Place> {
        loop {
            let place = self
                .databases
                .in_slot(self.databases.first_deadline()?.1)
                .expect("a deadline belongs to an entry");
            if self.is_pinned(place) {
                self.park(place);
                continue;
            }
            let Store { databases, guard, .. } = self;
            let record = databases.at(place);
            if !guard.protects(place.database, &record) {
                return Some(place);
            }
            let slot = record.slot();
            databases[place.database].deadlines.set(slot, None);
            guard.set_aside(place.database, slot);
        }
    }
}

impl Keyspace {
    fn oldest_lasting(&mut self, mut is_protected: impl FnMut(&Record<'_>) -> bool) -> Option<Address> {
        while let Some(address) = self.lasting.cursor().some() {
            if !is_protected(&self.records.at(address)) {
                return Some(address);
            }
            self.lasting.skip(&self.records);
        }
        None
    }

    fn oldest_volatile(&mut self, mut is_protected: impl FnMut(&Record<'_>) -> bool) -> Option<Address> {
        while let Some(address) = self.volatile.cursor().some() {
            if !is_protected(&self.records.at(address)) {
                return Some(address);
            }
            self.volatile.skip(&self.records);
        }
        None
    }

    /// The entry with the smaller recency: the two lists are one LRU order.
    fn older(&self, one: Option<Address>, other: Option<Address>) -> Option<Address> {
        let recency = |&address: &Address| self.records.at(address).recency();
        [one, other].into_iter().flatten().min_by_key(recency)
    }
}
