//! The output of the decoder.

use std::borrow::Cow;
use std::io;

use bytes::Bytes;

use crate::engine::store::{Collection, Entry, Value};
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{
    ClockOffset, Edit, Elements, Kind, Timestamp, encode_element, shift_deadlines, shift_stream_times,
};

/// A piece has about this many bytes, or one element.
const PIECE_BYTES: usize = 256 << 10;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("{reason} at offset {offset}")]
    Invalid { offset: u64, reason: String },
    #[error("{source} at offset {offset}")]
    Io { offset: u64, source: io::Error },
    /// The visitor has ended the run.
    #[error("stopped")]
    Stopped,
}

/// A key without its value.
#[derive(Clone, Debug, Default)]
pub(crate) struct Head {
    pub(crate) database: u64,
    pub(crate) key: Vec<u8>,
    pub(crate) deadline: Option<Timestamp>,
}

/// Some elements of a collection.
pub(crate) struct Piece {
    pub(crate) kind: Kind,
    pub(crate) elements: Elements,
    /// The deadlines of fields in this piece, as `model::fields` encodes them.
    pub(crate) deadlines: Elements,
}

pub(crate) enum Item<'a> {
    String(&'a Head, &'a [u8]),
    /// A piece that further ones follow, up to `Last` or `Skipped`.
    Piece(&'a Head, Piece),
    /// It is empty if the whole collection is.
    Last(&'a Head, Piece),
    /// A key that Kvorum cannot hold, with the reason. It voids the pieces of that key.
    Skipped(&'a Head, String),
    /// The source of a library of functions.
    Library(&'a [u8]),
    /// A name and a value that describe the file.
    Aux(&'a [u8], &'a [u8]),
}

pub(crate) type Visit<'a> = dyn FnMut(Item<'_>) -> Result<(), Error> + 'a;

impl Item<'_> {
    /// Passes the item to `visit`, with its times in cluster time.
    pub(crate) fn in_cluster_time<T>(self, offset: ClockOffset, visit: impl FnOnce(Item<'_>) -> T) -> T {
        let head =
            |head: &Head| Head { deadline: head.deadline.map(|at| offset.to_cluster(at)), ..head.clone() };
        let piece = |piece: Piece| piece.in_cluster_time(offset);
        match self {
            _ if offset.is_zero() => visit(self),
            Item::String(old, string) => visit(Item::String(&head(old), string)),
            Item::Piece(old, elements) => visit(Item::Piece(&head(old), piece(elements))),
            Item::Last(old, elements) => visit(Item::Last(&head(old), piece(elements))),
            Item::Skipped(old, reason) => visit(Item::Skipped(&head(old), reason)),
            Item::Library(_) | Item::Aux(..) => visit(self),
        }
    }
}

impl Piece {
    fn in_cluster_time(self, offset: ClockOffset) -> Piece {
        let shift = |at| offset.to_cluster(at);
        if self.kind != Kind::Stream {
            return Piece { deadlines: shift_deadlines(&self.deadlines, |at| shift(at).0), ..self };
        }
        let shifted = |(name, value)| {
            (name, shift_stream_times(name, value, shift).map_or(Cow::Borrowed(value), Cow::Owned))
        };
        Piece { elements: Elements::from_pairs(self.elements.iter().map(shifted)), ..self }
    }

    pub(crate) fn add_to(self, collection: &mut Collection) {
        collection.append(self.elements);
        if !self.deadlines.is_empty() {
            collection.apply(&Edit::Expire(self.deadlines));
        }
    }
}

/// Cuts the elements of a key into pieces.
pub(super) struct Pieces<'a, 'v> {
    head: &'a Head,
    kind: Kind,
    elements: Vec<u8>,
    deadlines: Vec<u8>,
    visit: &'a mut Visit<'v>,
}

impl<'a, 'v> Pieces<'a, 'v> {
    pub(super) fn new(head: &'a Head, kind: Kind, visit: &'a mut Visit<'v>) -> Pieces<'a, 'v> {
        Pieces { head, kind, elements: Vec::new(), deadlines: Vec::new(), visit }
    }

    pub(super) fn push(&mut self, name: &[u8], value: &[u8]) -> Result<(), Error> {
        if !self.elements.is_empty() && self.elements.len() + name.len() + value.len() > PIECE_BYTES {
            let piece = self.take();
            (self.visit)(Item::Piece(self.head, piece))?;
        }
        encode_element(&mut self.elements, &[name], value);
        Ok(())
    }

    pub(super) fn push_field(
        &mut self,
        name: &[u8],
        value: &[u8],
        deadline: Option<u64>,
    ) -> Result<(), Error> {
        self.push(name, value)?;
        if let Some(deadline) = deadline {
            encode_element(&mut self.deadlines, &[name], &deadline.min(MAX_DEADLINE_MS).to_be_bytes());
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> Result<(), Error> {
        let piece = self.take();
        (self.visit)(Item::Last(self.head, piece))
    }

    fn take(&mut self) -> Piece {
        let decode = |bytes: &mut Vec<u8>| {
            Elements::decode(Bytes::from(std::mem::take(bytes)))
                .expect("the input bounds the size of an element")
        };
        Piece {
            kind: self.kind,
            elements: decode(&mut self.elements),
            deadlines: decode(&mut self.deadlines),
        }
    }
}

/// Yields an entry of a store as the decoder would.
pub(crate) fn visit_entry(head: &Head, entry: &Entry, visit: &mut Visit<'_>) -> Result<(), Error> {
    let collection = match &entry.value {
        Value::String(string) => return visit(Item::String(head, string)),
        Value::Collection(collection) => collection,
    };
    let mut pieces = Pieces::new(head, collection.kind(), visit);
    for (name, value) in collection.iter() {
        pieces.push_field(name, value, collection.deadline(name).map(|deadline| deadline.0))?;
    }
    pieces.finish()
}
