//! Applies the changes of a shard's state.
//!
//! Invariants:
//!
//! * A shard gains hash slots only by the commit of an attempt that it has begun and not aborted. It loses them only
//!   after it has frozen them for that attempt. So at most one shard serves a hash slot at any time.
//! * Chunks apply only in sequence. An attempt that has ended never begins again.
//! * An imported key keeps its value and its version, and the revision rises to that version. An import emits no event,
//!   evicts nothing and does not move time.
//! * No move begins or freezes while the rules change.

use std::sync::Arc;

use super::collection::Collection;
use super::effects::Effects;
use super::feature::Feature;
use super::keyspace::{InPlace, Payload, Place, Record, Stamp, WINDOW, cost_of};
use super::level::{PURGE_SLOTS, cost};
use super::limits::Need;
use super::state::Store;
use super::view::Stored;
use crate::model::codec::decode_import;
use crate::model::limits::{MAX_DEADLINE_MS, MAX_RESULT_BYTES};
use crate::model::{
    Attempt, Catalog, Database, Edit, Import, Imported, Key, Kind, Operation, Outcome, Patch, RegistryChange,
    ShardId, ShardState, Slot, SlotRange, SlotSet, Timestamp, Transfer, Version, shift_deadlines,
};

/// Slots that an export visits under one hold of the lock.
const EXPORT_SLOTS: u32 = 1_024;

impl Store {
    pub(super) fn change_shard(&mut self, operation: &Operation, effects: &mut Effects) -> Outcome {
        if let Operation::Join { id, cluster, catalog } = operation {
            return done_if(self.join(*id, *cluster, catalog));
        }
        if let Operation::BeginEpoch { id, revision } = operation {
            self.begin_epoch(*id, *revision);
            return Outcome::Configured;
        }
        if let Operation::Evict { max_bytes } = operation {
            self.evict_to(*max_bytes, effects);
            return Outcome::Configured;
        }
        if let Operation::Shrink(ceiling) = operation {
            self.shrink(*ceiling, effects);
            return Outcome::Configured;
        }
        if let Operation::Registry(RegistryChange::Eviction(policy)) = operation {
            self.refine_policy(Some(*policy));
            return Outcome::Configured;
        }
        if let Operation::Registry(change) = operation
            && (self.shard().is_none() && self.level.has(Feature::RegistryOperations))
        {
            return self.change_registry(change);
        }
        let Some(mut state) = self.shard().map(|state| ShardState::clone(state)) else {
            return Outcome::Aborted;
        };
        let outcome = match operation {
            Operation::Readmit { cluster, catalog, owned, revision } => {
                if !state.is_detached || catalog.id != state.catalog.id {
                    return done_if(!state.is_detached && state.cluster == *cluster);
                }
                (state.cluster, state.catalog, state.owned) = (*cluster, Arc::clone(catalog), owned.clone());
                (state.is_detached, state.transfer) = (false, None);
                self.revision = self.revision.max(*revision);
                Outcome::Configured
            }
            Operation::Learn(catalog) => done_if(learn(&mut state, catalog)),
            _ if state.is_detached => return Outcome::Aborted,
            Operation::Amend(catalog) => {
                let is_next = state.id == ShardId::FIRST && catalog.epoch == state.catalog.epoch + 1;
                done_if(is_next && learn(&mut state, catalog))
            }
            Operation::Accounts(copy) if state.id != ShardId::FIRST && copy.number == state.copies => {
                self.accounts.copy(copy);
                state.copies += 1;
                Outcome::Configured
            }
            Operation::Registry(change) => self.change_registry(change),
            Operation::Purge(from) => return self.purge(*from, effects),
            Operation::RaiseRevision(lowest) => {
                self.revision = self.revision.max(*lowest);
                Outcome::Configured
            }
            Operation::Recount => done_if(self.recount(&mut state)),
            Operation::Chunk { attempt, number, imports } => {
                self.stage(&mut state, (*attempt, *number), imports, effects)
            }
            Operation::Abort(attempt) if state.has_committed(*attempt) => {
                Outcome::Unmet { version: Version::ABSENT }
            }
            Operation::Begin(_) | Operation::Commit { .. } | Operation::Abort(_) => {
                done_if(self.as_target(&mut state, operation).is_some())
            }
            _ => done_if(self.as_source(&mut state, operation).is_some()),
        };
        self.set_shard(state);
        outcome
    }

    /// A change that names its base applies only to that.
    fn change_registry(&mut self, change: &RegistryChange) -> Outcome {
        let applies = match change {
            RegistryChange::Libraries(change) => change.base == self.registry.libraries().hash(),
            RegistryChange::EvictionRules { base, .. } => {
                *base == self.registry.eviction_hash() && self.level.has(Feature::EvictionRules)
            }
            _ => true,
        };
        if applies {
            Arc::make_mut(&mut self.registry).apply(change);
        }
        done_if(applies)
    }

    fn join(&mut self, id: ShardId, cluster: u128, catalog: &Arc<Catalog>) -> bool {
        let old = self.shard().map(|state| ShardState::clone(state));
        // A shard that was drained may join again, but a repeated join must change nothing.
        if let Some(old) = old.as_ref().filter(|old| !old.owned.is_empty() || old.transfer.is_some()) {
            return (old.id, old.cluster, old.catalog.id) == (id, cluster, catalog.id) && !old.is_detached;
        }
        if id != ShardId::FIRST && self.len() > u64::from(self.hidden().keys) {
            return false;
        }
        let owned = if id == ShardId::FIRST { SlotSet::all() } else { SlotSet::default() };
        let old = old.filter(|old| old.catalog.id == catalog.id).unwrap_or_default();
        let catalog = Arc::clone(if old.catalog.epoch > catalog.epoch { &old.catalog } else { catalog });
        let is_detached = catalog.shard(id).is_some_and(|listed| listed.cluster != cluster);
        self.set_shard(ShardState { id, cluster, is_detached, catalog, owned, transfer: None, ..old });
        true
    }

    /// `None` rejects the operation.
    fn as_target(&mut self, state: &mut ShardState, operation: &Operation) -> Option<()> {
        match *operation {
            Operation::Begin(attempt) => {
                let slots =
                    state.catalog.running(attempt.move_id).filter(|to| to.to == state.id)?.slots.clone();
                let is_free = state.transfer.is_none() && state.owned.count_in(&slots) == 0;
                let is_empty = self.tally(|slot| slot.is_in(&slots)).keys == 0;
                let is_new = attempt.number > state.last_attempt;
                (is_free && is_empty && is_new && !state.is_changing_rules()).then_some(())?;
                state.last_attempt = attempt.number;
                state.transfer = Some(Transfer { attempt, slots, chunks: 0 });
            }
            Operation::Commit { attempt, keys, hash, revision } => {
                let slots = state.staged().filter(|staged| staged.attempt == attempt)?.slots.clone();
                state.transfer = None;
                let tally = self.tally(|slot| slot.is_in(&slots));
                (u64::from(tally.keys) == keys && self.hash_of(&slots) == hash).then_some(())?;
                state.owned.set(&slots, true);
                (state.committed_attempt, state.done_move) = (attempt.number, attempt.move_id);
                self.revision = self.revision.max(revision);
            }
            Operation::Abort(attempt) => {
                state.last_attempt = state.last_attempt.max(attempt.number);
                if state.staged().is_some_and(|staged| staged.attempt == attempt) {
                    state.transfer = None;
                }
            }
            _ => return None,
        }
        Some(())
    }

    /// `None` rejects the operation.
    fn as_source(&mut self, state: &mut ShardState, operation: &Operation) -> Option<()> {
        match *operation {
            Operation::Freeze(attempt) => {
                let running = state.catalog.running(attempt.move_id).filter(|from| from.from == state.id);
                let slots = running.filter(|_| attempt.move_id > state.ended_move)?.slots.clone();
                let is_free = state.transfer.is_none() && state.owned.count_in(&slots) == slots.len();
                // The target's copy of an expired key lives a little longer, so the sweep must remove the key first.
                let is_swept = self.first_expired().is_none() && self.first_with_expired_field().is_none();
                (is_free && !state.is_changing_rules() && is_swept).then_some(())?;
                state.transfer = Some(Transfer { attempt, slots, chunks: 0 });
            }
            Operation::Thaw(attempt) | Operation::Release(attempt) => {
                let slots = state.frozen().filter(|frozen| frozen.attempt == attempt)?.slots.clone();
                state.transfer = None;
                if matches!(operation, Operation::Release(_)) {
                    state.owned.set(&slots, false);
                    (state.ended_move, state.done_move) = (attempt.move_id, attempt.move_id);
                }
            }
            Operation::Abandon(move_id) if state.frozen().is_none() && state.done_move != move_id => {
                state.ended_move = state.ended_move.max(move_id);
            }
            _ => return None,
        }
        Some(())
    }

    fn stage(
        &mut self,
        state: &mut ShardState,
        (attempt, number): (Attempt, u64),
        imports: &[Import],
        effects: &mut Effects,
    ) -> Outcome {
        let is_next = |staged: &&Transfer| staged.attempt == attempt && staged.chunks == number;
        let Some(staged) = state.staged().filter(is_next).cloned() else { return Outcome::Aborted };
        state.transfer = None;
        for (number, import) in imports.iter().enumerate() {
            if number % WINDOW == 0
                && let Some(keyspace) = self.databases.get(import.key.database())
            {
                keyspace.warm_for_read(imports[number..].iter().map(|import| import.key.as_bytes()));
            }
            if !state.slot(import.key.database(), import.key.as_bytes()).is_in(&staged.slots) {
                return Outcome::Aborted;
            }
            if let Err(outcome) = self.import(import, effects) {
                return outcome;
            }
        }
        state.transfer = Some(Transfer { chunks: number + 1, ..staged });
        Outcome::Configured
    }

    fn import(&mut self, import: &Import, effects: &mut Effects) -> Result<(), Outcome> {
        let Import { key, version, ttl_ms, content } = import;
        let (database, hash) = (key.database(), self.databases.hash(key.as_bytes()));
        // A staged key stays even if its deadline has passed.
        let mut found = self.databases.find(hash, key);
        if let Imported::Tail(_) | Imported::Unpack = content {
            let place = found.filter(|_| self.level.has(Feature::LongValues)).ok_or(Outcome::Aborted)?;
            return self.continue_long(import, place, effects);
        }
        let is_continued = matches!(content, Imported::Part { is_first: false, .. } | Imported::FieldTtls(_));
        if let Some(old) = found.take_if(|_| !is_continued) {
            self.discard(old, effects);
        }
        let old = found.map(|place| self.databases.at(place));
        let part = |kind, edit: &dyn Fn(&Collection) -> Edit| {
            let collection = extended(old.as_ref(), kind, edit).filter(|_| is_continued == old.is_some());
            let collection = collection.ok_or(Outcome::Aborted)?;
            let size = collection.cost() as usize;
            Ok((Payload::from(collection), size))
        };
        let (payload, size) = match content {
            Imported::Absent | Imported::Tail(_) | Imported::Unpack => return Ok(()),
            Imported::String(value) => (Payload::of_string(value), value.len()),
            Imported::Part { kind, elements, .. } => part(*kind, &|old| old.appending(elements.clone()))?,
            Imported::FieldTtls(_) if !self.level.has(Feature::FieldTtls) => return Err(Outcome::Aborted),
            Imported::FieldTtls(ttls) => part(Kind::Hash, &|_| {
                Edit::Expire(shift_deadlines(ttls, |ttl| self.now.0.saturating_add(ttl.0)))
            })?,
        };
        let mut totals = self.databases.totals();
        old.iter().for_each(|old| totals.subtract(cost_of(old)));
        totals.add(cost(key.as_bytes().len(), size));
        if Need::over(totals, self.targets(&self.settings)).is_some() {
            return Err(Outcome::OutOfMemory);
        }
        if *version == Version::ABSENT {
            return Err(Outcome::Aborted);
        }
        found.into_iter().for_each(|old| self.discard(old, effects));
        self.revision = self.revision.max(version.0);
        let deadline =
            ttl_ms.map(|ttl_ms| Timestamp(self.now.0.saturating_add(ttl_ms).clamp(1, MAX_DEADLINE_MS)));
        let recency = self.next_recency(None, self.class_for(key, payload.kind(), deadline));
        let stamp = Stamp { version: version.0, recency, deadline };
        self.databases.open(database).insert(hash, key.as_bytes(), payload, stamp);
        Ok(())
    }

    /// Extends or unpacks the string at `place`, which holds a long import.
    fn continue_long(&mut self, import: &Import, place: Place, effects: &mut Effects) -> Result<(), Outcome> {
        let record = self.databases.at(place);
        let length = record.long().map(|_| record.value().len()).ok_or(Outcome::Aborted)?;
        let Imported::Tail(bytes) = &import.content else {
            let long = decode_import(&record.string()).map_err(|_| Outcome::Aborted)?;
            self.discard(place, effects);
            return match long.content {
                Imported::Tail(_) | Imported::Unpack => Err(Outcome::Aborted),
                _ => self.import(&Import { ttl_ms: import.ttl_ms, ..long }, effects),
            };
        };
        let mut totals = self.databases.totals();
        totals.bytes += bytes.len() as u64;
        if length + bytes.len() > MAX_RESULT_BYTES
            || Need::over(totals, self.targets(&self.settings)).is_some()
        {
            return Err(Outcome::OutOfMemory);
        }
        let (version, class) = (record.version(), record.class());
        let change = InPlace::Splice(&[Patch { offset: length, bytes: bytes.clone() }]);
        self.displace_in_place(place, &change, effects);
        let stamp = Stamp { version, recency: self.next_recency(None, class), deadline: None };
        let hash = self.databases.hash(import.key.as_bytes());
        self.databases[place.database].restamp(place.address, hash, stamp, change);
        Ok(())
    }

    fn purge(&mut self, from: Slot, effects: &mut Effects) -> Outcome {
        let (mut places, next) = self.places(from, PURGE_SLOTS);
        places.retain(|place| {
            !self.owns(place.database, self.databases.at(*place).key()) && !self.is_pinned(*place)
        });
        for window in places.chunks(WINDOW) {
            let keys = window.iter().map(|place| self.databases.at(*place).key());
            self.databases[window[0].database].warm_for_read(keys);
            window.iter().for_each(|place| self.discard(*place, effects));
        }
        Outcome::Number { value: next.map_or(0, |next| next.0.into()), version: Version::ABSENT }
    }

    /// The entries in `count` slots of one database, from this store-wide slot on, and the slot at which to go on. Only
    /// the entries are the same on all replicas.
    pub(super) fn places(&self, from: Slot, count: u32) -> (Vec<Place>, Option<Slot>) {
        let start =
            Database::locate(from).and_then(|(database, slot)| Some((self.databases.get(database)?, slot.0)));
        let Some((keyspace, start)) = start else { return (Vec::new(), None) };
        let (database, end) = (keyspace.database, keyspace.slots.end().min(start + count));
        let places = (start..end)
            .filter_map(|slot| Some(Place { database, address: keyspace.slots.get(Slot(slot))? }));
        let next = match end < keyspace.slots.end() {
            true => Some(database.slot(Slot(end))),
            false => Database::new(database.index() + 1).ok().map(|next| next.slot(Slot(0))),
        };
        (places.collect(), next)
    }

    /// As [`Store::places`], but the next slot is the same on all replicas too, so the state may hold it.
    pub(super) fn taken_places(&self, from: Slot, count: u32) -> (Vec<Place>, Option<Slot>) {
        let Some((database, start)) = Database::locate(from) else { return (Vec::new(), None) };
        let end = start.0 + count;
        let next = self.databases.iter().skip(database.index()).find_map(|keyspace| {
            let first = if keyspace.database == database { end } else { 0 };
            (first < keyspace.taken_end()).then(|| keyspace.database.slot(Slot(first)))
        });
        (self.places(from, count).0, next)
    }

    /// Copies the keys of `slots` out of some slots from `from` on. Returns the slot at which to go on.
    pub(crate) fn export(&self, slots: &SlotRange, from: Slot) -> (Vec<(Key, Stored)>, Option<Slot>) {
        let (places, next) = self.places(from, EXPORT_SLOTS);
        let exported = places.into_iter().filter_map(|place| {
            let record = self.databases.at(place);
            self.shard().filter(|shard| shard.slot(place.database, record.key()).is_in(slots))?;
            let key = Key::new(record.key().to_vec()).ok()?.in_database(place.database);
            Some((key, Stored::new(&record, place.database.slot(record.slot()))))
        });
        (exported.collect(), next)
    }
}

/// Takes a newer catalog. A shard that another cluster has replaced serves nothing from then on.
fn learn(state: &mut ShardState, catalog: &Arc<Catalog>) -> bool {
    let is_related = catalog.id == state.catalog.id;
    if is_related && catalog.epoch > state.catalog.epoch {
        state.catalog = Arc::clone(catalog);
        state.is_detached |= catalog.shard(state.id).is_some_and(|listed| listed.cluster != state.cluster);
    }
    is_related
}

/// The collection of `old`, or a new one, after an edit. `None` if that gives no valid collection.
fn extended(old: Option<&Record<'_>>, kind: Kind, edit: &dyn Fn(&Collection) -> Edit) -> Option<Collection> {
    let mut collection = old.map_or(Some(Collection::new(kind)), Record::collection)?;
    let edit = edit(&collection);
    if collection.kind() != kind || edit.count() == 0 {
        return None;
    }
    collection.apply(&edit);
    collection.take_retained();
    Some(collection)
}

fn done_if(is_done: bool) -> Outcome {
    if is_done { Outcome::Configured } else { Outcome::Aborted }
}

#[cfg(test)]
mod tests;
