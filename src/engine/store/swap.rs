//! Swaps two databases, in a time that does not depend on their keys.
//!
//! A key keeps its slot, version, deadline and recency. The state hash follows at once, because from level 5 on the sums
//! of a keyspace do not depend on its database. A running cut and the held pops follow the keys. A touch from before the
//! swap finds another version in its slot, and is skipped.

use super::effects::Effects;
use super::state::Store;
use crate::model::{Database, Key, Mutation, Swap, Version};

impl Store {
    /// The leader has checked that all rules treat the keys of both databases alike, and that no move has any.
    pub(super) fn swap(&mut self, swap: Swap, effects: &mut Effects) {
        self.databases.swap(swap);
        swap.exchange(&mut self.flushed);
        self.cut.iter_mut().for_each(|cut| cut.swap(swap));
        if !self.pops().is_empty() {
            self.pops_mut().swap(swap);
        }
        self.restart_reclassifying();
        self.revision += 1;
        effects.push_swap(swap, Version(self.revision));
    }
}

/// The keys of the mutations up to the last swap, in the databases that they are in after it, and the other mutations.
pub(super) fn swapped_keys(mutations: &[Mutation]) -> (Vec<Key>, &[Mutation]) {
    let last = mutations.iter().rposition(|mutation| matches!(mutation, Mutation::Swap(_)));
    let (before, after) = mutations.split_at(last.map_or(0, |last| last + 1));
    let (mut keys, mut destinations) = (Vec::new(), Database::EACH);
    for mutation in before.iter().rev() {
        if let Mutation::Swap(swap) = mutation {
            swap.exchange(&mut destinations);
        }
        keys.extend(mutation.keys().map(|key| key.clone().in_database(destinations[key.database().index()])));
    }
    (keys, after)
}
