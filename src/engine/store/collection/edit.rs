//! Applies edits to a collection. Every edit has a defined result, because a panic would stop all replicas.

use std::borrow::Borrow;
use std::ops::Range;

use super::iter::clamp;
use super::measure::{Measure, member_hash};
use super::merge::{Change, sort};
use super::splice::Run;
use super::tree::{LEAF_ELEMENTS, Probe, Tree};
use super::value::{Collection, SMALL_BYTES};
use crate::model::{Edit, Elements, Kind, Score, decode_deadline};

/// The byte limit of a leaf of a list. With the 16 bytes of its `Arc`, a full leaf takes 4 KiB.
pub(super) const LIST_LEAF_BYTES: usize = 4096 - 16;

/// The byte limit of a leaf that is ordered by name. It is lower because each lookup scans a leaf.
pub(super) const KEYED_LEAF_BYTES: usize = 1024 - 16;

/// The longest name that still decodes with a score in front of it.
const MAX_NAME_BYTES: usize = (1 << 27) - 1 - size_of::<Score>();

/// The most changes that one merge takes. It bounds the memory that an edit needs beside its result.
const BATCH_ELEMENTS: usize = 1 << 17;

/// The bytes of a list that the removal of equal elements rebuilds at a time.
const FILTERED_BYTES: usize = 64 << 10;

/// A name and its new value. `None` removes the name.
pub(super) type Named<'a> = (&'a [u8], Option<&'a [u8]>);

impl Collection {
    /// Adds elements; to a list at its end.
    pub(crate) fn append(&mut self, elements: Elements) {
        self.apply(&self.appending(elements));
    }

    /// The edit of [`Collection::append`].
    pub(crate) fn appending(&self, elements: Elements) -> Edit {
        if self.kind == Kind::List {
            Edit::Insert { rank: self.len(), elements }
        } else {
            Edit::Put(elements)
        }
    }

    /// Applies an edit. Clamps ranks, and accepts ranges in any order.
    ///
    /// Ignores an edit for another type, replacements past the end of a list, values in a list or set, and a
    /// member of a sorted set without a valid score.
    pub(crate) fn apply(&mut self, edit: &Edit) {
        self.apply_all(&[edit]);
    }

    /// Applies edits one after the other. Neighbours that go by name, or insert at one place, change the tree together.
    pub(crate) fn apply_all(&mut self, mut edits: &[impl Borrow<Edit>]) {
        while !edits.is_empty() {
            edits = &edits[self.apply_first(edits)..];
        }
    }

    /// Applies at least the first edit. Returns how many it has applied.
    fn apply_first(&mut self, edits: &[impl Borrow<Edit>]) -> usize {
        let (len, all) = (self.len(), edits.iter().map(Borrow::<Edit>::borrow));
        match edits[0].borrow() {
            edit if !self.accepts(edit) => {}
            Edit::Insert { rank, .. } => return self.insert(*rank, edits),
            Edit::Replace { rank, elements } => {
                let ranks = clamp(&(*rank..rank.saturating_add(elements.len())), len);
                self.splice_list(ranks.clone(), names(elements).take(ranks.len()));
            }
            Edit::Put(_) | Edit::Remove(_) => {
                let named = all.take_while(|edit| matches!(edit, Edit::Put(_) | Edit::Remove(_)));
                let kind = self.kind;
                self.change(named.clone().flat_map(|edit| changes(kind, edit)));
                if self.has_deadlines() {
                    let names = named.clone().flat_map(|edit| changes(kind, edit));
                    self.set_deadlines(names.map(|(name, _)| (name, None)));
                }
                return named.count();
            }
            Edit::Expire(fields) => {
                self.set_deadlines(
                    fields.iter().map(|(name, time)| (name, decode_deadline(time).map(|_| time))),
                );
            }
            Edit::RemoveRanges(ranges) => match ranges.as_slice() {
                [ranks] => self.remove_ranges(&[clamp(ranks, len)]),
                _ => self.remove_ranges(&disjoint(ranges, len)),
            },
            Edit::RemoveEqual { ranks, element } => self.remove_equal(clamp(ranks, len), &element.0),
        }
        1
    }

    fn accepts(&self, edit: &Edit) -> bool {
        match edit {
            Edit::Insert { .. } | Edit::Replace { .. } | Edit::RemoveEqual { .. } => self.kind == Kind::List,
            Edit::Put(_) | Edit::Remove(_) => !matches!(self.kind, Kind::String | Kind::List),
            Edit::Expire(_) => self.kind == Kind::Hash,
            Edit::RemoveRanges(_) => matches!(self.kind, Kind::List | Kind::SortedSet | Kind::Stream),
        }
    }

    /// Applies the first edit, which inserts at `rank`, and those that each insert before or each behind the last one.
    fn insert(&mut self, rank: usize, edits: &[impl Borrow<Edit>]) -> usize {
        let inserts = edits.iter().map_while(|edit| match edit.borrow() {
            Edit::Insert { rank, elements } => Some((*rank, elements.len())),
            _ => None,
        });
        let start = rank.min(self.len());
        let before = inserts.clone().take_while(|(rank, _)| *rank == start).count();
        let mut end = rank;
        let behind = inserts
            .take_while(|(rank, count)| *rank == std::mem::replace(&mut end, rank.saturating_add(*count)));
        let count = if before > 1 { before } else { behind.count() };
        let elements = edits[..count].iter().filter_map(|edit| edit.borrow().elements());
        if before > 1 {
            self.splice_list(start..start, elements.rev().flat_map(names));
        } else {
            self.splice_list(start..start, elements.flat_map(names));
        }
        count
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

    fn remove_equal(&mut self, mut ranks: Range<usize>, element: &[u8]) {
        while !ranks.is_empty() {
            let mut bytes = 0;
            let part = self.range(ranks.clone()).map(|(name, _)| name).take_while(move |name| {
                let before = bytes;
                bytes += 1 + name.len();
                before < FILTERED_BYTES
            });
            let count = part.clone().count();
            let kept = Elements::from_names(part.filter(|name| *name != element));
            if kept.len() < count {
                self.splice_list(ranks.start..ranks.start + count, names(&kept));
            }
            ranks = ranks.start + kept.len()..ranks.end - (count - kept.len());
        }
    }

    pub(super) fn change<'a>(&mut self, changes: impl Iterator<Item = Named<'a>>) {
        let mut changes = changes.peekable();
        while self.index.is_none() && self.kind != Kind::Stream {
            let Some(next) = changes.peek() else { return };
            if self.change_small(*next) {
                changes.next();
            } else {
                self.enlarge();
            }
        }
        while changes.peek().is_some() {
            self.change_large(changes.by_ref().take(BATCH_ELEMENTS));
        }
    }

    /// Changes a small set, hash or sorted set. Returns `false`, and does nothing, if it would not stay small.
    fn change_small(&mut self, (name, value): Named<'_>) -> bool {
        let (rank, old) = self.find(name);
        if old == value {
            return true;
        }
        let ranks = rank..rank + usize::from(old.is_some());
        let mut measure = self.measure;
        measure.replace(self.kind, name, (old, value));
        if value.is_some() && (measure.bytes > SMALL_BYTES || self.len() - ranks.len() >= LEAF_ELEMENTS) {
            return false;
        }
        match value {
            None => self.splice_sequence(ranks, &Run::default()),
            Some(score) if self.kind == Kind::SortedSet => {
                self.splice_sequence(ranks, &Run::default());
                let new = self.sorted_rank(score, name);
                self.splice_sequence(new..new, &Run::one(&[score, name], &[]));
            }
            Some(value) => self.splice_sequence(ranks, &Run::one(&[name], value)),
        }
        self.measure = measure;
        true
    }

    /// Changes a stream, or a collection that has an index.
    fn change_large<'a>(&mut self, changes: impl Iterator<Item = Named<'a>>) {
        let Collection { kind, measure, sequence, index, retained, .. } = self;
        let mut by_score = Vec::new();
        let mut visit = |Change { probe, value }: &Change<'a>, old: Option<&[u8]>| {
            measure.replace(*kind, probe.member, (old, *value));
            if *kind == Kind::SortedSet {
                let change = |score: &[u8], value| Change { probe: Probe::new(score, probe.member), value };
                by_score.extend(old.map(|score| change(score, None)));
                by_score.extend(value.map(|score| change(score, Some(&[][..]))));
            }
        };
        *retained += match index {
            Some(index) => index.merge(&by_hash(changes), KEYED_LEAF_BYTES, &mut visit),
            None => {
                sequence.merge(&sorted(changes, |name| Probe::new(&[], name)), KEYED_LEAF_BYTES, &mut visit)
            }
        };
        if !by_score.is_empty() {
            sort(&mut by_score);
            *retained += sequence.merge(&by_score, KEYED_LEAF_BYTES, &mut |_, _| {});
        }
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
        let mut measure = self.measure;
        self.range(ranks.clone()).for_each(|pair| measure.subtract(Measure::element(self.kind, pair)));
        self.measure = measure;
        self.update_index(ranks.clone(), false);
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
        self.retained += self.index.replace(Tree::default()).map_or(0, |mut index| index.clear());
        self.update_index(0..usize::MAX, true);
    }

    /// Adds these elements of the sequence to the index, or removes them from it. Does nothing in the small form.
    fn update_index(&mut self, ranks: Range<usize>, is_added: bool) {
        let Some(mut index) = self.index.take() else { return };
        let mut retained = 0;
        let mut changes = self.range(ranks).map(|(name, value)| (name, is_added.then_some(value)));
        while changes.len() > 0 {
            let batch = by_hash(changes.by_ref().take(BATCH_ELEMENTS));
            retained += index.merge(&batch, KEYED_LEAF_BYTES, &mut |_, _| {});
        }
        drop(changes);
        self.retained += retained;
        self.index = Some(index);
    }

    fn splice_sequence(&mut self, ranks: Range<usize>, run: &Run) {
        let leaf_bytes = match (self.kind, &self.index) {
            (Kind::List, _) => LIST_LEAF_BYTES,
            (Kind::Stream, _) | (_, Some(_)) => KEYED_LEAF_BYTES,
            (_, None) => SMALL_BYTES,
        };
        self.retained += self.sequence.splice(ranks, run, leaf_bytes);
    }
}

fn names(elements: &Elements) -> impl Iterator<Item = &[u8]> {
    elements.iter().map(|(name, _)| name)
}

/// The valid changes of an edit that goes by name.
fn changes(kind: Kind, edit: &Edit) -> impl Iterator<Item = Named<'_>> {
    let is_removal = matches!(edit, Edit::Remove(_));
    edit.elements().into_iter().flat_map(Elements::iter).filter_map(move |(name, value)| match kind {
        _ if is_removal => Some((name, None)),
        _ if name.len() > MAX_NAME_BYTES => None,
        Kind::SortedSet if Score::decode(value).is_none() => None,
        Kind::Set => Some((name, Some(&[][..]))),
        _ => Some((name, Some(value))),
    })
}

fn sorted<'a>(changes: impl Iterator<Item = Named<'a>>, probe: fn(&'a [u8]) -> Probe<'a>) -> Vec<Change<'a>> {
    let mut changes = changes.map(|(name, value)| Change { probe: probe(name), value }).collect();
    sort(&mut changes);
    changes
}

/// Changes in the order of an index.
fn by_hash<'a>(changes: impl Iterator<Item = Named<'a>>) -> Vec<Change<'a>> {
    sorted(changes, |name| Probe::new(&member_hash(name).to_be_bytes(), name))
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
