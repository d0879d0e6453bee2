//! The keyspaces of all databases. They share revision, recency and limits, which the store holds.

use std::ops::{Index, IndexMut};
use std::sync::Arc;

use super::cells::Address;
use super::entries::{Keyspace, Pool, Totals};
use super::record::Record;
use crate::engine::store::hash::Sum;
use crate::model::{Class, Database, Key, Level, ShardState, Slot, Swap, Timestamp};

/// Where a record lies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) database: Database,
    pub(crate) address: Address,
}

/// A keyspace for each database up to the highest one that was written.
pub(crate) struct Databases {
    seed: u128,
    keyspaces: Vec<Keyspace>,
    shard: Option<Arc<ShardState>>,
}

impl Databases {
    /// Empty databases. The index of the first is prepared for `keys` keys.
    pub(crate) fn new(seed: u128, keys: usize) -> Databases {
        Databases { seed, keyspaces: vec![Keyspace::new(Database::DEFAULT, seed, keys)], shard: None }
    }

    /// Counts the hidden and the pinned keys by this state from now on.
    pub(crate) fn follow(&mut self, shard: Option<&Arc<ShardState>>) {
        self.shard = shard.cloned();
        self.keyspaces.iter_mut().for_each(|keyspace| keyspace.follow(shard));
    }

    fn empty(&self, database: Database) -> Keyspace {
        let mut keyspace = Keyspace::new(database, self.seed, 0);
        keyspace.follow(self.shard.as_ref());
        keyspace
    }

    pub(crate) fn get(&self, database: Database) -> Option<&Keyspace> {
        self.keyspaces.get(database.index())
    }

    /// The keyspace to write to.
    pub(crate) fn open(&mut self, database: Database) -> &mut Keyspace {
        for missing in Database::all().take(database.index() + 1).skip(self.keyspaces.len()) {
            self.keyspaces.push(self.empty(missing));
        }
        &mut self[database]
    }

    /// Takes all keys out of an open database in O(1).
    pub(crate) fn take(&mut self, database: Database) -> Box<Keyspace> {
        let empty = self.empty(database);
        Box::new(std::mem::replace(&mut self[database], empty))
    }

    /// Exchanges two keyspaces in O(1).
    pub(crate) fn swap(&mut self, swap: Swap) {
        self.open(swap.0.max(swap.1));
        swap.exchange(&mut self.keyspaces);
        [swap.0, swap.1].into_iter().for_each(|database| self[database].database = database);
    }

    /// Adds up a hash of each keyspace, in the form of `level`.
    pub(crate) fn sum(&self, level: Level, part: impl Fn(&Keyspace) -> Sum) -> u64 {
        self.iter().map(|keyspace| part(keyspace).at(level, keyspace.database)).fold(0, u64::wrapping_add)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Keyspace> {
        self.keyspaces.iter()
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Keyspace> {
        self.keyspaces.iter_mut()
    }

    /// The hash of a key in the index of any database.
    pub(crate) fn hash(&self, key: &[u8]) -> u64 {
        self[Database::DEFAULT].index.hash(key)
    }

    pub(crate) fn find(&self, hash: u64, key: &Key) -> Option<Place> {
        let database = key.database();
        Some(Place { database, address: self.get(database)?.find(hash, key.as_bytes())? })
    }

    /// The record of a key, even if it has expired.
    pub(crate) fn record(&self, key: &Key) -> Option<Record<'_>> {
        self.find(self.hash(key.as_bytes()), key).map(|place| self.at(place))
    }

    pub(crate) fn at(&self, place: Place) -> Record<'_> {
        self[place.database].records.at(place.address)
    }

    /// The record in a store-wide slot.
    pub(crate) fn in_slot(&self, slot: Slot) -> Option<Place> {
        let (database, slot) = Database::locate(slot)?;
        Some(Place { database, address: self.get(database)?.slots.get(slot)? })
    }

    pub(crate) fn totals(&self) -> Totals {
        self.iter().map(|keyspace| keyspace.totals).sum()
    }

    /// The totals of the entries with a deadline.
    pub(crate) fn volatile_totals(&self) -> Totals {
        self.iter().map(|keyspace| keyspace.volatile_totals).sum()
    }

    /// The entries of a class and the lower ones that are not pinned.
    pub(crate) fn unpinned(&self, class: Class) -> Pool {
        self.iter().map(|keyspace| keyspace.unpinned(class)).sum()
    }

    pub(crate) fn of_class(&self, class: Class) -> Totals {
        self.iter().map(|keyspace| keyspace.of_class(class).all).sum()
    }

    /// The earliest deadline, and its store-wide slot.
    pub(crate) fn first_deadline(&self) -> Option<(Timestamp, Slot)> {
        self.first_of(|keyspace| keyspace.deadlines.first())
    }

    /// The earliest time in one order of deadlines, and its store-wide slot.
    pub(crate) fn first_of(
        &self,
        order: impl Fn(&Keyspace) -> Option<(Timestamp, Slot)>,
    ) -> Option<(Timestamp, Slot)> {
        let first = |keyspace: &Keyspace| {
            order(keyspace).map(|(deadline, slot)| (deadline, keyspace.database.slot(slot)))
        };
        self.iter().filter_map(first).min()
    }
}

impl Index<Database> for Databases {
    type Output = Keyspace;

    fn index(&self, database: Database) -> &Keyspace {
        &self.keyspaces[database.index()]
    }
}

impl IndexMut<Database> for Databases {
    fn index_mut(&mut self, database: Database) -> &mut Keyspace {
        &mut self.keyspaces[database.index()]
    }
}
