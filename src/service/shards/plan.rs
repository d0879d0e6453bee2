//! Plans the moves that even out the bytes of the active shards, and empty the draining ones.

use std::collections::BTreeMap;

use crate::model::{Catalog, HashSlot, Move, Phase, ShardId};

/// Every hash slot weighs this much beside its bytes, so that shards with few keys get equal numbers of hash slots.
const SLOT_BYTES: u64 = 256;

/// A move ends at this size. A failed move starts again from its beginning, and the source frees memory only after it.
const MAX_MOVE_BYTES: u64 = 512 << 20;

/// Each move walks all keys of its source. So the moves of a large shard grow, until this many would empty it.
const MAX_WALKS: u64 = 8;

/// Shards that differ from the mean by less than one part in this many are in balance.
const TOLERANCE: u64 = 50;

/// The keys of a shard, and its limits; 0 is no limit.
#[derive(Clone, Default)]
pub(crate) struct Load {
    /// By hash slot, with the keys that stay together last.
    pub(crate) bytes: Vec<u64>,
    pub(crate) keys: Vec<u32>,
    pub(crate) max_bytes: u64,
    pub(crate) max_keys: u64,
}

impl Load {
    fn of(&self, slot: HashSlot) -> (u64, u64) {
        let at = slot.index();
        (self.bytes.get(at).copied().unwrap_or(0), self.keys.get(at).copied().unwrap_or(0).into())
    }
}

/// The moves, with ids that are higher than those of earlier catalogs. `loads` has every shard that is not joining.
///
/// # Errors
/// The reason why the keys would not fit.
pub(crate) fn plan(catalog: &Catalog, loads: &BTreeMap<ShardId, Load>) -> Result<Vec<Move>, String> {
    let shards = || catalog.shards.iter().filter_map(|shard| Some((shard, loads.get(&shard.id)?)));
    let weigh = |load: &Load, slot| SLOT_BYTES + load.of(slot).0;
    let mut weights: BTreeMap<_, u64> = shards()
        .map(|(shard, load)| (shard.id, shard.slots.iter().map(|slot| weigh(load, slot)).sum()))
        .collect();
    let active: Vec<_> =
        shards().filter(|(shard, _)| shard.phase == Phase::Active).map(|(shard, _)| shard.id).collect();
    let mean = weights.values().sum::<u64>() / active.len().max(1) as u64;
    let is_even = |(id, weight): (&ShardId, &u64)| match active.contains(id) {
        true => weight.abs_diff(mean) <= mean / TOLERANCE,
        false => *weight == 0,
    };
    if weights.iter().all(is_even) {
        return Ok(Vec::new());
    }
    let receivers: Vec<_> = active.iter().copied().filter(|id| weights[id] < mean).collect();
    let mut moves: Vec<Move> = Vec::new();
    for (donor, load) in shards().filter(|(shard, _)| !receivers.contains(&shard.id)) {
        let is_draining = donor.phase == Phase::Draining;
        let max_bytes = MAX_MOVE_BYTES.max(load.bytes.iter().sum::<u64>() / MAX_WALKS);
        for slot in donor.slots.iter().rev() {
            let weight = weigh(load, slot);
            let has_room = |id: &ShardId| weights[id] + weight / 2 <= mean;
            // The last receiver goes on while it has room, so that ranges are long.
            let last = moves.last().map(|last| last.to).filter(has_room);
            let lightest = receivers.iter().copied().min_by_key(|id| weights[id]);
            let to = last.or(lightest.filter(|id| is_draining || has_room(id)));
            let Some(to) = to.filter(|_| is_draining || weights[&donor.id] >= mean + weight / 2) else {
                continue;
            };
            weights.entry(donor.id).and_modify(|total| *total -= weight);
            weights.entry(to).and_modify(|total| *total += weight);
            let id = (catalog.epoch + 1) * u64::from(HashSlot::COUNT) + moves.len() as u64;
            let slots = slot.number()..slot.number() + 1;
            extend(&mut moves, Move { id, from: donor.id, to, slots, bytes: load.of(slot).0 }, max_bytes);
        }
    }
    shards().try_for_each(|(shard, _)| check_fit(shard.id, &moves, loads))?;
    Ok(moves)
}

/// Adds the move of one hash slot, to the last move if it lies right below that.
fn extend(moves: &mut Vec<Move>, next: Move, max_bytes: u64) {
    let continues = |last: &&mut Move| {
        (last.from, last.to, last.slots.start) == (next.from, next.to, next.slots.end)
            && last.bytes + next.bytes <= max_bytes
    };
    match moves.last_mut().filter(continues) {
        Some(last) => (last.slots.start, last.bytes) = (next.slots.start, last.bytes + next.bytes),
        None => moves.push(next),
    }
}

/// A move evicts nothing, so a shard must have free space for all that it gets.
fn check_fit(id: ShardId, moves: &[Move], loads: &BTreeMap<ShardId, Load>) -> Result<(), String> {
    let (load, incoming) = (&loads[&id], moves.iter().filter(|planned| planned.to == id));
    if incoming.clone().next().is_none() {
        return Ok(());
    }
    let incoming = incoming.flat_map(|planned| {
        planned.slots.clone().filter_map(HashSlot::new).map(|slot| loads[&planned.from].of(slot))
    });
    let all = HashSlot::all().chain([HashSlot::TOGETHER]).map(|slot| load.of(slot)).chain(incoming);
    let (bytes, keys) = all.fold((0, 0), |sum, (bytes, keys)| (sum.0 + bytes, sum.1 + keys));
    for (needed, limit, unit) in [(bytes, load.max_bytes, "bytes"), (keys, load.max_keys, "keys")] {
        if limit > 0 && needed > limit {
            return Err(format!(
                "the keys would not fit: shard {id} would hold {needed} {unit}, and its max_{unit} is {limit}"
            ));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Shard, SlotSet};

    /// Shard 0 owns all hash slots.
    fn catalog(count: u8) -> Catalog {
        let shard = |id| Shard {
            id: ShardId(id),
            cluster: id.into(),
            phase: Phase::Active,
            slots: if id == 0 { SlotSet::all() } else { SlotSet::default() },
            members: Vec::new(),
        };
        Catalog { shards: (0..count).map(shard).collect(), ..Catalog::default() }
    }

    fn loads(catalog: &Catalog, bytes: impl Fn(u16) -> u64) -> BTreeMap<ShardId, Load> {
        let load = |shard: &Shard| {
            let held = |slot| if shard.slots.contains(slot) { bytes(slot.number()) } else { 0 };
            Load { bytes: HashSlot::all().map(held).collect(), ..Load::default() }
        };
        catalog.shards.iter().map(|shard| (shard.id, load(shard))).collect()
    }

    /// Carries a plan out. Returns the number of its moves, and the bytes of each shard afterwards.
    fn balance(catalog: &mut Catalog, bytes: impl Fn(u16) -> u64) -> (usize, Vec<u64>) {
        catalog.moves = plan(catalog, &loads(catalog, &bytes)).expect("there are no limits");
        let count = catalog.moves.len();
        (0..count).for_each(|_| catalog.complete_move());
        (count, loads(catalog, &bytes).values().map(|load| load.bytes.iter().sum()).collect())
    }

    /// Goal: empty shards get equal ranges, and a second plan moves nothing.
    #[test]
    fn empty_shards_share_the_hash_slots() {
        let mut catalog = catalog(4);
        assert_eq!(balance(&mut catalog, |_| 0).0, 3);
        assert!(catalog.shards.iter().all(|shard| shard.slots.len() == 4_096), "{catalog:?}");
        assert_eq!(balance(&mut catalog, |_| 0).0, 0);
    }

    /// Goal: bytes decide, also if one hash slot holds more than a shard's share, and no move exceeds its limit.
    #[test]
    fn uneven_hash_slots_are_balanced_by_bytes() {
        let (_, bytes) = balance(&mut catalog(3), |slot| if slot < 1_000 { 2 << 20 } else { 10_000 });
        let mean = bytes.iter().sum::<u64>() / 3;
        assert!(bytes.iter().all(|bytes| bytes.abs_diff(mean) < mean / 100), "{bytes:?}");

        let mut catalog = catalog(3);
        let (_, bytes) = balance(&mut catalog, |slot| if slot == 16_383 { 1 << 30 } else { 10_000 });
        assert_eq!(bytes.iter().max(), Some(&(1 << 30)), "the large hash slot is alone");
    }

    /// Goal: the walks over a source do not grow with its size.
    #[test]
    fn a_large_shard_needs_few_moves() {
        assert_eq!([1 << 17, 1 << 24].map(|bytes| balance(&mut catalog(2), |_| bytes).0), [2, 4]);
    }

    /// Goal: a draining shard gives up everything, unless the others have no space for it.
    #[test]
    fn a_draining_shard_is_emptied_if_its_keys_fit() {
        let mut catalog = catalog(3);
        balance(&mut catalog, |_| 1_000);
        catalog.shards[1].phase = Phase::Draining;
        let mut limited = loads(&catalog, |_| 1_000);
        limited.values_mut().for_each(|load| load.max_bytes = 8_000_000);
        assert!(plan(&catalog, &limited).is_err_and(|reason| reason.contains("max_bytes is 8000000")));
        assert_eq!(balance(&mut catalog, |_| 1_000).1, [8_192_000, 0, 8_192_000]);
    }
}
