//! [`Contents`]: the segments that still hold entries, according to the records on disk.
//!
//! The handles are ahead of the disk: a purge that they show may not be durable yet. Segments are deleted by
//! this view, which changes only with written records, and only after a sync.

use std::collections::BTreeMap;

use super::index::Group;
use super::values::GroupState;

/// For each segment and group the highest index of an entry.
#[derive(Debug, Default)]
pub(super) struct Contents {
    segments: BTreeMap<u32, BTreeMap<u16, u64>>,
}

impl Contents {
    /// The contents of the recovered segments.
    pub(super) fn new(sequences: impl Iterator<Item = u32>, groups: &BTreeMap<u16, Group>) -> Contents {
        let mut contents =
            Contents { segments: sequences.map(|sequence| (sequence, BTreeMap::new())).collect() };
        for (group, kept) in groups {
            for (segment, index) in kept.segments() {
                contents.note(segment, *group, index);
            }
        }
        contents
    }

    /// Notes a new, empty segment.
    pub(super) fn begin(&mut self, segment: u32) {
        self.segments.entry(segment).or_default();
    }

    /// Notes a written entry.
    pub(super) fn note(&mut self, segment: u32, group: u16, index: u64) {
        let highest = self.segments.entry(segment).or_default().entry(group).or_insert(index);
        *highest = (*highest).max(index);
    }

    /// Removes the oldest segments without unpurged entries from this list, except `present`, and returns
    /// them.
    pub(super) fn take_unneeded(&mut self, present: u32, states: &BTreeMap<u16, GroupState>) -> Vec<u32> {
        let purged = |(group, highest): (&u16, &u64)| {
            states.get(group).and_then(GroupState::purged_index).is_some_and(|purged| *highest <= purged)
        };
        let mut unneeded = Vec::new();
        while let Some(oldest) = self.segments.first_entry() {
            if *oldest.key() >= present || !oldest.get().iter().all(purged) {
                break;
            }
            unneeded.push(oldest.remove_entry().0);
        }
        unneeded
    }
}
