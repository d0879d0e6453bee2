//! The keys that a shard serves, and those that it must keep as they are.

use std::sync::Arc;

use super::copy::RecordRef;
use super::keyspace::{Databases, Place, SlotTally};
use super::state::Store;
use crate::model::{Command, Database, HashSlot, Query, ShardState, Slot, SlotRange, Timestamp, Transaction};

impl Store {
    /// `None` if the cluster has never had a second shard.
    pub(crate) fn shard(&self) -> Option<&Arc<ShardState>> {
        self.registry.shard()
    }

    /// The keys of the hash slots for which `is_wanted` holds, in all databases.
    pub(crate) fn tally(&self, is_wanted: impl Fn(HashSlot) -> bool) -> SlotTally {
        self.databases.iter().map(|keyspace| keyspace.tallies.sum(&is_wanted)).sum()
    }

    /// The hash of the keys of some hash slots, without their deadlines. The commit of a move compares it.
    pub(crate) fn hash_of(&self, slots: &SlotRange) -> u64 {
        self.databases.sum(self.level, |keyspace| keyspace.tallies.sum(|slot| slot.is_in(slots)).hash)
    }

    /// The keys of each hash slot, and then those that stay together, in all databases.
    pub(crate) fn tallies(&self) -> impl Iterator<Item = SlotTally> {
        let slots = HashSlot::all().chain([HashSlot::TOGETHER]);
        slots.map(|slot| self.databases.iter().map(|keyspace| keyspace.tallies.get(slot)).sum())
    }

    /// The number of keys of a database in a hash slot.
    pub(crate) fn count_in_slot(&self, database: Database, slot: HashSlot) -> u32 {
        self.databases.get(database).map_or(0, |keyspace| keyspace.tallies.get(slot).keys)
    }

    /// The keys of the hash slots that the shard does not own: staged ones, and those that wait for a purge.
    pub(crate) fn hidden(&self) -> SlotTally {
        self.databases.iter().map(|keyspace| keyspace.tallies.hidden).sum()
    }

    /// Each database that has keys, with their number and the number of those with a deadline.
    pub(crate) fn databases(&self) -> impl Iterator<Item = (Database, u64, u64)> {
        let used = self
            .databases
            .iter()
            .filter(|keyspace| keyspace.totals.keys > keyspace.tallies.hidden.keys.into());
        used.map(|keyspace| {
            let hidden = keyspace.tallies.hidden;
            (
                keyspace.database,
                keyspace.totals.keys - u64::from(hidden.keys),
                keyspace.volatile_totals.keys - u64::from(hidden.volatile_keys),
            )
        })
    }

    /// An estimate of the mean time to live in a database, of the keys that have one.
    pub(crate) fn mean_ttl_ms(&self, database: Database, now: Timestamp) -> u64 {
        self.databases.get(database).map_or(0, |keyspace| keyspace.deadlines.mean_ttl_ms(now))
    }

    /// The entries that this shard owns. Some may have expired.
    pub(crate) fn owned(&self) -> impl Iterator<Item = (Database, RecordRef<'_>)> {
        let all = self.databases.iter().flat_map(move |keyspace| {
            let database = keyspace.database;
            (0..keyspace.slots.end())
                .filter_map(move |slot| Some((database, self.entry(database.slot(Slot(slot)))?)))
        });
        all.filter(|(database, record)| self.owns(*database, record.key))
    }

    pub(super) fn owns(&self, database: Database, key: &[u8]) -> bool {
        self.shard().is_none_or(|shard| shard.owns(database, key))
    }

    pub(super) fn serves_query(&self, query: &Query) -> bool {
        self.shard()
            .is_none_or(|shard| query.all_keys(&mut |key| shard.serves(key.database(), key.as_bytes())))
    }

    /// A shard takes a clear only in a round, which names the hash slots that it expects.
    pub(super) fn serves_transaction(&self, transaction: &Transaction) -> bool {
        self.shard().is_none_or(|shard| {
            transaction.keys().all(|key| shard.serves(key.database(), key.as_bytes()))
                && !transaction.commands.iter().any(|command| matches!(command, Command::Clear))
        })
    }

    pub(super) fn is_pinned(&self, place: Place) -> bool {
        let transferring = self.shard().filter(|shard| shard.transfer.is_some());
        transferring
            .is_some_and(|shard| shard.pins(shard.slot(place.database, self.databases.at(place).key())))
    }

    /// Takes a pinned entry out of the order of deadlines until the transfer ends. A loaded store has all entries in that
    /// order, so this must have no other effect.
    pub(super) fn park(&mut self, place: Place) {
        let slot = self.databases.at(place).slot();
        self.databases[place.database].unschedule(slot);
        self.parked.push((place.database, slot));
    }

    /// The entry that has expired first, by its deadline or with its last field. Pinned entries do not count.
    pub(super) fn first_expired(&mut self) -> Option<Place> {
        self.first_due(|databases| {
            databases
                .first_deadline()
                .into_iter()
                .chain(databases.first_of(|keyspace| keyspace.fields.ends.first()))
                .min()
        })
    }

    /// The entry that `first` names, if its time is past. Parks the pinned ones.
    pub(super) fn first_due(
        &mut self,
        first: impl Fn(&Databases) -> Option<(Timestamp, Slot)>,
    ) -> Option<Place> {
        loop {
            let (_, slot) = first(&self.databases).filter(|(deadline, _)| *deadline <= self.now)?;
            let place = self.databases.in_slot(slot).expect("a deadline belongs to an entry");
            if !self.is_pinned(place) {
                return Some(place);
            }
            self.park(place);
        }
    }

    pub(super) fn set_shard(&mut self, state: ShardState) {
        if state.transfer.is_none() {
            for (database, slot) in std::mem::take(&mut self.parked) {
                self.databases.open(database).reschedule(slot);
            }
        }
        Arc::make_mut(&mut self.registry).set_shard(Arc::new(state));
        self.databases.follow(self.registry.shard());
    }

    /// Ends the attempt that is staging keys, if there is one.
    pub(super) fn abort_staging(&mut self) {
        if let Some(shard) = self.shard().filter(|shard| shard.staged().is_some()) {
            self.set_shard(ShardState { transfer: None, ..ShardState::clone(shard) });
        }
    }
}
