//! The forms in which a record holds its value.

use std::borrow::Cow;

use bytes::Bytes;

use super::long::Long;
use crate::engine::store::collection::Collection;
use crate::engine::store::hash::value_hash;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Kind, Patch};

/// A value to be written into a record.
pub(crate) enum Payload<'a> {
    /// A string, or a small collection in its packed form.
    Bytes(Kind, Cow<'a, [u8]>),
    Large(Box<Collection>),
    Hashed(Box<HashedString>),
}

/// A string in the buffer that the store keeps, with its hashes. Storing it takes constant time.
pub(crate) struct HashedString {
    pub(super) bytes: Bytes,
    pub(super) value_hash: u64,
    pub(super) long: Option<Box<Long>>,
}

impl HashedString {
    pub(super) fn new(bytes: Bytes) -> HashedString {
        HashedString { value_hash: value_hash(&bytes), long: Long::of(&bytes), bytes }
    }

    /// For a string that has blocks at the present feature level. Only their hash counts from then on.
    pub(crate) fn of_long(bytes: Bytes) -> HashedString {
        HashedString { value_hash: 0, long: Long::of(&bytes), bytes }
    }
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
    /// Shares the buffer of a long string, which must hold little else. Any other string is copied.
    pub(crate) fn of_string(string: &Bytes) -> Payload<'_> {
        match string.len() as u64 > MAX_VALUE_BYTES {
            true => Payload::Hashed(Box::new(HashedString::of_long(string.clone()))),
            false => string.into(),
        }
    }

    pub(crate) fn kind(&self) -> Kind {
        match self {
            Payload::Bytes(kind, _) => *kind,
            Payload::Large(collection) => collection.kind(),
            Payload::Hashed(_) => Kind::String,
        }
    }
}
