//! A change of the placement rules, in the store: the keys that it would move, and their recount afterwards.
//!
//! ```text
//! proposal   each shard serves a key only if it owns it by both the old and the new rules
//! confirm    each shard counts the keys that it would lose; any such key ends the proposal
//! raise      a shard that gains keys raises its revision to that of the shards that lose them
//! rules      shard 0's log decides; a shard serves the keys that it gains once it has recounted its own
//! ```
//!
//! Invariant: a key has at most one shard that serves it, whichever catalog each shard has.

use super::feature::Feature;
use super::level::PURGE_SLOTS;
use super::state::Store;
use crate::model::{Database, Rules, ShardState, Slot};

/// Slots that a count visits under one hold of the lock.
const COUNT_SLOTS: u32 = 4_096;

impl Store {
    /// Counts the keys that `rules` give to another shard, in some slots from `from` on. Returns the slot at which to
    /// go on. The first step also counts held pops, which may bring their keys back.
    pub(crate) fn count_misplaced(&self, rules: &Rules, from: Slot) -> (usize, Option<Slot>) {
        let Some(shard) = self.shard() else { return (0, None) };
        let is_lost = |database, key: &[u8]| !shard.owns_slot(rules.slot(database, key));
        let pops = self.pops().iter().take_while(|_| from == Slot(0)).filter(|pop| {
            is_lost(pop.key.database(), pop.key.as_bytes()) && self.databases.record(&pop.key).is_none()
        });
        let start = first_difference(&shard.catalog.rules, rules, from);
        let (places, next) = start.map(|start| self.places(start, COUNT_SLOTS)).unwrap_or_default();
        let keys =
            places.into_iter().filter(|place| is_lost(place.database, self.databases.at(*place).key()));
        (keys.count() + pops.count(), next)
    }

    /// Takes one step toward tallies by the rules of the catalog. Returns whether there was one.
    pub(super) fn recount(&mut self, state: &mut ShardState) -> bool {
        if !state.needs_recount() {
            return false;
        }
        let (rules, from) = state.recount.take().unwrap_or_else(|| (state.catalog.rules.clone(), Slot(0)));
        let start = first_difference(&state.counted, &rules, from);
        // Lower levels keep their steps, so that their logs replay to the same state.
        let step = if self.level.has(Feature::SparseRecounts) { Store::taken_places } else { Store::places };
        let (places, next) = start.map(|start| step(self, start, PURGE_SLOTS)).unwrap_or_default();
        places.into_iter().for_each(|place| self.databases[place.database].recount(place.address, &rules));
        match next {
            Some(next) => state.recount = Some((rules, next)),
            None => state.counted = rules,
        }
        true
    }
}

/// The first slot from `from` on in a database whose keys the two place differently.
fn first_difference(old: &Rules, new: &Rules, from: Slot) -> Option<Slot> {
    let (first, _) = Database::locate(from)?;
    let database = Database::all().find(|database| *database >= first && !old.agree_on(new, *database))?;
    Some(database.slot(Slot(0)).max(from))
}
