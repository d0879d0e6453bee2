//! The work on a round that needs no lock: which of its edits apply together, and the results of the heavy ones.
//!
//! A run is the edits of one key that no other mutation of that key separates. Its first mutation applies all of them,
//! and the others only take their versions. Nobody sees the difference, because a round applies as a whole.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::collection::Collection;
use super::hash::{Hashed, value_hash};
use super::keyspace::HashedString;
use super::state::Store;
use super::view::{HEAVY_ELEMENTS, fills_entry};
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Command, Edit, Key, Kind, Mutation, RegistryChange, Round};

/// The values that a heavy round gives, built outside the store's lock.
#[derive(Default)]
pub(crate) struct Prebuilt {
    /// Each is found by the number of the first mutation of its run, and holds for a key of the given version.
    pub(super) collections: BTreeMap<usize, (u64, Collection)>,
    /// The long strings, by the numbers of their mutations.
    pub(super) strings: BTreeMap<usize, HashedString>,
}

/// The value of a key when a run begins.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Start {
    Stored,
    Absent,
    Unknown,
}

/// The role of a mutation.
pub(super) enum Step<'a> {
    /// It is no edit.
    Other,
    /// It is the only edit of its key.
    Only(&'a Edit),
    /// It begins a run of these edits.
    First(Vec<&'a Edit>),
    /// An earlier mutation has applied its edit.
    Joined,
}

/// The number of edits for each bucket of keys. It spares most keys the search for a run.
struct EditCounts(Vec<u8>);

impl EditCounts {
    const BUCKETS_PER_EDIT: usize = 8;

    fn of(mutations: &[Mutation]) -> EditCounts {
        let keys = mutations.iter().filter_map(|mutation| match mutation {
            Mutation::Edit { key, .. } => Some(key),
            _ => None,
        });
        let edits = keys.clone().count();
        if edits <= 1 {
            return EditCounts(Vec::new());
        }
        let mut counts = EditCounts(vec![0; (edits * EditCounts::BUCKETS_PER_EDIT).next_power_of_two()]);
        for key in keys {
            let bucket = counts.bucket(key);
            counts.0[bucket] = counts.0[bucket].saturating_add(1);
        }
        counts
    }

    /// Whether a key certainly has only one edit.
    fn is_single(&self, key: &Key) -> bool {
        self.0.is_empty() || self.0[self.bucket(key)] == 1
    }

    fn bucket(&self, key: &Key) -> usize {
        value_hash(key.as_bytes()) as usize & (self.0.len() - 1)
    }
}

/// The role of each mutation of a round.
pub(super) fn steps(round: &Round) -> Vec<Step<'_>> {
    let mut steps = Vec::with_capacity(round.mutations.len());
    let mut open = BTreeMap::<Hashed<&Key>, (usize, Kind)>::new();
    let counts = EditCounts::of(&round.mutations);
    for (number, mutation) in round.mutations.iter().enumerate() {
        let step = match mutation {
            Mutation::Edit { key, edit, .. } if counts.is_single(key) => Step::Only(edit),
            Mutation::Edit { key, kind, edit } => {
                let run = open.entry(Hashed::new(key)).or_insert((number, *kind));
                if run.1 == *kind
                    && let Some(Step::First(edits)) = steps.get_mut(run.0)
                {
                    edits.push(edit);
                    Step::Joined
                } else {
                    *run = (number, *kind);
                    Step::First(vec![edit])
                }
            }
            _ if open.is_empty() => Step::Other,
            _ if changes_unnamed_keys(mutation) => {
                open.clear();
                Step::Other
            }
            _ => {
                mutation.keys().for_each(|key| _ = open.remove(&Hashed::new(key)));
                Step::Other
            }
        };
        steps.push(step);
    }
    steps
}

fn changes_unnamed_keys(mutation: &Mutation) -> bool {
    matches!(
        mutation,
        Mutation::Clear(_) | Mutation::Swap(_) | Mutation::Registry(RegistryChange::SettlePops(_))
    )
}

impl Store {
    /// Clones the collections that the runs of a heavy round begin from, as far as they are known.
    pub(crate) fn prebuild(&self, round: &Round, entry_bytes: usize) -> Prebuilt {
        let mut clones = BTreeMap::new();
        if entry_bytes as u64 <= MAX_VALUE_BYTES && round.element_count() <= HEAVY_ELEMENTS {
            return Prebuilt::default();
        }
        let mut starts = BTreeMap::<&Key, Start>::new();
        for (number, mutation) in round.mutations.iter().enumerate() {
            let clone = match mutation {
                // Later mutations name other keys than the store has now.
                Mutation::Swap(_) => break,
                Mutation::Store { kind, .. } => Some((0, Collection::new(*kind))),
                Mutation::Edit { key, kind, .. } => match starts.get(key).unwrap_or(&Start::Stored) {
                    Start::Stored => Some(self.clone_collection(key, *kind)),
                    Start::Absent => Some((0, Collection::new(*kind))),
                    Start::Unknown => None,
                },
                _ => None,
            };
            clones.extend(clone.map(|clone| (number, clone)));
            let is_delete = matches!(mutation, Mutation::Command(Command::Delete { .. }));
            starts.extend(
                mutation.keys().map(|key| (key, if is_delete { Start::Absent } else { Start::Unknown })),
            );
        }
        Prebuilt { collections: clones, ..Prebuilt::default() }
    }

    /// The version of a key and its collection. A key that has none of this type counts as absent.
    fn clone_collection(&self, key: &Key, kind: Kind) -> (u64, Collection) {
        let record = self.databases.record(key).filter(|record| record.kind() == kind);
        let found = record.and_then(|record| Some((record.version(), record.collection()?)));
        found.unwrap_or((0, Collection::new(kind)))
    }
}

impl Prebuilt {
    /// Applies the edits to the clones that [`Store::prebuild`] took. This takes long.
    pub(crate) fn build(&mut self, round: &Round) {
        if self.is_empty() {
            return;
        }
        let steps = steps(round);
        for (number, (_, collection)) in &mut self.collections {
            match (&steps[*number], &round.mutations[*number]) {
                (Step::Only(edit), _) => collection.apply(edit),
                (Step::First(edits), _) => collection.apply_all(edits),
                (_, Mutation::Store { kind, elements, .. }) => {
                    collection.apply(&Edit::fill(*kind, elements.clone()))
                }
                _ => {}
            }
        }
    }

    /// Hashes the long strings of a round that was decoded from an entry of `entry_bytes`. This takes long.
    pub(crate) fn build_strings(&mut self, round: &Round, entry_bytes: usize) {
        for (number, mutation) in round.mutations.iter().enumerate() {
            if let Mutation::Command(Command::Set { value, .. }) = mutation
                && value.len() as u64 > MAX_VALUE_BYTES
            {
                let bytes = if fills_entry(value, entry_bytes) {
                    value.clone()
                } else {
                    Bytes::copy_from_slice(value)
                };
                self.strings.insert(number, HashedString::of_long(bytes));
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.collections.is_empty() && self.strings.is_empty()
    }
}
