//! Hashes of the state, to find members whose states differ.
//!
//! Each member notes a hash where the log index is a multiple of `cluster.state_hash_every`, so all hash the
//! state after the same entries. The state is a function of the log. If two hashes after the same entry
//! differ, one member has a defect or broken memory.
//!
//! The leader collects the hashes in [`HashComparison`]. The hash that a majority of the voters has is the
//! right one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use parking_lot::Mutex;

use crate::engine::store::StateHash;

/// How many entries have their hashes kept.
const MAX_CHECKPOINTS: usize = 64;

/// The newest hashes of this node's state.
pub(crate) struct Checkpoints {
    every: u64,
    newest: Mutex<VecDeque<Checkpoint>>,
}

/// The hash of the state after an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Checkpoint {
    pub(crate) index: u64,
    pub(crate) hash: StateHash,
}

impl Checkpoints {
    /// `every` is the number of entries between two hashes.
    pub(super) fn new(every: u64) -> Checkpoints {
        Checkpoints { every, newest: Mutex::default() }
    }

    /// Notes the hash after an entry, if it is due there.
    pub(super) fn note(&self, index: u64, hash: impl FnOnce() -> StateHash) {
        // Entry 0 is the first membership. There is nothing to compare yet.
        if index == 0 || !index.is_multiple_of(self.every) {
            return;
        }
        let mut newest = self.newest.lock();
        if newest.len() == MAX_CHECKPOINTS {
            newest.pop_front();
        }
        newest.push_back(Checkpoint { index, hash: hash() });
    }

    /// The newest hash.
    pub(crate) fn newest(&self) -> Option<Checkpoint> {
        self.newest.lock().back().copied()
    }

    /// All hashes that are kept.
    pub(crate) fn all(&self) -> Vec<Checkpoint> {
        self.newest.lock().iter().copied().collect()
    }
}

/// The comparison stops waiting for a silent voter once it has this many later entries: the voter may be away
/// for long.
const MAX_LATER_CHECKPOINTS: usize = 2;

/// Compares the hashes of all members, entry by entry.
#[derive(Default)]
pub(crate) struct HashComparison {
    reported: BTreeMap<u64, BTreeMap<u64, StateHash>>,
    /// For each member the last entry after which its hash was that of the majority.
    agreed: BTreeMap<u64, u64>,
    /// Members whose last compared hash was wrong.
    wrong: BTreeSet<u64>,
    /// The differences that were reported to the caller: the entry, and the members that were wrong.
    announced: BTreeMap<u64, BTreeSet<u64>>,
}

/// Members have different states after the same entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Difference {
    pub(crate) index: u64,
    /// Members whose state is wrong; empty if no majority agrees on a hash.
    pub(crate) wrong: BTreeSet<u64>,
}

impl HashComparison {
    /// Adds the hash of a member.
    pub(crate) fn add(&mut self, member: u64, checkpoint: Checkpoint) {
        self.reported.entry(checkpoint.index).or_default().insert(member, checkpoint.hash);
        while self.reported.len() > MAX_CHECKPOINTS {
            self.reported.pop_first();
        }
    }

    /// The last entry after which a member's hash was compared and right.
    pub(crate) fn agreed(&self, member: u64) -> Option<u64> {
        self.agreed.get(&member).copied()
    }

    /// Whether the last compared hash of a member was wrong.
    pub(crate) fn is_wrong(&self, member: u64) -> bool {
        self.wrong.contains(&member)
    }

    /// Compares the hashes. Returns each difference once, and again if more members turn out to be wrong.
    pub(crate) fn compare(&mut self, voters: &BTreeSet<u64>) -> Option<Difference> {
        let mut found = None;
        for (earlier, (index, reported)) in self.reported.iter().enumerate() {
            let right = reported.values().find(|hash| {
                let same = voters.iter().filter(|voter| reported.get(voter) == Some(hash)).count();
                same > voters.len() / 2
            });
            for (member, hash) in reported {
                if right == Some(hash) {
                    let agreed = self.agreed.entry(*member).or_default();
                    *agreed = (*agreed).max(*index);
                    self.wrong.remove(member);
                } else if right.is_some() {
                    self.wrong.insert(*member);
                }
            }
            let differ = reported.values().any(|hash| Some(hash) != reported.values().next());
            // The missing hash of another voter may still decide which side has the majority.
            let may_speak = self.reported.len() - earlier <= MAX_LATER_CHECKPOINTS;
            let is_open =
                may_speak && right.is_none() && voters.iter().any(|voter| !reported.contains_key(voter));
            if !differ || is_open {
                continue;
            }
            let wrong = reported.iter().filter(|(_, hash)| right.is_some_and(|right| right != *hash));
            let wrong: BTreeSet<u64> = wrong.map(|(member, _)| *member).collect();
            if self.announced.get(index).is_none_or(|announced| !announced.is_superset(&wrong)) {
                found = Some(Difference { index: *index, wrong });
            }
        }
        if let Some(Difference { index, wrong }) = &found {
            self.announced.insert(*index, wrong.clone());
            while self.announced.len() > MAX_CHECKPOINTS {
                self.announced.pop_first();
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(index: u64, contents: u64) -> Checkpoint {
        Checkpoint { index, hash: StateHash { contents, order: 0, globals: 0 } }
    }

    #[test]
    fn hashes_are_noted_at_multiples_and_the_newest_are_kept() {
        let checkpoints = Checkpoints::new(10);
        for index in 1..=10 * (MAX_CHECKPOINTS as u64 + 5) {
            checkpoints.note(index, || at(index, index).hash);
        }
        let all = checkpoints.all();
        assert_eq!((all.len(), all.first().map(|first| first.index)), (MAX_CHECKPOINTS, Some(60)));
        assert_eq!(checkpoints.newest(), all.last().copied());
    }

    /// Goal: the minority is wrong, each difference is reported once, and only hashes after the same entry
    /// are compared.
    #[test]
    fn a_member_that_differs_from_the_majority_is_wrong() {
        let voters = BTreeSet::from([1, 2, 3]);
        let mut tally = HashComparison::default();
        tally.add(1, at(10, 7));
        tally.add(2, at(20, 8));
        assert_eq!(tally.compare(&voters), None, "different entries");
        tally.add(2, at(10, 9));
        assert_eq!(tally.compare(&voters), None, "the third has not spoken");
        tally.add(3, at(10, 7));
        let wrong = Some(Difference { index: 10, wrong: BTreeSet::from([2]) });
        assert_eq!(tally.compare(&voters), wrong);
        assert_eq!(tally.compare(&voters), None, "it was announced");
        assert_eq!((tally.agreed(1), tally.agreed(2), tally.agreed(3)), (Some(10), None, Some(10)));
        tally.add(9, at(10, 1));
        tally.add(1, at(30, 5));
        tally.add(3, at(30, 5));
        tally.add(9, at(30, 6));
        assert_eq!(
            tally.compare(&voters),
            Some(Difference { index: 30, wrong: BTreeSet::from([9]) }),
            "a learner is judged by the voters"
        );
    }

    /// Goal: a voter that never reports its hash does not hide a difference for long.
    #[test]
    fn a_voter_that_says_nothing_is_not_waited_for_without_end() {
        let voters = BTreeSet::from([1, 2, 3]);
        let mut tally = HashComparison::default();
        tally.add(1, at(10, 7));
        tally.add(2, at(10, 9));
        tally.add(1, at(20, 7));
        assert_eq!(tally.compare(&voters), None, "the third may speak yet");
        tally.add(1, at(30, 7));
        assert_eq!(tally.compare(&voters), Some(Difference { index: 10, wrong: BTreeSet::new() }));
        assert_eq!(tally.compare(&voters), None, "it was announced");
    }

    /// Goal: a member that is found wrong later is reported too.
    #[test]
    fn more_members_that_turn_out_wrong_are_told() {
        let voters = BTreeSet::from([1, 2, 3, 4, 5]);
        let mut tally = HashComparison::default();
        for (member, contents) in [(1, 7), (2, 7), (3, 7), (4, 9)] {
            tally.add(member, at(10, contents));
        }
        let wrong =
            |members: &[u64]| Some(Difference { index: 10, wrong: members.iter().copied().collect() });
        assert_eq!(tally.compare(&voters), wrong(&[4]));
        tally.add(5, at(10, 9));
        assert_eq!(tally.compare(&voters), wrong(&[4, 5]));
        assert_eq!(tally.compare(&voters), None);
    }

    #[test]
    fn without_a_majority_nobody_is_wrong_but_it_is_told() {
        let voters = BTreeSet::from([1, 2]);
        let mut tally = HashComparison::default();
        tally.add(1, at(10, 7));
        tally.add(2, at(10, 9));
        assert_eq!(tally.compare(&voters), Some(Difference { index: 10, wrong: BTreeSet::new() }));
    }
}
