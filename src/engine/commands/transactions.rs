//! [`Transactions`]: the parts of a pipeline that stood between MULTI and EXEC.

use std::ops::Range;

/// The positions of a pipeline's transactions among its commands. They ascend, and none is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Transactions(Vec<Range<usize>>);

/// Commands that take effect together or not at all: a transaction, or a single command outside one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unit {
    pub(crate) range: Range<usize>,
    pub(crate) is_atomic: bool,
}

impl Transactions {
    /// `None` unless the ranges are valid for a pipeline of `length` commands.
    pub(crate) fn new(ranges: Vec<Range<usize>>, length: usize) -> Option<Transactions> {
        let follow =
            |end, range: &Range<usize>| (end <= range.start && !range.is_empty()).then_some(range.end);
        (ranges.iter().try_fold(0, follow)? <= length).then_some(Transactions(ranges))
    }

    /// Adds a transaction behind the others.
    pub(crate) fn push(&mut self, range: Range<usize>) {
        self.0.push(range);
    }

    pub(crate) fn ranges(&self) -> &[Range<usize>] {
        &self.0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The units of the first `length` commands.
    pub(crate) fn units(&self, length: usize) -> impl Iterator<Item = Unit> {
        let (mut ranges, mut start) = (self.0.iter().peekable(), 0);
        std::iter::from_fn(move || {
            let transaction = ranges.next_if(|range| range.start == start);
            let range = transaction.cloned().unwrap_or(start..start + 1);
            start = range.end;
            (range.end <= length).then_some(Unit { range, is_atomic: transaction.is_some() })
        })
    }

    /// The whole units within `wanted`, which begins with a unit, and at least that one. Returns their end, and their
    /// transactions counted from their start.
    pub(crate) fn part(&self, wanted: Range<usize>) -> (usize, Transactions) {
        let Range { start, mut end } = wanted;
        let later = &self.0[self.0.partition_point(|range| range.start < start)..];
        let mut within = &later[..later.partition_point(|range| range.start < end)];
        match within {
            [only] if only.start == start => end = end.max(only.end),
            [whole @ .., last] if last.end > end => (within, end) = (whole, last.start),
            _ => {}
        }
        (end, Transactions(within.iter().map(|range| range.start - start..range.end - start).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a part never splits a transaction, and a half of several units is shorter than the whole.
    #[test]
    fn a_part_has_whole_units() {
        let transactions = Transactions::new(vec![1..5, 5..7], 9).unwrap();
        let lengths = |(end, part): (usize, Transactions), start| {
            Vec::from_iter(part.units(end - start).map(|unit| unit.range.len()))
        };
        for (wanted, units) in [
            (0..9, &[1, 4, 2, 1, 1][..]),
            (0..3, &[1]),
            (1..2, &[4]),
            (1..6, &[4]),
            (1..8, &[4, 2, 1]),
            (7..9, &[1, 1]),
        ] {
            assert_eq!(lengths(transactions.part(wanted.clone()), wanted.start), units, "{wanted:?}");
        }
    }

    #[test]
    fn the_ranges_of_a_message_are_checked() {
        for ranges in [vec![0..2, 1..3], vec![0..1, 2..2], vec![0..1, 3..5]] {
            assert_eq!(Transactions::new(ranges, 4), None);
        }
    }
}
