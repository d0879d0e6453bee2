//! Intervals of a sorted set. Each is resolved to ranks by search, without visiting its members.

use std::ops::Range;

use crate::engine::commands::protocol::{Failure, integer, lenient_float};
use crate::engine::store::Collection;

/// The meaning of the bounds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum By {
    Rank,
    Score,
    /// Defined only if all members have the same score.
    Name,
}

pub(super) enum Interval<'a> {
    /// Both are inclusive. A negative one counts from the end.
    Ranks(i64, i64),
    Between(Bound<'a>, Bound<'a>),
}

#[derive(Clone, Copy)]
pub(super) enum Bound<'a> {
    Lowest,
    Highest,
    Score { score: f64, is_inclusive: bool },
    Name { name: &'a [u8], is_inclusive: bool },
}

impl<'a> Interval<'a> {
    pub(super) fn parse(by: By, min: &'a [u8], max: &'a [u8]) -> Result<Interval<'a>, Failure> {
        let between = |parse: fn(&'a [u8]) -> Option<Bound<'a>>, error| {
            parse(min).zip(parse(max)).map(|(min, max)| Interval::Between(min, max)).ok_or(Failure::of(error))
        };
        match by {
            By::Rank => {
                let (start, stop) = integer(min).zip(integer(max)).ok_or(Failure::NOT_AN_INTEGER)?;
                Ok(Interval::Ranks(start, stop))
            }
            By::Score => between(Bound::score, "ERR min or max is not a float"),
            By::Name => between(Bound::name, "ERR min or max not valid string range item"),
        }
    }

    /// The ranks inside the interval. They all exist, and the start is not above the end.
    pub(super) fn ranks(&self, set: &Collection) -> Range<usize> {
        let (start, end) = match *self {
            Interval::Ranks(start, stop) => {
                let len = set.len() as i64;
                let absolute = |rank: i64| if rank < 0 { rank + len } else { rank };
                let (start, end) = (absolute(start), absolute(stop).saturating_add(1));
                (start.clamp(0, len) as usize, end.clamp(0, len) as usize)
            }
            Interval::Between(min, max) => (min.rank(set, false), max.rank(set, true)),
        };
        start..end.max(start)
    }
}

impl<'a> Bound<'a> {
    fn score(word: &'a [u8]) -> Option<Bound<'a>> {
        let exclusive = word.strip_prefix(b"(");
        Some(Bound::Score {
            score: lenient_float(exclusive.unwrap_or(word))?,
            is_inclusive: exclusive.is_none(),
        })
    }

    fn name(word: &'a [u8]) -> Option<Bound<'a>> {
        match word {
            b"-" => Some(Bound::Lowest),
            b"+" => Some(Bound::Highest),
            [b'[', name @ ..] => Some(Bound::Name { name, is_inclusive: true }),
            [b'(', name @ ..] => Some(Bound::Name { name, is_inclusive: false }),
            _ => None,
        }
    }

    /// The number of members before the bound. An equal member is before an inclusive maximum, and before an
    /// exclusive minimum.
    fn rank(self, set: &Collection, is_max: bool) -> usize {
        match self {
            Bound::Lowest => 0,
            Bound::Highest => set.len(),
            Bound::Score { score, is_inclusive } => set.count_below(score, is_inclusive == is_max),
            Bound::Name { name, is_inclusive } => {
                set.partition_point(|(member, _)| member < name || is_inclusive == is_max && member == name)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Edit, Elements, Kind, Score};

    /// Goal: bounds include, exclude and clamp as they should, also at the ends of the number range.
    #[test]
    fn bounds_resolve_to_ranks() {
        let members = [("a", f64::NEG_INFINITY), ("b", 0.0), ("c", 0.0), ("d", f64::INFINITY)];
        let mut set = Collection::new(Kind::SortedSet);
        set.apply(&Edit::Put(Elements::from_pairs(members.map(|(name, score)| (name, Score::new(score))))));
        let cases = [
            (By::Rank, "-9223372036854775808", "9223372036854775807", 0..4),
            (By::Rank, "-2", "-2", 2..3),
            (By::Rank, "0", "-5", 0..0),
            (By::Rank, "3", "1", 3..3),
            (By::Score, "-inf", "+inf", 0..4),
            (By::Score, "(-inf", "(inf", 1..3),
            (By::Score, "-0", "0", 1..3),
            (By::Score, "(0", "(0", 3..3),
            (By::Name, "[b", "(d", 1..3),
            (By::Name, "(b", "[d", 2..4),
            (By::Name, "+", "-", 4..4),
        ];
        for (by, min, max, ranks) in cases {
            let interval = Interval::parse(by, min.as_bytes(), max.as_bytes()).unwrap();
            assert_eq!(interval.ranks(&set), ranks, "{min} {max}");
        }
    }
}
