//! [`Undone`]: the keys that `kvorum undo` has brought back, so that a repeated undo leaves them alone. From level 6 on.
//!
//! The records are no keys, because a full store would evict those. A flush drops the records of its database, and all
//! go a week after the newest.

use std::collections::BTreeMap;

use super::hash::{value_hash, words};
use crate::model::{Database, Key, RegistryChange, Timestamp, UndoRecord};

/// The accounted bytes of a record.
pub(crate) const RECORD_COST: u64 = 64;

const LIFETIME_MS: u64 = 7 * 24 * 3_600_000;

/// The records in one block of a snapshot.
const BLOCK_RECORDS: usize = 4_096;

#[derive(Clone, Default)]
pub(crate) struct Undone {
    records: BTreeMap<(Database, u64), UndoRecord>,
    /// The sum of the hashes of the records.
    hash: u64,
    newest: Option<Timestamp>,
}

impl Undone {
    pub(super) fn name(key: &Key) -> (Database, u64) {
        (key.database(), value_hash(key.as_bytes()))
    }

    pub(super) fn get(&self, key: &Key) -> Option<UndoRecord> {
        self.records.get(&Undone::name(key)).copied()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.records.len() as u64 * RECORD_COST
    }

    pub(super) fn hash(&self) -> u64 {
        self.hash
    }

    pub(super) fn has_expired(&self, now: Timestamp) -> bool {
        self.newest.is_some_and(|newest| now.millis_since(newest) > LIFETIME_MS)
    }

    pub(super) fn insert(&mut self, record: &UndoRecord) {
        let hash =
            |one: UndoRecord| words([one.database.number().into(), one.key_hash, one.at.0, one.digest]);
        let replaced = self.records.insert((record.database, record.key_hash), *record);
        self.hash = self.hash.wrapping_add(hash(*record)).wrapping_sub(replaced.map_or(0, hash));
        self.newest = self.newest.max(Some(record.at));
    }

    /// The records of the other databases, if this one has any.
    pub(super) fn without(&self, database: Database) -> Option<Undone> {
        self.records.range((database, 0)..=(database, u64::MAX)).next()?;
        let mut rest = Undone::default();
        self.records
            .values()
            .filter(|record| record.database != database)
            .for_each(|record| rest.insert(record));
        Some(rest)
    }

    /// The changes that make these records.
    pub(super) fn changes(&self) -> impl Iterator<Item = RegistryChange> {
        let mut records = self.records.values().copied();
        std::iter::from_fn(move || {
            (records.len() > 0)
                .then(|| RegistryChange::Undone(records.by_ref().take(BLOCK_RECORDS).collect()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::store::{Effects, Store};

    /// Goal: the encoding never changes, and the records leave the state after a week.
    #[test]
    fn records_last_a_week() {
        let record =
            UndoRecord { database: Database::new(3).unwrap(), key_hash: 1, at: Timestamp(2), digest: 4 };
        let change = RegistryChange::Undone([record].into());
        let bytes = [&[23, 3][..], [1_u64, 2, 4].map(u64::to_le_bytes).as_flattened()].concat();
        assert_eq!(change.encode(), bytes);
        assert_eq!(RegistryChange::decode(&bytes).as_ref(), Some(&change));
        assert_eq!(RegistryChange::decode(&bytes[..20]), None);

        let mut store = Store::new();
        std::sync::Arc::make_mut(&mut store.registry).apply(&change);
        store.open_entry(Timestamp(2 + LIFETIME_MS), &[], &mut Effects::new());
        assert_eq!(Vec::from_iter(store.registry.own_changes()), [change]);
        assert_ne!(store.registry.hash(), 0);
        store.open_entry(Timestamp(3 + LIFETIME_MS), &[], &mut Effects::new());
        assert_eq!((store.registry.own_changes().count(), store.registry.hash()), (0, 0));
    }
}
