//! [`Stamps`]: tells whether a position belongs to the history of this log.
//!
//! ```text
//! this log       | stamp A: entries 1 to 100 | stamp C: 101 and on
//! a lost log     | stamp A: entries 1 to 150             | stamp B: 151 and on
//! ```
//!
//! The position (A, 90) is in both histories. (A, 120) has seen entries that this log lacks, and this log has never had B.

use std::collections::VecDeque;

use crate::model::Stamp;

/// An election adds two stamps. Positions with an older stamp count as lost.
const MAX_STAMPS: usize = 2_048;

/// The stamps of the applied entries, each with the index from which it holds. The first one holds for all earlier entries too.
pub(super) struct Stamps(VecDeque<(u64, Stamp)>);

impl Stamps {
    /// Begins with the entry at `index`.
    pub(super) fn new(index: u64, stamp: Stamp) -> Stamps {
        Stamps([(index, stamp)].into())
    }

    pub(super) fn push(&mut self, index: u64, stamp: Stamp) {
        if stamp == self.last() {
            return;
        }
        if self.0.len() == MAX_STAMPS {
            self.0.pop_front();
        }
        self.0.push_back((index, stamp));
    }

    pub(super) fn last(&self) -> Stamp {
        self.0.back().expect("there is always a stamp").1
    }

    /// The stamp of the entry at `index`.
    pub(super) fn at(&self, index: u64) -> Stamp {
        self.0[self.0.partition_point(|(first, _)| *first <= index).saturating_sub(1)].1
    }

    /// Whether a log with `stamp` has the same entries before `end` as this one.
    pub(super) fn agree(&self, stamp: Stamp, end: u64) -> bool {
        let place = self.0.iter().rposition(|(_, own)| *own == stamp);
        place.is_some_and(|place| self.0.get(place + 1).is_none_or(|(next, _)| end <= *next))
    }

    /// The stamps of the entries up to `index`, for the next start.
    pub(super) fn save(&self, index: u64) -> Vec<(u64, Stamp)> {
        self.0.iter().copied().take_while(|(first, _)| *first <= index).collect()
    }

    /// Takes the stamps up to the snapshot from which the node starts.
    pub(super) fn recall(&mut self, saved: Vec<(u64, Stamp)>) {
        if saved.last().is_some_and(|(_, stamp)| *stamp == self.last()) {
            self.0 = saved.into();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stamp_holds_until_the_next_one_begins() {
        let [a, b, c] = [1, 2, 3].map(Stamp);
        let mut stamps = Stamps::new(50, a);
        stamps.push(100, a);
        stamps.push(101, c);
        assert_eq!([1, 100, 101, 500].map(|index| stamps.at(index)), [a, a, c, c]);
        assert_eq!([90, 101, 102].map(|end| stamps.agree(a, end)), [true, true, false]);
        assert!(stamps.agree(c, 102) && !stamps.agree(b, 90));

        let mut started = Stamps::new(120, c);
        assert!(!started.agree(a, 90));
        started.recall(stamps.save(120));
        assert!(started.agree(a, 90) && !started.agree(a, 102));
    }

    #[test]
    fn the_oldest_stamp_leaves_at_the_limit() {
        let mut stamps = Stamps::new(0, Stamp(0));
        (1..=MAX_STAMPS as u64).for_each(|index| stamps.push(index, Stamp(index)));
        assert!(!stamps.agree(Stamp(0), 1) && stamps.agree(Stamp(1), 1));
    }
}
