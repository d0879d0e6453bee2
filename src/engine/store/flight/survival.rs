//! Tells whether log entries leave a key as it is.
//!
//! A key survives their evictions if enough other keys must go before it. Those count only if the entries cannot move them in
//! the order of eviction.

use std::borrow::Borrow;

use super::footprint::Footprint;
use crate::engine::store::keyspace::{Keyspace, Place, Record, Totals, cost_of};
use crate::engine::store::limits::Need;
use crate::engine::store::state::Store;
use crate::model::{Class, Eviction, Key, Policy, Timestamp};

/// The most victims that the check of one key visits.
const MAX_VICTIMS: usize = 1_024;

impl Store {
    /// Whether the next entries neither write nor evict this key. It may still expire.
    pub(crate) fn is_unaffected(&self, key: &Key, entries: &[impl Borrow<Footprint>]) -> bool {
        let entries = entries.iter().map(Borrow::borrow);
        if entries.clone().any(|entry| entry.keys.contains(key)) {
            return false;
        }
        let growth: Totals = entries.clone().map(|entry| entry.growth).sum();
        let mut need =
            Need::over([self.databases.totals(), growth].into_iter().sum(), self.targets(&self.settings));
        if !need.is_some() || self.settings.eviction == Eviction::NoEviction {
            return true;
        }
        let Some(record) = self.databases.record(key) else { return true };
        if self.is_reclassifying() {
            return false;
        }
        if record.class() == Class::Never || self.evicts_only_volatile() && !record.has_deadline() {
            return true;
        }
        let victims = self.databases.iter().flat_map(|keyspace| self.victims_before(&record, keyspace));
        victims.take(MAX_VICTIMS).any(|victim| {
            if self.keeps_its_rank(victim, entries.clone()) {
                need = need.less(cost_of(&self.databases.at(victim)));
            }
            !need.is_some()
        })
    }

    fn evicts_only_volatile(&self) -> bool {
        matches!(self.settings.eviction, Eviction::VolatileLru | Eviction::VolatileTtl)
    }

    /// Entries of a keyspace that the policy evicts before `record`.
    fn victims_before<'a>(
        &self,
        record: &Record<'a>,
        keyspace: &'a Keyspace,
    ) -> Box<dyn Iterator<Item = Place> + 'a> {
        let place = |address| Place { database: keyspace.database, address };
        match self.policy() {
            Policy::Lru | Policy::VolatileLru | Policy::Lfu | Policy::VolatileLfu => Box::new(
                keyspace.lists.staler(&keyspace.records, *record, self.evicts_only_volatile()).map(place),
            ),
            Policy::VolatileTtl => {
                let before = Timestamp(record.deadline().map_or(0, |deadline| deadline.0 - 1));
                let class = record.class();
                let due = keyspace.deadlines.due(before, MAX_VICTIMS).into_iter();
                let due = due.filter_map(|slot| keyspace.slots.get(slot));
                Box::new(due.filter(move |address| keyspace.records.at(*address).class() <= class).map(place))
            }
            Policy::Random | Policy::VolatileRandom | Policy::NoEviction => Box::new(std::iter::empty()),
        }
    }

    fn keeps_its_rank<'a>(&self, place: Place, mut entries: impl Iterator<Item = &'a Footprint>) -> bool {
        let record = self.databases.at(place);
        let Ok(key) = Key::new(record.key().to_vec()) else { return false };
        let key = key.in_database(place.database);
        let slot = place.database.slot(record.slot());
        // The removal of an expired field writes its hash.
        record.expiring_hash().is_none()
            && !self.is_pinned(place)
            && entries.all(|entry| !entry.keys.contains(&key) && !entry.touched.contains(&slot))
    }
}
