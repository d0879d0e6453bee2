//! The place of an entry in the order of eviction: its recency, its uses and its class.
//!
//! A write gives an entry the class of the rules in force. After a change of the rules, each log entry reclassifies some
//! slots. Eviction and admission read only the stored class, so they agree at every step. Snapshots and the state hash have
//! it too, because it is a part of the recency.

use std::sync::Arc;

use super::effects::Effects;
use super::keyspace::{InPlace, Place, Stamp, Totals};
use super::level::RECLASSIFY_SLOTS;
use super::state::Store;
use crate::model::{Class, Key, Kind, Recency, Slot, Timestamp, Touch};

/// The keys of one class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ClassStats {
    pub(crate) keys: u64,
    pub(crate) bytes: u64,
    /// Since the cluster was created.
    pub(crate) evictions: u64,
}

impl Store {
    /// In the order of [`Class::ALL`].
    pub(crate) fn class_stats(&self) -> [ClassStats; Class::ALL.len()] {
        let last = self.registry.classes.last_evictions;
        Class::ALL.map(|class| {
            let Totals { keys, bytes } = self.databases.of_class(class);
            let evictions = match class {
                Class::Normal => self.counters().evictions - last,
                Class::Last => last,
                Class::Never => 0,
            };
            // No policy evicts a held pop.
            let held = if class == Class::Never { self.pops().bytes() } else { 0 };
            ClassStats { keys, bytes: bytes + held, evictions }
        })
    }

    /// Whether some keys may still have the class of earlier rules.
    pub(crate) fn is_reclassifying(&self) -> bool {
        self.registry.classes.next.is_some()
    }

    /// The class for a key that is being written.
    pub(super) fn class_for(&self, key: &Key, kind: Kind, deadline: Option<Timestamp>) -> Class {
        self.registry.classes.rules.class(key.database(), key.as_bytes(), kind, deadline.is_some())
    }

    /// Takes one step of a change of the rules. A list stays sorted by recency only if entries join it at the recent end.
    pub(super) fn reclassify(&mut self, effects: &mut Effects) {
        let Some(from) = self.registry.classes.next else { return };
        let (places, next) = self.taken_places(from, RECLASSIFY_SLOTS);
        for place in places {
            let record = self.databases.at(place);
            let class = self.registry.classes.rules.class(
                place.database,
                record.key(),
                record.kind(),
                record.has_deadline(),
            );
            if class == record.class() {
                continue;
            }
            self.recency += 1;
            let recency = Recency::new(self.recency, record.uses(), class as u8).0;
            let stamp = Stamp { version: record.version(), recency, deadline: record.deadline() };
            let hash = self.databases.hash(record.key());
            self.displace_recency(place, effects);
            self.databases[place.database].restamp(place.address, hash, stamp, InPlace::Keep);
        }
        Arc::make_mut(&mut self.registry).classes.next = next;
    }

    /// Call it when keys change their slots, which may take them behind the running step.
    pub(super) fn restart_reclassifying(&mut self) {
        if self.is_reclassifying() {
            Arc::make_mut(&mut self.registry).classes.next = Some(Slot(0));
        }
    }

    /// A touch names an entry by slot and version, so it skips an entry that was written or replaced since the read.
    pub(super) fn touch(&mut self, touch: Touch, effects: &mut Effects) {
        let Some(place) = self.databases.in_slot(touch.slot) else { return };
        let record = self.databases.at(place);
        if record.version() == touch.version.0 && !record.is_expired(self.now) {
            self.refresh(place, effects);
        }
    }

    /// Makes an entry the most recent one.
    pub(super) fn refresh(&mut self, place: Place, effects: &mut Effects) {
        self.displace_recency(place, effects);
        let recency = self.next_recency(Some(place), self.databases.at(place).class());
        self.databases[place.database].touch(place.address, recency);
    }

    /// The recency of a new entry, or of one that is used again.
    pub(super) fn next_recency(&mut self, used: Option<Place>, class: Class) -> u64 {
        self.recency += 1;
        let used = used.filter(|_| self.policy().counts_uses());
        Recency::new(self.recency, used.map_or(0, |place| self.databases.at(place).uses() + 1), class as u8).0
    }

    /// Gives the cut the recency of an entry, before that alone changes.
    fn displace_recency(&mut self, place: Place, effects: &mut Effects) {
        if let Some(cut) = &mut self.cut
            && !cut.displace_recency(place.database, &self.databases.at(place))
        {
            self.abandon_cut(effects);
        }
    }
}

#[cfg(test)]
mod tests;
