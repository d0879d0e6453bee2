//! Cuts a collection into parts for a snapshot, and joins them again.
//!
//! ```text
//! byte 0   type: 1 list, 2 set, 3 sorted set, 4 hash, 5 stream; from level 5 on, 64: deadlines of a hash's fields
//! byte 1   1 in the last part, else 0
//! then     one or more elements, as `model::elements` encodes them
//! ```
//!
//! A part is the value of a record. The records of a collection follow each other, and differ in nothing else. The
//! deadlines follow all fields.

use std::borrow::Cow;

use bytes::Bytes;

use super::cut::RecordRef;
use super::invalid::Invalid;
use crate::engine::store::collection::Collection;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{
    Edit, Elements, Kind, Slot, Timestamp, element_bytes, element_frame, encode_element, shift_deadlines,
};

/// A part has at most this many bytes, or one element.
const PART_BYTES: usize = 32 << 10;

/// The type of a part that holds deadlines.
const DEADLINES: u8 = 64;

/// A part of a collection.
pub(crate) enum Part<'a> {
    Short(Vec<u8>),
    /// The consecutive slices of a part with a long element, which stays in its collection.
    Long([Cow<'a, [u8]>; 4]),
}

/// The parts of a collection, in order.
pub(crate) fn parts(collection: &Collection) -> impl Iterator<Item = Vec<u8>> {
    lent_parts(collection).map(|part| match part {
        Part::Short(bytes) => bytes,
        Part::Long(slices) => slices.concat(),
    })
}

/// As [`parts`], but copies no long element.
pub(crate) fn lent_parts(collection: &Collection) -> impl Iterator<Item = Part<'_>> {
    let elements = split(collection.kind() as u8, collection.iter(), !collection.has_deadlines());
    elements.chain(split(DEADLINES, collection.deadline_pairs(), true))
}

/// A part with other deadlines, if it holds deadlines.
pub(crate) fn shift_part(part: &[u8], shift: impl Fn(Timestamp) -> u64) -> Option<Vec<u8>> {
    let head @ [DEADLINES, _] = part.first_chunk()? else { return None };
    let (_, _, fields) = Assembler::decode(part).ok()?;
    Some([&head[..], shift_deadlines(&fields, shift).as_bytes()].concat())
}

fn split<'a>(
    code: u8,
    elements: impl Iterator<Item = (&'a [u8], &'a [u8])>,
    is_last: bool,
) -> impl Iterator<Item = Part<'a>> {
    let mut elements = elements.peekable();
    std::iter::from_fn(move || {
        let mut part = vec![code, 0];
        let (name, value) = elements.next()?;
        if (name.len() + value.len()) as u64 > MAX_VALUE_BYTES {
            let [before_name, before_value] = element_frame(name, value);
            part[1] = u8::from(is_last && elements.peek().is_none());
            part.extend(before_name);
            return Some(Part::Long([part.into(), name.into(), before_value.into(), value.into()]));
        }
        let mut next = Some((name, value));
        while let Some((name, value)) = next {
            encode_element(&mut part, &[name], value);
            next = elements
                .next_if(|(name, value)| part.len() + element_bytes(name.len(), value.len()) <= PART_BYTES);
        }
        part[1] = u8::from(is_last && elements.peek().is_none());
        Some(Part::Short(part))
    })
}

/// Joins parts.
#[derive(Clone, Default)]
pub(crate) struct Assembler {
    open: Option<(Slot, Collection)>,
}

impl Assembler {
    /// Decodes a part: its type, which is `None` for deadlines, whether it is the last one, and its elements.
    pub(crate) fn decode(part: &[u8]) -> Result<(Option<Kind>, bool, Elements), Invalid> {
        let [code, is_last @ (0 | 1), elements @ ..] = part else { return Err(Invalid::Record) };
        let kind = Kind::from_code(*code).filter(|kind| *kind != Kind::String);
        let elements = Elements::decode(Bytes::copy_from_slice(elements));
        let is_valid = |elements: &Elements| !elements.is_empty() && (kind.is_some() || *code == DEADLINES);
        Ok((kind, *is_last == 1, elements.filter(is_valid).ok_or(Invalid::Record)?))
    }

    /// Checks a part that lacks its last `omitted` bytes as far as possible. Returns whether it is the last one.
    pub(crate) fn check(part: &[u8], omitted: usize) -> Result<bool, Invalid> {
        match part {
            _ if omitted == 0 => Ok(Assembler::decode(part)?.1),
            [_, is_last @ (0 | 1), ..] => Ok(*is_last == 1),
            _ => Err(Invalid::Record),
        }
    }

    /// Adds the part in a record. Returns the collection after its last part.
    pub(crate) fn push(&mut self, record: &RecordRef<'_>) -> Result<Option<Collection>, Invalid> {
        let (kind, is_last, elements) = Assembler::decode(record.value)?;
        let expected = kind.unwrap_or(Kind::Hash);
        let (slot, collection) = self.open.get_or_insert_with(|| (record.slot, Collection::new(expected)));
        let size = |collection: &Collection| collection.len() + collection.count_deadlines();
        let grown = size(collection) + elements.len();
        match kind {
            Some(_) => collection.append(elements),
            None => collection.apply(&Edit::Expire(elements)),
        }
        if *slot != record.slot || collection.kind() != expected || size(collection) != grown {
            return Err(Invalid::Record);
        }
        Ok(self.open.take_if(|_| is_last).map(|(_, collection)| collection))
    }

    /// Checks that no collection lacks its last part.
    pub(super) fn finish(&self) -> Result<(), Invalid> {
        if self.open.is_none() { Ok(()) } else { Err(Invalid::Record) }
    }
}

impl std::fmt::Debug for Assembler {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Assembler").finish_non_exhaustive()
    }
}
