//! Protects the keys of a running transaction from eviction.

use super::key_set::KeySet;
use crate::model::{Database, Eviction, Key, Slot, Timestamp};
use crate::store::keyspace::{Databases, Record, Totals, cost_of};

/// Protects the keys of the running transaction from eviction, and knows how much of the rest could go. The
/// transaction's first need of room arms it, and its end disarms it.
#[derive(Default)]
pub(crate) struct Guard {
    is_armed: bool,
    keys: KeySet,
    /// Totals of unprotected entries, and of those with a deadline.
    open: Totals,
    open_volatile: Totals,
    /// Protected entries taken out of the order of deadlines while the search passes them.
    aside: Vec<(Database, Slot)>,
    /// Entries looked at as victims so far, for the tests of bounded work.
    considered: u64,
}

impl Guard {
    pub(crate) fn is_armed(&self) -> bool {
        self.is_armed
    }

    /// Entries looked at as victims since the store was made.
    pub(crate) fn considered(&self) -> u64 {
        self.considered
    }

    /// Entries that may go under `policy`, expired ones too.
    pub(crate) fn open(&self, policy: Eviction) -> Totals {
        match policy {
            Eviction::Lru | Eviction::Lfu => self.open,
            Eviction::VolatileLru | Eviction::VolatileTtl | Eviction::NoEviction => self.open_volatile,
        }
    }

    /// Notes that a protected entry left the order of deadlines.
    pub(crate) fn set_aside(&mut self, database: Database, slot: Slot) {
        self.aside.push((database, slot));
    }

    /// Protects these keys.
    pub(crate) fn arm<'a>(
        &mut self,
        databases: &mut Databases,
        keys: impl Iterator<Item = &'a Key> + Clone,
        now: Timestamp,
    ) {
        self.keys.collect(keys, databases[Database::DEFAULT].index.hasher());
        self.is_armed = true;
        (self.open, self.open_volatile) = databases.unpinned();
        databases.iter_mut().for_each(|keyspace| keyspace.lists.rewind());
        // An expired entry is absent to its own transaction too, so it may go.
        let records = self.keys.keys().iter().filter_map(|key| databases.record(key));
        for record in records.filter(|record| !record.is_expired(now)) {
            self.open.subtract(cost_of(&record));
            if record.has_deadline() {
                self.open_volatile.subtract(cost_of(&record));
            }
        }
    }

    /// Ends the protection. Entries that were set aside return to the order of deadlines, unless a command has
    /// rewritten or removed them.
    pub(crate) fn disarm(&mut self, databases: &mut Databases) {
        self.is_armed = false;
        self.keys.clear();
        for (database, slot) in self.aside.drain(..) {
            databases[database].reschedule(slot);
        }
    }

    /// Notes that an unprotected entry is gone.
    pub(crate) fn release(&mut self, record: &Record<'_>) {
        if self.is_armed {
            self.open.subtract(cost_of(record));
            if record.has_deadline() {
                self.open_volatile.subtract(cost_of(record));
            }
        }
    }

    /// Notes that the keyspace is empty now.
    pub(crate) fn forget(&mut self) {
        self.open = Totals::default();
        self.open_volatile = Totals::default();
    }

    /// Whether an entry is protected.
    pub(crate) fn protects(&mut self, database: Database, record: &Record<'_>) -> bool {
        self.considered += 1;
        self.keys.find(database, record.key()).is_some()
    }
}
