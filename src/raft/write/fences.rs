//! [`Fences`]: the tags that this leader no longer proposes.
//!
//! A member that has lost its link cannot know whether its writes are in the log, in the queue, or still on the way. It
//! asks for a fence. Once it applies the entry with that fence, it has seen each of those writes that will ever apply.

use std::collections::BTreeMap;

use crate::model::{Fence, Tag};

/// The fences of one term.
#[derive(Default)]
pub(super) struct Fences {
    term: u64,
    /// The highest fenced sequence of each sender.
    sequences: BTreeMap<u64, u64>,
    /// The fences for the next entry.
    unlogged: BTreeMap<u64, u64>,
}

impl Fences {
    /// Adds a fence in the term of this leader.
    pub(super) fn add(&mut self, Fence { sender, sequence }: Fence, term: u64) {
        if self.term != term {
            *self = Fences { term, ..Fences::default() };
        }
        let highest = self.sequences.entry(sender).or_default();
        *highest = sequence.max(*highest);
        self.unlogged.insert(sender, *highest);
    }

    /// Whether a write with this tag may enter the next entry, which is of `term`.
    pub(super) fn admits(&self, tag: Option<Tag>, term: u64) -> bool {
        let Some(tag) = tag else { return true };
        let is_fenced = self.sequences.get(&tag.sender).is_some_and(|highest| tag.sequence <= *highest);
        tag.term == term && !is_fenced
    }

    /// Takes the fences for the next entry.
    pub(super) fn take_unlogged(&mut self) -> Vec<Fence> {
        let unlogged = std::mem::take(&mut self.unlogged);
        unlogged.into_iter().map(|(sender, sequence)| Fence { sender, sequence }).collect()
    }
}
