//! The forms in which a record holds its value.

use std::borrow::Cow;

use bytes::Bytes;

use crate::model::{Kind, Patch};
use crate::store::collection::Collection;

/// A value to be written into a record.
pub(crate) enum Payload<'a> {
    /// A string, or a small collection in its packed form.
    Bytes(Kind, Cow<'a, [u8]>),
    Large(Box<Collection>),
}

/// A change of a value that lies outside its cell.
pub(crate) enum InPlace<'a> {
    Keep,
    /// For a large collection.
    Edit(&'a mut dyn FnMut(&mut Collection)),
    /// For a long string.
    Splice(&'a [Patch]),
}

/// A value that lies outside its cell.
pub(crate) enum Shared {
    Bytes(Bytes),
    Large(Box<Collection>),
}

impl<'a, T: AsRef<[u8]> + ?Sized> From<&'a T> for Payload<'a> {
    fn from(string: &'a T) -> Payload<'a> {
        Payload::Bytes(Kind::String, string.as_ref().into())
    }
}

impl From<Collection> for Payload<'_> {
    fn from(collection: Collection) -> Self {
        match collection.pack() {
            Some(packed) => Payload::Bytes(collection.kind(), packed.into()),
            None => Payload::Large(Box::new(collection)),
        }
    }
}

impl Shared {
    /// The bytes of a string or of a packed collection.
    pub(super) fn bytes(&self) -> &[u8] {
        match self {
            Shared::Bytes(bytes) => bytes,
            Shared::Large(_) => &[],
        }
    }

    /// About the memory that dropping it frees.
    pub(crate) fn size(&self) -> usize {
        match self {
            Shared::Bytes(bytes) => bytes.len(),
            Shared::Large(collection) => collection.cost() as usize,
        }
    }
}

impl Payload<'_> {
    pub(crate) fn kind(&self) -> Kind {
        match self {
            Payload::Bytes(kind, _) => *kind,
            Payload::Large(collection) => collection.kind(),
        }
    }
}
