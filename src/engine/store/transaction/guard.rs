//! Protects the keys of a running transaction from eviction.

use super::key_set::KeySet;
use crate::engine::store::keyspace::{Databases, Pool, Record, Totals, cost_of};
use crate::model::{Class, Database, Eviction, Key, Slot, Timestamp};

/// Protects the keys of the running transaction from eviction, and knows how much of the rest could go. The
/// transaction's first need of room arms it, and its end disarms it.
#[derive(Default)]
pub(crate) struct Guard {
    is_armed: bool,
    keys: KeySet,
    /// For each class, the unprotected entries of it and the lower ones.
    open: [Pool; Class::ALL.len()],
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

    /// Entries of a class and the lower ones that may go under `policy`, expired ones too.
    pub(crate) fn open(&self, policy: Eviction, class: Class) -> Totals {
        match policy {
            Eviction::Lru | Eviction::Lfu => self.open[class as usize].all,
            Eviction::VolatileLru | Eviction::VolatileTtl => self.open[class as usize].volatile,
            // Only expired entries go, and those of any class.
            Eviction::NoEviction => self.open[Class::Never as usize].volatile,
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
        self.open = Class::ALL.map(|class| databases.unpinned(class));
        for keyspace in databases.iter_mut() {
            keyspace.lists.rewind(Class::Normal);
            if keyspace.of_class(Class::Last).all.keys > 0 {
                keyspace.lists.rewind(Class::Last);
            }
        }
        // An expired entry is absent to its own transaction too, so it may go.
        let records = self.keys.keys().iter().filter_map(|key| databases.record(key));
        for record in records.filter(|record| !record.is_expired(now)) {
            subtract(&mut self.open, &record);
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
            subtract(&mut self.open, record);
        }
    }

    /// Notes that the keyspace is empty now.
    pub(crate) fn forget(&mut self) {
        self.open = Default::default();
    }

    /// Whether an entry is protected.
    pub(crate) fn protects(&mut self, database: Database, record: &Record<'_>) -> bool {
        self.considered += 1;
        self.keys.find(database, record.key()).is_some()
    }
}

fn subtract(open: &mut [Pool], record: &Record<'_>) {
    let cost = cost_of(record);
    for pool in &mut open[record.class() as usize..] {
        pool.all.subtract(cost);
        if record.has_deadline() {
            pool.volatile.subtract(cost);
        }
    }
}
