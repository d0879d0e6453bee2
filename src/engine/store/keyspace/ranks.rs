//! [`Ranks`]: finds the entry with the n-th lowest slot, for the random eviction policies.
//!
//! ```text
//! regions   a count for each 262,144 slots
//! groups    a count for each 4,096 slots
//! words     a bit for each slot
//! ```
//!
//! Each level exists twice: for all entries, and for those with a deadline. A change takes three steps. A search reads at
//! most 512 regions, 64 groups and 64 words, however sparse the slots are. Its result depends only on the taken slots,
//! so a store that was loaded from a snapshot finds the same entry.

use super::paged::Paged;
use crate::model::Slot;

/// The slots of a word, the words of a group, and the groups of a region.
const WIDTH: usize = 64;

/// The slots of all entries, and of those with a deadline.
pub(crate) struct Ranks([Set; 2]);

struct Set {
    words: Paged<u64, 64>,
    groups: Vec<u32>,
    regions: Vec<u32>,
}

impl Ranks {
    pub(super) fn new() -> Ranks {
        Ranks([(); 2].map(|()| Set { words: Paged::new(), groups: Vec::new(), regions: Vec::new() }))
    }

    /// Notes a new or a changed entry.
    pub(super) fn put(&mut self, slot: Slot, has_deadline: bool) {
        self.0[0].set(slot, true);
        self.0[1].set(slot, has_deadline);
    }

    pub(super) fn remove(&mut self, slot: Slot) {
        self.0.iter_mut().for_each(|set| set.set(slot, false));
    }

    /// The slot that has `rank` lower ones, among the entries with a deadline or among all.
    pub(crate) fn select(&self, is_volatile_only: bool, mut rank: u64) -> Option<Slot> {
        let Set { words, groups, regions } = &self.0[usize::from(is_volatile_only)];
        let region = pass(0..regions.len(), |at| regions[at], &mut rank)?;
        let group = pass(region * WIDTH..groups.len(), |at| groups[at], &mut rank)?;
        let word = pass(group * WIDTH..words.len(), |at| words.get(at).count_ones(), &mut rank)?;
        let bit = pass(0..WIDTH, |at| (words.get(word) >> at) as u32 & 1, &mut rank)?;
        Some(Slot((word * WIDTH + bit) as u32))
    }
}

impl Set {
    fn set(&mut self, slot: Slot, is_member: bool) {
        let (word, bit) = (slot.0 as usize / WIDTH, 1 << (slot.0 as usize % WIDTH));
        if is_member == (word < self.words.len() && self.words.get(word) & bit != 0) {
            return;
        }
        self.words.grow_to(word + 1);
        *self.words.get_mut(word) ^= bit;
        for (counts, at) in [(&mut self.groups, word / WIDTH), (&mut self.regions, word / WIDTH / WIDTH)] {
            counts.resize(counts.len().max(at + 1), 0);
            counts[at] = if is_member { counts[at] + 1 } else { counts[at] - 1 };
        }
    }
}

/// The part that holds the member of this rank. Subtracts the members of the parts before it from `rank`.
fn pass(parts: std::ops::Range<usize>, count: impl Fn(usize) -> u32, rank: &mut u64) -> Option<usize> {
    for at in parts {
        let Some(rest) = rank.checked_sub(count(at).into()) else { return Some(at) };
        *rank = rest;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranks_follow_the_order_of_slots() {
        let mut ranks = Ranks::new();
        for slot in [600_000, 0, 63, 64, 4_095, 4_096, 262_144, 7] {
            ranks.put(Slot(slot), slot % 2 == 0);
        }
        ranks.put(Slot(64), false);
        ranks.put(Slot(63), true);
        ranks.remove(Slot(4_096));
        let all = |is_volatile_only| {
            Vec::from_iter((0..).map_while(|rank| ranks.select(is_volatile_only, rank)).map(|slot| slot.0))
        };
        assert_eq!(all(false), [0, 7, 63, 64, 4_095, 262_144, 600_000]);
        assert_eq!(all(true), [0, 63, 262_144, 600_000]);
    }
}
