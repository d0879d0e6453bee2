//! Applies edits to a collection. Every edit has a defined result, because a panic would stop all replicas.

use std::ops::Range;

use super::iter::clamp;
use super::measure::{Measure, cost, member_hash};
use super::splice::Run;
use super::tree::{LEAF_ELEMENTS, Pair, Tree};
use super::value::{Collection, SMALL_BYTES};
use crate::model::{Edit, Elements, Kind, Score};

/// The byte limit of a leaf of a list. With the 16 bytes of its `Arc`, a full leaf takes 4 KiB.
pub(super) const LIST_LEAF_BYTES: usize = 4096 - 16;

/// The byte limit of a leaf that is ordered by name. It is lower because each lookup scans a leaf.
pub(super) const KEYED_LEAF_BYTES: usize = 1024 - 16;

/// The longest name that still decodes with a score in front of it.
const MAX_NAME_BYTES: usize = (1 << 27) - 1 - size_of::<Score>();

impl Collection {
    /// Adds elements; to a list at its end.
    pub(crate) fn append(&mut self, elements: Elements) {
        let rank = self.len();
        self.apply(&if self.kind() == Kind::List {
            Edit::Insert { rank, elements }
        } else {
            Edit::Put(elements)
        });
    }

    /// Applies an edit. Clamps ranks, and accepts ranges in any order.
    ///
    /// Ignores an edit for another type, replacements past the end of a list, values in a list or set, and a
    /// member of a sorted set without a valid score.
    pub(crate) fn apply(&mut self, edit: &Edit) {
        if !self.accepts(edit) {
            return;
        }
        let len = self.len();
        match edit {
            Edit::Insert { rank, elements } => self.splice_list(clamp(&(*rank..*rank), len), names(elements)),
            Edit::Replace { rank, elements } => {
                let ranks = clamp(&(*rank..rank.saturating_add(elements.len())), len);
                self.splice_list(ranks.clone(), names(elements).take(ranks.len()));
            }
            Edit::Put(elements) => elements.iter().for_each(|pair| self.put(pair)),
            Edit::Remove(elements) => names(elements).for_each(|name| self.remove(name)),
            Edit::RemoveRanges(ranges) => match ranges.as_slice() {
                [ranks] => self.remove_ranges(&[clamp(ranks, len)]),
                _ => self.remove_ranges(&disjoint(ranges, len)),
            },
        }
    }

    /// An estimate of the bytes that [`Collection::apply`] hashes or creates, in the unit of the cost.
    pub(crate) fn work(&self, edit: &Edit) -> u64 {
        let len = self.len();
        match edit {
            _ if !self.accepts(edit) => 0,
            Edit::RemoveRanges(ranges) => {
                let removed = ranges.iter().fold(0, |sum, ranks| len.min(sum + clamp(ranks, len).len()));
                let visited = removed.min(len - removed) as u128;
                (visited * u128::from(self.cost()) / len.max(1) as u128) as u64
            }
            _ => edit.elements().map_or(0, |all| cost(self.kind, all.as_bytes().len(), all.len())),
        }
    }

    fn accepts(&self, edit: &Edit) -> bool {
        match edit {
            Edit::Insert { .. } | Edit::Replace { .. } => self.kind == Kind::List,
            Edit::Put(_) | Edit::Remove(_) => !matches!(self.kind, Kind::String | Kind::List),
            Edit::RemoveRanges(_) => matches!(self.kind, Kind::List | Kind::SortedSet | Kind::Stream),
        }
    }

    fn splice_list<'a>(&mut self, ranks: Range<usize>, names: impl Iterator<Item = &'a [u8]>) {
        let mut run = Run::default();
        let (removed, added) = {
            let mut old = self.range(ranks.start.saturating_sub(1)..ranks.end + 1).map(|(name, _)| name);
            let before = if ranks.start > 0 { old.next() } else { None };
            let after = old.clone().nth(ranks.len());
            let names = names.inspect(|name| run.push(&[name], &[]));
            (Measure::chain(before, old.take(ranks.len()), after), Measure::chain(before, names, after))
        };
        self.measure.subtract(removed);
        self.measure.add(added);
        self.splice_sequence(ranks, &run);
    }

    fn put(&mut self, (name, value): Pair) {
        let sorted = self.kind == Kind::SortedSet;
        if name.len() > MAX_NAME_BYTES || (sorted && Score::decode(value).is_none()) {
            return;
        }
        let value = if self.kind == Kind::Set { &[] } else { value };
        let (rank, old) = self.find(name);
        if old == Some(value) {
            return;
        }
        let ranks = rank..rank + usize::from(old.is_some());
        let mut measure = self.measure;
        measure.add(Measure::element(self.kind, (name, value)));
        if let Some(old) = old {
            measure.subtract(Measure::element(self.kind, (name, old)));
        }
        let is_small = self.index.is_none() && self.kind != Kind::Stream;
        if is_small && (measure.bytes > SMALL_BYTES || self.len() - ranks.len() >= LEAF_ELEMENTS) {
            self.enlarge();
            return self.put((name, value));
        }
        if sorted {
            if let Some(old) = old.map(|score| self.sorted_rank(score, name)) {
                self.splice_sequence(old..old + 1, &Run::default());
            }
            let new = self.sorted_rank(value, name);
            self.splice_sequence(new..new, &Run::one(&[value, name], &[]));
        }
        if self.index.is_some() {
            self.splice_index(ranks, &Run::one(&[&member_hash(name).to_be_bytes(), name], value));
        } else if !sorted {
            self.splice_sequence(ranks, &Run::one(&[name], value));
        }
        self.measure = measure;
    }

    fn remove(&mut self, name: &[u8]) {
        let (rank, Some(value)) = self.find(name) else { return };
        let removed = Measure::element(self.kind, (name, value));
        let sequence_rank = match self.index {
            None => Some(rank),
            Some(_) => (self.kind == Kind::SortedSet).then(|| self.sorted_rank(value, name)),
        };
        if let Some(rank) = sequence_rank {
            self.splice_sequence(rank..rank + 1, &Run::default());
        }
        self.splice_index(rank..rank + 1, &Run::default());
        self.measure.subtract(removed);
    }

    /// Visits the removed elements or the kept ones, whichever are fewer. The ranges ascend and do not overlap.
    fn remove_ranges(&mut self, ranges: &[Range<usize>]) {
        let keeps_fewer = 2 * ranges.iter().map(Range::len).sum::<usize>() > self.len();
        for ranks in ranges.iter().rev().cloned() {
            if keeps_fewer {
                self.splice_sequence(ranks, &Run::default());
            } else if self.kind == Kind::List {
                self.splice_list(ranks, std::iter::empty());
            } else {
                self.remove_sorted(ranks);
            }
        }
        if keeps_fewer {
            self.measure = self.measure_all();
            if self.index.is_some() {
                self.build_index();
            }
        }
    }

    fn remove_sorted(&mut self, ranks: Range<usize>) {
        // The clone lends the elements while the index changes. It must be gone before the sequence changes,
        // or the leaves would count as retained.
        let members = Collection { sequence: self.sequence.clone(), ..Collection::new(self.kind) };
        for (member, score) in members.range(ranks.clone()) {
            self.measure.subtract(Measure::element(self.kind, (member, score)));
            if self.index.is_some() {
                let rank = self.find(member).0;
                self.splice_index(rank..rank + 1, &Run::default());
            }
        }
        drop(members);
        self.splice_sequence(ranks, &Run::default());
    }

    fn measure_all(&self) -> Measure {
        if self.kind == Kind::List {
            return Measure::chain(None, self.iter().map(|(name, _)| name), None);
        }
        let mut sum = Measure::default();
        self.iter().for_each(|pair| sum.add(Measure::element(self.kind, pair)));
        sum
    }

    /// Turns the small form into the large one.
    fn enlarge(&mut self) {
        let sorted = self.sequence.as_leaf().filter(|_| self.kind == Kind::SortedSet);
        let run = sorted.map(|leaf| Run { bytes: leaf.to_vec(), count: self.len() }).unwrap_or_default();
        self.build_index();
        self.retained += self.sequence.clear();
        self.splice_sequence(0..0, &run);
    }

    /// Replaces the index by one with the elements of the sequence.
    fn build_index(&mut self) {
        self.retained += self.index.take().map_or(0, |mut index| index.clear());
        let mut elements: Vec<_> = self.iter().map(|pair| (member_hash(pair.0), pair)).collect();
        elements.sort_unstable();
        let mut run = Run::default();
        for (hash, (name, value)) in elements {
            run.push(&[&hash.to_be_bytes(), name], value);
        }
        self.index = Some(Tree::default());
        self.splice_index(0..0, &run);
    }

    fn splice_sequence(&mut self, ranks: Range<usize>, run: &Run) {
        let leaf_bytes = match (self.kind, &self.index) {
            (Kind::List, _) => LIST_LEAF_BYTES,
            (Kind::Stream, _) | (_, Some(_)) => KEYED_LEAF_BYTES,
            (_, None) => SMALL_BYTES,
        };
        self.retained += self.sequence.splice(ranks, run, leaf_bytes);
    }

    /// Does nothing in the small form.
    fn splice_index(&mut self, ranks: Range<usize>, run: &Run) {
        if let Some(index) = &mut self.index {
            self.retained += index.splice(ranks, run, KEYED_LEAF_BYTES);
        }
    }
}

fn names(elements: &Elements) -> impl Iterator<Item = &[u8]> {
    elements.iter().map(|(name, _)| name)
}

/// The ranks that `ranges` cover among `len` elements, as ascending ranges that do not touch.
fn disjoint(ranges: &[Range<usize>], len: usize) -> Vec<Range<usize>> {
    let mut ranges: Vec<_> = ranges.iter().map(|ranks| clamp(ranks, len)).collect();
    ranges.sort_unstable_by_key(|ranks| ranks.start);
    ranges.dedup_by(|next, kept| {
        let touches = next.start <= kept.end;
        if touches {
            kept.end = kept.end.max(next.end);
        }
        touches
    });
    ranges
}
