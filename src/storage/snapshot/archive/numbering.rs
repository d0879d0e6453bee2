//! [`Numbering`]: new slots and recencies for the records of several shards in one store.

use crate::engine::store::{Globals, RecordRef};
use crate::model::{Database, Recency, Slot};
use crate::storage::snapshot::block::Kind;

/// Gives the same records the same numbers if they come in the same order.
///
/// Slots follow each other in each database. Recencies take turns among the shards, from the newest one backwards. So
/// they are unique, and the keys of a shard keep their order of eviction.
#[derive(Clone, Debug)]
pub(in crate::storage::snapshot) struct Numbering {
    /// The last recency of each shard.
    recencies: Vec<u64>,
    /// The last recency of the merged store.
    pub(in crate::storage::snapshot) recency: u64,
    /// The number of slots in use in each database.
    used: [u32; Database::COUNT],
    /// The shard's place, the old slot and the new slot of the last part of a collection.
    collection: Option<(usize, Slot, Slot)>,
}

impl Numbering {
    pub(in crate::storage::snapshot) fn new(shards: &[Globals]) -> Numbering {
        let recencies: Vec<_> = shards.iter().map(|globals| globals.recency).collect();
        let recency = recencies.iter().max().map_or(0, |last| last.saturating_mul(shards.len() as u64));
        Numbering { recencies, recency, used: [0; Database::COUNT], collection: None }
    }

    /// Renumbers a record from a block of this kind. `place` is that of its shard among all.
    pub(in crate::storage::snapshot) fn renumber(
        &mut self,
        place: usize,
        kind: Kind,
        record: &mut RecordRef<'_>,
    ) {
        let age = self.recencies[place].saturating_sub(record.recency.position());
        let age = age.saturating_mul(self.recencies.len() as u64).saturating_add(place as u64);
        record.recency = Recency::new(
            self.recency.saturating_sub(age),
            record.recency.uses(),
            record.recency.class_code(),
        );
        let old = record.slot;
        record.slot = match self.collection {
            Some((of, was, is)) if kind == Kind::Parts && (of, was) == (place, old) => is,
            _ => self.take_slot(old),
        };
        if kind == Kind::Parts {
            self.collection = Some((place, old, record.slot));
        }
    }

    /// The next free slot in the database of `old`. An invalid slot stays, and the tally rejects it.
    fn take_slot(&mut self, old: Slot) -> Slot {
        let Some((database, _)) = Database::locate(old) else { return old };
        let used = &mut self.used[database.index()];
        *used += 1;
        database.slot(Slot(*used - 1))
    }
}
