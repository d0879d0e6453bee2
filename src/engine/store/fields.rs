//! Expires the fields of hashes.
//!
//! Each log entry removes a bounded number of expired fields, by (first deadline, slot) of their hashes. That is a change
//! of the hash, with a version and an event. A hash whose fields have all expired goes as a whole, as an expired key.

use super::collection::Collection;
use super::effects::{Effects, HEXPIRED};
use super::keyspace::Place;
use super::level::{FIELD_SWEEP_BYTES, FIELD_SWEEP_STEPS};
use super::state::Store;
use crate::model::{Edit, Elements, Key, Kind, Query, Reason, Timestamp};

/// The work that the sweep of one log entry may still do.
struct Budget {
    fields: usize,
    bytes: usize,
}

impl Budget {
    fn is_spent(&self) -> bool {
        self.fields == 0 || self.bytes == 0
    }

    /// The first expired fields of a hash that the budget pays for.
    fn take(&mut self, hash: &Collection, now: Timestamp) -> Elements {
        Elements::from_names(hash.expired(now).take_while(|name| {
            let is_paid = !self.is_spent();
            // A removal hashes the value.
            self.spend(name.len() + hash.get(name).map_or(0, <[u8]>::len));
            is_paid
        }))
    }

    fn spend(&mut self, bytes: usize) {
        (self.fields, self.bytes) = (self.fields.saturating_sub(1), self.bytes.saturating_sub(bytes));
    }
}

impl Store {
    pub(super) fn remove_expired_fields(&mut self, effects: &mut Effects) {
        let mut budget = Budget { fields: FIELD_SWEEP_STEPS, bytes: FIELD_SWEEP_BYTES };
        while !budget.is_spent()
            && let Some(place) = self.first_with_expired_field()
        {
            let record = self.databases.at(place);
            // The keys of another shard only wait for their purge.
            let stays = !record.is_expired(self.now) && self.owns(place.database, record.key());
            let Some(hash) = record.expiring_hash().filter(|_| stays) else {
                budget.spend(0);
                self.release(place, Reason::Expired, effects);
                continue;
            };
            let removal = Edit::Remove(budget.take(hash, self.now));
            let key = Key::new(record.key().to_vec()).expect("stored keys were checked");
            let key = key.in_database(place.database);
            let written = self.written_revision();
            self.edit((&key, Kind::Hash), &[&removal], None, effects);
            self.unwritten = written..self.revision;
            effects.notify(self.registry.notifications(), HEXPIRED, (place.database, key.as_bytes()));
        }
    }

    /// The revision of the last write of a client. It is at least that of the snapshot from which the store has loaded.
    pub(crate) fn written_revision(&self) -> u64 {
        if self.unwritten.end == self.revision { self.unwritten.start } else { self.revision }
    }

    /// The hash with the earliest deadline of a field, if that is past. Pinned entries do not count.
    pub(super) fn first_with_expired_field(&mut self) -> Option<Place> {
        self.first_due(|databases| databases.first_of(|keyspace| keyspace.fields.firsts.first()))
    }

    /// The time at which a hash loses its last field, if that is past at `now` but not yet in the store.
    pub(crate) fn passed_end(&self, key: &Key, now: Timestamp) -> Option<Timestamp> {
        let end = self.databases.record(key)?.expiring_hash()?.ends_at()?;
        (self.now < end && end <= now).then_some(end)
    }

    /// The latest [`Store::passed_end`] of the keys of a query. Reads the time only if any hash can end.
    pub(crate) fn passed_end_in(&self, query: &Query, now: impl FnOnce() -> Timestamp) -> Option<Timestamp> {
        let (first, _) = self.databases.first_of(|keyspace| keyspace.fields.ends.first())?;
        let now = Some(now()).filter(|now| first <= *now)?;
        let mut last = None;
        query.all_keys(&mut |key| {
            last = last.max(self.passed_end(key, now));
            true
        });
        last
    }
}

#[cfg(test)]
mod tests;
