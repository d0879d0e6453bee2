//! The totals of each eviction class of a keyspace.
//!
//! Only the protected classes are counted. The normal keys are the rest, so a store without rules does no further work.

use std::sync::Arc;

use super::record::Record;
use super::tallies::{SlotTally, Tallies};
use crate::model::{Class, HashSlot, Recency, ShardState};

/// The keys of the classes `last` and `never`.
#[derive(Default)]
pub(crate) struct Protected([ClassTally; 2]);

#[derive(Default)]
struct ClassTally {
    total: SlotTally,
    /// By hash slot, because a move pins whole hash slots at once.
    tallies: Tallies,
}

impl Protected {
    pub(super) fn add(&mut self, class: Class, slot: HashSlot, change: SlotTally) {
        if let Some(at) = (class as usize).checked_sub(1) {
            self.0[at].total.add(change);
            self.0[at].tallies.add(slot, change);
        }
    }

    /// The keys of the classes above this one, and the pinned ones among them.
    pub(super) fn above(&self, class: Class) -> impl Iterator<Item = (&SlotTally, &SlotTally)> {
        self.0[class as usize..]
            .iter()
            .filter(|one| one.total.keys > 0)
            .map(|one| (&one.total, &one.tallies.pinned))
    }

    /// `None` for the normal class.
    pub(super) fn get(&self, class: Class) -> Option<&SlotTally> {
        Some(&self.0[(class as usize).checked_sub(1)?].total)
    }

    pub(super) fn follow(&mut self, shard: Option<&Arc<ShardState>>) {
        self.0.iter_mut().for_each(|one| one.tallies.follow(shard));
    }
}

impl Record<'_> {
    pub(crate) fn class(&self) -> Class {
        Class::of(Recency(self.recency()))
    }
}
