//! Cuts a collection into parts for a snapshot, and joins them again.
//!
//! ```text
//! byte 0   type: 1 list, 2 set, 3 sorted set, 4 hash
//! byte 1   1 in the last part, else 0
//! then     one or more elements, as `model::elements` encodes them
//! ```
//!
//! A part is the value of a record. The records of a collection follow each other, and differ in nothing else.

use bytes::Bytes;

use super::cut::RecordRef;
use super::invalid::Invalid;
use crate::model::{Elements, Kind, Slot, element_bytes, encode_element};
use crate::store::collection::Collection;

/// A part has at most this many bytes, or one element.
const PART_BYTES: usize = 32 << 10;

/// The parts of a collection, in order.
pub(crate) fn parts(collection: &Collection) -> impl Iterator<Item = Vec<u8>> {
    let mut elements = collection.iter().peekable();
    std::iter::from_fn(move || {
        let mut part = vec![collection.kind() as u8, 0];
        let mut next = Some(elements.next()?);
        while let Some((name, value)) = next {
            encode_element(&mut part, &[name], value);
            next = elements
                .next_if(|(name, value)| part.len() + element_bytes(name.len(), value.len()) <= PART_BYTES);
        }
        part[1] = u8::from(elements.peek().is_none());
        Some(part)
    })
}

/// Joins parts.
#[derive(Clone, Default)]
pub(crate) struct Assembler {
    open: Option<(Slot, Collection)>,
}

impl Assembler {
    /// Decodes a part: its type, whether it is the last one, and its elements.
    pub(crate) fn decode(part: &[u8]) -> Result<(Kind, bool, Elements), Invalid> {
        let [kind, is_last @ (0 | 1), elements @ ..] = part else { return Err(Invalid::Record) };
        let kind = Kind::from_code(*kind).filter(|kind| *kind != Kind::String);
        let elements =
            Elements::decode(Bytes::copy_from_slice(elements)).filter(|elements| !elements.is_empty());
        Ok((kind.ok_or(Invalid::Record)?, *is_last == 1, elements.ok_or(Invalid::Record)?))
    }

    /// Adds the part in a record. Returns the collection after its last part.
    pub(super) fn push(&mut self, record: &RecordRef<'_>) -> Result<Option<Collection>, Invalid> {
        let (kind, is_last, elements) = Assembler::decode(record.value)?;
        let (slot, collection) = self.open.get_or_insert_with(|| (record.slot, Collection::new(kind)));
        let length = collection.len() + elements.len();
        collection.append(elements);
        if *slot != record.slot || collection.kind() != kind || collection.len() != length {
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
