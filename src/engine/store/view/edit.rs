//! Changes the collections of a view. Additions and long ranges of removed members stay [pending](super::pending) until a
//! command reads their key.

use std::collections::{BTreeSet, btree_map};
use std::ops::Range;

use super::entry::{Entry, Fault, Value};
use super::pending::Growth;
use super::state::{View, opened};
use crate::engine::store::collection::{Collection, element_cost};
use crate::model::limits::{MAX_FIELD_BYTES, MAX_RESULT_BYTES};
use crate::model::{Access, Command, Condition, Edit, Elements, Key, Kind, Mutation, element_bytes};

/// A round whose edits name more elements takes long enough that apply builds it outside the store's lock.
pub(crate) const HEAVY_ELEMENTS: usize = 4_096;

impl View<'_> {
    /// Changes a collection, which an absent key starts empty and which is deleted once it is empty. Every edit
    /// that names an element takes a new version, so leave out the elements that would not change.
    pub(crate) fn edit(&mut self, key: &Key, kind: Kind, edit: Edit) -> Result<(), Fault> {
        self.open(Access::Write, key)?;
        if let Some(elements) =
            edit.elements().filter(|_| !edit.is_removal() && !matches!(edit, Edit::Expire(_)))
        {
            self.check_sizes(kind, elements.iter())?;
        }
        let (length, count) = (self.length(key, kind)?, edit.count());
        if count == 0 {
            return Ok(());
        }
        if matches!(edit, Edit::RemoveRanges(_)) && count >= length {
            // Unlike a delete by a command, this keeps the held pops of the key.
            if length > 0 {
                self.mutate(Mutation::Command(Command::Delete {
                    key: key.clone(),
                    condition: Condition::Always,
                }));
            }
            return Ok(());
        }
        self.check_heavy(key, count)?;
        if kind == Kind::SortedSet
            && count.min(length.saturating_sub(count)) > HEAVY_ELEMENTS
            && let Edit::RemoveRanges(ranges) = &edit
            && let [ranks] = ranges.as_slice()
        {
            self.defer_removal(key, ranks.clone());
        } else {
            self.mutate(Mutation::Edit { key: key.clone(), kind, edit });
        }
        Ok(())
    }

    /// Removes a range from an open sorted set. Only its cost is needed now, which takes far less than changing the index.
    fn defer_removal(&mut self, key: &Key, ranks: Range<usize>) {
        let (kind, edit) = (Kind::SortedSet, Edit::remove_range(ranks.clone()));
        let set = opened(&mut self.keys, key).entry(self.now).and_then(Entry::collection);
        let bytes: u64 = set.map_or(0, |set| set.range(ranks).map(|pair| element_cost(kind, pair)).sum());
        self.defer(key, kind, (edit.clone(), Growth { elements: 0, bytes: -(bytes as i64) }));
        self.keep(Mutation::Edit { key: key.clone(), kind, edit });
    }

    /// Sets the elements of a set, hash or sorted set that `allows` accepts, given their present value. A name that is
    /// repeated sees its earlier change. Returns how many have changed, and how many of those are new.
    pub(crate) fn put_elements<'e, V: AsRef<[u8]>>(
        &mut self,
        key: &Key,
        kind: Kind,
        pairs: impl ExactSizeIterator<Item = (&'e [u8], V)> + Clone,
        allows: impl Fn(Option<&[u8]>, &V) -> bool,
    ) -> Result<(usize, usize), Fault> {
        self.open_to_add(key, kind)?;
        self.check_sizes(kind, pairs.clone())?;
        self.check_heavy(key, pairs.len())?;
        let mut values = opened(&mut self.keys, key).take_values();
        let collection = opened(&mut self.keys, key).entry(self.now).and_then(Entry::collection);
        if let Some(hash) = collection.filter(|hash| hash.has_deadlines()) {
            // Even an equal value removes a deadline, and an expired field counts as new.
            let names = pairs.clone().map(|(name, _)| name);
            let new = BTreeSet::from_iter(names.filter(|name| hash.field(name, self.now).is_none())).len();
            let changed = pairs.len();
            return self.edit(key, kind, Edit::Put(Elements::from_pairs(pairs))).map(|()| (changed, new));
        }
        let mut growth = Growth::default();
        let is_single = values.is_empty() && pairs.len() == 1;
        let first_bytes =
            pairs.clone().next().map_or(0, |(name, value)| element_bytes(name.len(), value.as_ref().len()));
        let elements = Elements::with_size(
            first_bytes,
            pairs.filter(|(name, value)| {
                let place =
                    (!is_single).then(|| values.entry((Collection::member_hash(name), name.to_vec())));
                let old = match &place {
                    Some(btree_map::Entry::Occupied(earlier)) => Some(&earlier.get()[..]),
                    _ => collection.and_then(|collection| collection.get(name)),
                };
                if old == Some(value.as_ref()) || !allows(old, value) {
                    return false;
                }
                let cost = |value: &[u8]| element_cost(kind, (name, value)) as i64;
                growth.bytes += cost(value.as_ref()) - old.map_or(0, cost);
                growth.elements += usize::from(old.is_none());
                if let Some(place) = place {
                    value.as_ref().clone_into(place.or_default());
                }
                true
            }),
        );
        let changed = elements.len();
        if changed > 0 {
            let edit = Edit::Put(elements);
            self.defer(key, kind, (edit.clone(), growth));
            self.keep(Mutation::Edit { key: key.clone(), kind, edit });
        }
        if let Some(pending) = opened(&mut self.keys, key).pending() {
            pending.values = values;
        }
        Ok((changed, growth.elements))
    }

    /// The length of a list that may get more elements. The key counts as used.
    pub(crate) fn length_to_push(&mut self, key: &Key) -> Result<usize, Fault> {
        self.open_to_add(key, Kind::List)
    }

    /// Inserts elements into a list, after [`View::length_to_push`]. There must be at least one.
    pub(crate) fn push(&mut self, key: &Key, rank: usize, elements: Elements) -> Result<(), Fault> {
        self.check_sizes(Kind::List, elements.iter())?;
        self.check_heavy(key, elements.len())?;
        let bytes = elements.iter().map(|pair| element_cost(Kind::List, pair)).sum::<u64>() as i64;
        let growth = Growth { elements: elements.len(), bytes };
        let edit = Edit::Insert { rank, elements };
        self.defer(key, Kind::List, (edit.clone(), growth));
        self.keep(Mutation::Edit { key: key.clone(), kind: Kind::List, edit });
        Ok(())
    }

    /// Replaces a key of any type by a collection without a deadline. Without elements it deletes the key. Only a list
    /// may repeat a name. A result that is too large is rejected before it is built.
    pub(crate) fn store<'e, V: AsRef<[u8]>>(
        &mut self,
        key: &Key,
        kind: Kind,
        pairs: impl Iterator<Item = (&'e [u8], V)> + Clone,
    ) -> Result<(), Fault> {
        let (mut growth, mut log_bytes) = (Growth::default(), 0);
        for (name, value) in pairs.clone() {
            growth.elements += 1;
            growth.bytes += element_cost(kind, (name, value.as_ref())) as i64;
            log_bytes += element_bytes(name.len(), value.as_ref().len());
            if growth.bytes > MAX_RESULT_BYTES as i64 {
                return Err(self.fail(Fault::TooLarge(MAX_RESULT_BYTES)));
            }
        }
        if growth.elements == 0 {
            return self.delete(key).map(drop);
        }
        self.open(Access::Write, key)?;
        self.check_sizes(kind, pairs.clone())?;
        self.check_growth(log_bytes).map_err(|fault| self.fail(fault))?;
        let elements = Elements::with_size(log_bytes, pairs);
        self.note_write();
        self.write(key, |written| written.entry = None);
        self.defer(key, kind, (Edit::fill(kind, elements.clone()), growth));
        self.keep(Mutation::Store { key: key.clone(), kind, elements });
        Ok(())
    }

    /// Opens a key for a write that reads nothing but its length and single names. Returns that length.
    fn open_to_add(&mut self, key: &Key, kind: Kind) -> Result<usize, Fault> {
        self.open_as_is(Access::Write, key)?;
        self.note_use(key);
        self.length(key, kind)
    }

    /// The length of an open collection, with its pending additions.
    fn length(&mut self, key: &Key, kind: Kind) -> Result<usize, Fault> {
        let opened = opened(&mut self.keys, key);
        let pending = opened.pending().map_or(0, |pending| pending.added);
        match opened.entry(self.now).map(|entry| &entry.value) {
            Some(Value::Collection(collection)) if collection.kind() == kind => {
                Ok(collection.len() + pending)
            }
            Some(_) => Err(Fault::WrongType),
            None => Ok(0),
        }
    }

    /// Apply can build an edit ahead only from the stored collection, so a heavy one does not follow another unit.
    fn check_heavy(&mut self, key: &Key, count: usize) -> Result<(), Fault> {
        if count > HEAVY_ELEMENTS && self.mark.mutations > 0 && opened(&mut self.keys, key).written.is_some()
        {
            return Err(self.fail(Fault::Deferred));
        }
        Ok(())
    }

    fn check_sizes<'e, V: AsRef<[u8]>>(
        &self,
        kind: Kind,
        mut pairs: impl Iterator<Item = (&'e [u8], V)>,
    ) -> Result<(), Fault> {
        let is_too_large = |bytes: &[u8]| bytes.len() as u64 > self.max_value_bytes;
        let is_large_field =
            |name: &[u8], value: &[u8]| is_too_large(value) || name.len() + value.len() > MAX_FIELD_BYTES;
        let has_too_large = pairs.any(|(name, value)| {
            is_too_large(name) || kind == Kind::Hash && is_large_field(name, value.as_ref())
        });
        if has_too_large { Err(Fault::ValueTooLarge) } else { Ok(()) }
    }

    /// Adds an edit to the pending ones of an open key, and keeps the totals up to date.
    fn defer(&mut self, key: &Key, kind: Kind, (edit, growth): (Edit, Growth)) {
        self.note_write();
        if opened(&mut self.keys, key).pending().is_none() {
            self.write(key, |written| {
                written.entry.get_or_insert_with(|| Entry::empty(kind));
                written.pending = Some(Box::default());
            });
        }
        let pending = opened(&mut self.keys, key).pending().expect("it was made above");
        pending.edits.push(edit);
        pending.added += growth.elements;
        self.space.grow(key.database(), growth.bytes);
        self.has_pending = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::store::tests::{Step, key, run, store_at, write};
    use crate::engine::store::{Effects, Prebuilt, Rights};
    use crate::model::{Level, Round, Settings};

    /// Goal: a pending removal frees exactly the bytes that apply frees, and the next edit sees it.
    #[test]
    fn a_pending_removal_is_seen_and_counted() {
        let (name, kind, third) = (key(0, "a"), Kind::SortedSet, HEAVY_ELEMENTS + 1);
        let fill = [Step::Add(name.clone(), kind, 1, 3 * third)];
        for (next, length) in [(&fill[..0], 2 * third), (&fill[..], 3 * third)] {
            let settings = Settings::default();
            let mut store = store_at(Level::CLASSES, (settings, settings.eviction.into()));
            write(&mut store, &fill);
            let source = |key: &Key| store.fetch(key);
            let mut view = store.round_view(store.now(), &source);
            view.act_as(Rights::All.permit());
            view.begin();
            view.edit(&name, kind, Edit::remove_range(third..2 * third)).unwrap();
            assert!(opened(&mut view.keys, &name).pending().is_some());
            next.iter().for_each(|step| run(&mut view, step).unwrap());
            let bytes = view.space.bytes();
            assert_eq!(view.collection(&name, kind).unwrap().len(), length);
            let round = Round { base: store.base(), mutations: view.take_mutations() };
            assert!(store.apply_round((store.now(), &[]), &round, Prebuilt::default(), &mut Effects::new()));
            assert_eq!(store.bytes(), bytes);
        }
    }
}
