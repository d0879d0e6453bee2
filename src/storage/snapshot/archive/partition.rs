//! Decides whether the snapshots of some shards make one backup.

use crate::model::{Catalog, HashSlot, Phase, ShardId, ShardState};

/// Whether each hash slot is owned in exactly one of these states, and shard 0's catalog lists it there. All
/// must have the same placement rules, or two could hold one key.
///
/// A readmission gives a shard the hash slots that this catalog lists. The catalog may lag by its running move, if the
/// two shards of that move know that it is done.
pub(crate) fn is_partition(states: &[&ShardState]) -> bool {
    let Some(first) = states.iter().find(|state| state.id == ShardId::FIRST) else { return false };
    let mut catalog = Catalog::clone(&first.catalog);
    if states.iter().any(|state| catalog.running(state.done_move).is_some()) {
        catalog.complete_move();
    }
    let is_listed = catalog
        .shards
        .iter()
        .filter(|listed| listed.phase != Phase::Joining)
        .all(|listed| states.iter().any(|state| (state.id, &state.owned) == (listed.id, &listed.slots)));
    let has_one_owner = |slot| states.iter().filter(|state| state.owned.contains(slot)).count() == 1;
    is_listed
        && states.iter().all(|state| state.catalog.id == catalog.id && state.catalog.rules == catalog.rules)
        && HashSlot::all().all(has_one_owner)
}
