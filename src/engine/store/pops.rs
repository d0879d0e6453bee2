//! [`Pops`]: the table of held pops.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use crate::engine::store::hash::{key_hash, value_hash, words};
use crate::engine::store::level::cost;
use crate::model::{
    Command, Condition, Database, HeldPop, Key, Kind, Outcome, PopId, RegistryChange, Swap, Timestamp,
};

/// The held pops, by their ids and by their keys.
#[derive(Clone, Default)]
pub(crate) struct Pops {
    /// Each pop with the hash of its parts that never change.
    held: BTreeMap<PopId, (HeldPop, u64)>,
    sources: BTreeMap<Key, Source>,
    bytes: u64,
    /// The sum of the hashes of all pops and sources.
    hash: u64,
}

/// A key that has held pops.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) kind: Kind,
    /// Replaces the deadlines in its pops.
    pub(super) deadline: Option<Timestamp>,
    ids: BTreeSet<PopId>,
}

impl Pops {
    pub(crate) fn len(&self) -> usize {
        self.held.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.held.is_empty()
    }

    /// Their share of `max_bytes`.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &HeldPop> {
        self.held.values().map(|(pop, _)| pop)
    }

    /// The changes that make this table from an empty one.
    pub(crate) fn changes(&self) -> impl Iterator<Item = RegistryChange> {
        let current = |pop: &HeldPop| HeldPop { deadline: self.sources[&pop.key].deadline, ..pop.clone() };
        self.iter().map(current).map(|pop| RegistryChange::HoldPop(Box::new(pop)))
    }

    pub(super) fn hash(&self) -> u64 {
        self.hash
    }

    pub(super) fn has(&self, key: &Key) -> bool {
        self.sources.contains_key(key)
    }

    pub(super) fn get(&self, id: &PopId) -> Option<&HeldPop> {
        self.held.get(id).map(|(pop, _)| pop)
    }

    pub(super) fn source(&self, key: &Key) -> Option<&Source> {
        self.sources.get(key)
    }

    pub(super) fn hold(&mut self, pop: &HeldPop) {
        if self.held.contains_key(&pop.id) {
            return;
        }
        let source = self.sources.entry(pop.key.clone()).or_insert_with(|| {
            self.hash = self.hash.wrapping_add(source_hash(&pop.key, None));
            Source { kind: pop.kind, deadline: None, ids: BTreeSet::new() }
        });
        source.ids.insert(pop.id);
        self.set_deadline(&pop.key, pop.deadline);
        let PopId { node, boot, sequence } = pop.id;
        let (key, elements) =
            (key_hash(pop.key.database(), pop.key.as_bytes()), value_hash(pop.elements.as_bytes()));
        let content = words([node, boot, sequence, key, pop.kind as u64, u64::from(pop.is_head), elements]);
        self.hash = self.hash.wrapping_add(words([content, pop.renewed.0]));
        self.bytes += cost_of_pop(pop);
        self.held.insert(pop.id, (pop.clone(), content));
    }

    /// Removes a pop. The result has the last known deadline of its key.
    pub(super) fn take(&mut self, id: &PopId) -> Option<HeldPop> {
        let (pop, content) = self.held.remove(id)?;
        self.hash = self.hash.wrapping_sub(words([content, pop.renewed.0]));
        self.bytes -= cost_of_pop(&pop);
        let source = self.sources.get_mut(&pop.key).expect("a held pop has a source");
        let deadline = source.deadline;
        source.ids.remove(id);
        if source.ids.is_empty() {
            self.hash = self.hash.wrapping_sub(source_hash(&pop.key, deadline));
            self.sources.remove(&pop.key);
        }
        Some(HeldPop { deadline, ..pop })
    }

    pub(super) fn renew(&mut self, id: &PopId, now: Timestamp) {
        let Some((pop, content)) = self.held.get_mut(id) else { return };
        let old = std::mem::replace(&mut pop.renewed, now);
        self.hash = self.hash.wrapping_sub(words([*content, old.0])).wrapping_add(words([*content, now.0]));
    }

    pub(super) fn set_deadline(&mut self, key: &Key, deadline: Option<Timestamp>) {
        let Some(source) = self.sources.get_mut(key) else { return };
        let old = std::mem::replace(&mut source.deadline, deadline);
        self.hash = self.hash.wrapping_sub(source_hash(key, old)).wrapping_add(source_hash(key, deadline));
    }

    pub(super) fn forget(&mut self, key: &Key) {
        let ids = self.sources.get(key).map(|source| source.ids.clone()).unwrap_or_default();
        ids.iter().for_each(|id| _ = self.take(id));
    }

    /// Lets the pops of two databases follow their keys.
    pub(super) fn swap(&mut self, swap: Swap) {
        let moving = self.iter().filter(|pop| swap.of(pop.key.database()) != pop.key.database());
        let ids: Vec<_> = moving.map(|pop| pop.id).collect();
        let pops: Vec<_> = ids.iter().filter_map(|id| self.take(id)).collect();
        for pop in pops {
            let database = swap.of(pop.key.database());
            self.hold(&HeldPop { key: pop.key.in_database(database), ..pop });
        }
    }

    pub(super) fn forget_database(&mut self, database: Database) {
        let first = Key::unchecked(Bytes::new()).in_database(database);
        let keys = self.sources.range(first..).map(|(key, _)| key);
        let keys: Vec<_> = keys.take_while(|key| key.database() == database).cloned().collect();
        keys.iter().for_each(|key| self.forget(key));
    }
}

/// The key that a command has deleted. An unconditional delete counts for an absent key too, which pops may have emptied.
pub(super) fn deleted_key(command: &Command, outcome: Outcome) -> Option<&Key> {
    match (command, outcome) {
        (Command::Delete { key, .. }, Outcome::Deleted)
        | (Command::Delete { key, condition: Condition::Always }, Outcome::Absent) => Some(key),
        _ => None,
    }
}

/// A pop counts as an entry whose value is its encoding.
pub(super) fn cost_of_pop(pop: &HeldPop) -> u64 {
    cost(0, pop.size())
}

fn source_hash(key: &Key, deadline: Option<Timestamp>) -> u64 {
    words([key_hash(key.database(), key.as_bytes()), deadline.map_or(0, |deadline| deadline.0)])
}
