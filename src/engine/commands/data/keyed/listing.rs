//! Writes elements to a reply.

use crate::engine::commands::data::object::fits_intset;
use crate::engine::commands::protocol::{Failure, Output, Protocol, Request, WriteElement, integer};
use crate::engine::store::{Slice, View};
use crate::model::{Kind, Score};

/// The name and the value of an element.
pub(crate) type Pair<'a> = (&'a [u8], &'a [u8]);

/// The parts of each element that a reply holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Listing {
    Names,
    WithValues,
    WithScores,
}

impl Listing {
    /// Writes an array. RESP3 nests each pair in an array of its own, and RESP2 does not.
    pub(crate) fn write<'a>(self, pairs: impl ExactSizeIterator<Item = Pair<'a>>, output: &mut Output) {
        let is_nested = self.begin(pairs.len(), output);
        self.write_elements(pairs, is_nested, output);
    }

    /// Writes the contents of an array that has begun.
    pub(crate) fn write_elements<'a>(
        self,
        pairs: impl Iterator<Item = Pair<'a>>,
        is_nested: bool,
        output: &mut Output,
    ) {
        let write = self.writer(is_nested);
        pairs.for_each(|pair| write(pair, output));
    }

    /// As [`Listing::write`], for the end of a reply.
    pub(crate) fn write_slice(self, slice: Slice, output: &mut Output) {
        let is_nested = self.begin(slice.len(), output);
        output.elements(slice, self.writer(is_nested));
    }

    pub(crate) fn writer(self, is_nested: bool) -> WriteElement {
        match (self, is_nested) {
            (Listing::Names, _) => write_name,
            (Listing::WithValues, false) => write_with_value,
            (Listing::WithScores, false) => write_with_score,
            (Listing::WithValues, true) => write_value_pair,
            (Listing::WithScores, true) => write_score_pair,
        }
    }

    /// Begins an array of `count` elements. Returns whether each needs an array of its own.
    pub(crate) fn begin(self, count: usize, output: &mut Output) -> bool {
        let has_pairs = self != Listing::Names;
        let is_nested = has_pairs && output.protocol == Protocol::Three;
        output.array(if has_pairs && !is_nested { 2 * count } else { count });
        is_nested
    }
}

fn write_name((name, _): Pair<'_>, output: &mut Output) {
    output.bulk(name);
}

fn write_value_pair(pair: Pair<'_>, output: &mut Output) {
    output.array(2);
    write_with_value(pair, output);
}

fn write_score_pair(pair: Pair<'_>, output: &mut Output) {
    output.array(2);
    write_with_score(pair, output);
}

fn write_with_value((name, value): Pair<'_>, output: &mut Output) {
    output.bulk(name);
    output.bulk(value);
}

fn write_with_score((name, value): Pair<'_>, output: &mut Output) {
    output.bulk(name);
    output.double(score(value));
}

/// The score in the value of an element. A member of a plain set has no value, and counts as 1.
pub(crate) fn score(value: &[u8]) -> f64 {
    Score::decode(value).map_or(1.0, Score::number)
}

/// Puts the members of a set in numeric order if Redis would list them so. Clients have come to rely on it.
pub(crate) fn sort_intset<T>(members: &mut [(&[u8], T)]) {
    if fits_intset(members.iter().map(|(member, _)| *member)) {
        members.sort_by_cached_key(|(member, _)| integer(member));
    }
}

/// SCARD and ZCARD.
pub(crate) fn length(
    kind: Kind,
    request: &Request<'_>,
    view: &mut View<'_>,
    output: &mut Output,
) -> Result<(), Failure> {
    output.count(view.collection(&request.key(1)?, kind)?.len());
    Ok(())
}
