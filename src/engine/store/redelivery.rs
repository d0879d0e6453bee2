//! Redelivery: the store holds the elements of a blocking pop until the client's node confirms the reply.
//!
//! Invariants:
//!
//! * A pop leaves the table once: it is confirmed, returned or forgotten. So it returns at most once.
//! * Whatever ends or replaces a key forgets its pops, even if pops have emptied the key. The removal of the last
//!   element does not. A round has the same mutation for both, so its view adds `ForgetPops` to a delete.
//! * All pops of a key have the type of the key, if the key is present.
//! * An empty table adds nothing to the state hash, the cost or a snapshot.

use std::sync::Arc;

use crate::engine::store::collection::Collection;
use crate::engine::store::effects::Effects;
use crate::engine::store::keyspace::Place;
use crate::engine::store::pops::Pops;
use crate::engine::store::state::Store;
use crate::model::{Database, Edit, Elements, HeldPop, Key, Kind, PopId, Reason, Receipts};

impl Store {
    pub(crate) fn pops(&self) -> &Pops {
        self.registry.pops()
    }

    /// Whether a return would settle this pop now. The keys of a frozen or detached shard must not change.
    pub(crate) fn can_return(&self, pop: &HeldPop) -> bool {
        let (database, key) = (pop.key.database(), pop.key.as_bytes());
        self.shard().is_none_or(|shard| shard.serves(database, key) || !shard.owns(database, key))
    }

    pub(super) fn settle_pops(&mut self, receipts: &Receipts, effects: &mut Effects) {
        let now = self.now;
        receipts.confirmed.iter().for_each(|id| _ = self.pops_mut().take(id));
        receipts.renewed.iter().for_each(|id| self.pops_mut().renew(id, now));
        receipts.returned.iter().for_each(|id| self.return_pop(id, effects));
    }

    fn return_pop(&mut self, id: &PopId, effects: &mut Effects) {
        let pop = self.pops().get(id).filter(|pop| self.can_return(pop));
        let Some(key) = pop.map(|pop| pop.key.clone()) else { return };
        if !self.owns(key.database(), key.as_bytes()) {
            return self.forget_pops(&key);
        }
        // Before the pop is taken, because this forgets it if the key has expired.
        let target = self.open(&key, effects);
        let Some(pop) = self.pops_mut().take(id) else { return };
        let Some(place) = target.found else {
            if pop.deadline.is_none_or(|deadline| deadline > self.now) {
                let mut collection = Collection::new(pop.kind);
                collection.apply(&Edit::fill(pop.kind, pop.elements));
                self.put_collection(target, collection, pop.deadline, effects);
            }
            return;
        };
        // The clone is dropped before the edit, which would otherwise copy the nodes that it shares.
        let present = self.databases.at(place).collection().filter(|present| present.kind() == pop.kind);
        if let Some(edit) = present.map(|present| restoration(&pop, &present)).filter(|edit| edit.count() > 0)
        {
            self.edit((&key, pop.kind), &[&edit], None, effects);
        }
    }

    pub(super) fn forget_pops(&mut self, key: &Key) {
        if self.pops().has(key) {
            self.pops_mut().forget(key);
        }
    }

    pub(super) fn forget_pops_in(&mut self, database: Database) {
        if !self.pops().is_empty() {
            self.pops_mut().forget_database(database);
        }
    }

    /// Call it before an entry is removed. A deleted key may only have lost its last element.
    pub(super) fn note_removal(&mut self, place: Place, reason: Reason) {
        if self.pops().is_empty() {
            return;
        }
        let record = self.databases.at(place);
        let Ok(key) = Key::new(record.key().to_vec()) else { return };
        let (key, deadline) = (key.in_database(place.database), record.deadline());
        if reason != Reason::Deleted {
            self.forget_pops(&key);
        } else if self.pops().has(&key) {
            self.pops_mut().set_deadline(&key, deadline);
        }
    }

    /// Call it after an entry is written. A key of another type is a new key, and so is one that follows an expiry.
    pub(super) fn note_write(&mut self, key: &Key, place: Place, is_created: bool) {
        let Some(source) = self.pops().source(key) else { return };
        let has_expired = is_created && source.deadline.is_some_and(|deadline| deadline <= self.now);
        if has_expired || source.kind != self.databases.at(place).kind() {
            self.forget_pops(key);
        }
    }

    pub(super) fn pops_mut(&mut self) -> &mut Pops {
        Arc::make_mut(&mut self.registry).pops_mut()
    }
}

/// The edit that puts the elements of a pop back. A member that was added again keeps its new score.
fn restoration(pop: &HeldPop, present: &Collection) -> Edit {
    if pop.kind == Kind::List {
        return Edit::Insert {
            rank: if pop.is_head { 0 } else { present.len() },
            elements: pop.elements.clone(),
        };
    }
    Edit::Put(Elements::from_pairs(pop.elements.iter().filter(|(member, _)| present.score(member).is_none())))
}

#[cfg(test)]
mod tests;
