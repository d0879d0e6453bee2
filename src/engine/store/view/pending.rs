//! Edits that a view has kept for the log, but not applied to its own copy of a value.
//!
//! Most writes are never read in their round. Their view then builds nothing, and only apply changes the value.

use std::collections::BTreeMap;

use super::entry::Value;
use crate::engine::store::collection::Collection;
use crate::model::{Edit, Patch};

/// The new value of each name, by the member hash and the name.
pub(super) type Values = BTreeMap<(u32, Vec<u8>), Vec<u8>>;

/// Additions to a collection, a single removal from a sorted set, or the patches of a string.
#[derive(Default)]
pub(super) struct Pending {
    pub(super) edits: Vec<Edit>,
    /// Empty unless it has the names of all edits.
    pub(super) values: Values,
    /// The number of elements or bytes that they add.
    pub(super) added: usize,
    pub(super) patches: Vec<Patch>,
}

impl Pending {
    /// Takes [`Pending::values`]. Most keys get one element in a round, so a single one enters the map only here.
    pub(super) fn take_values(&mut self) -> Values {
        match self.edits.as_slice() {
            [Edit::Put(elements)] if elements.len() == 1 => elements
                .iter()
                .map(|(name, value)| ((Collection::member_hash(name), name.to_vec()), value.to_vec()))
                .collect(),
            _ => std::mem::take(&mut self.values),
        }
    }

    pub(super) fn apply(self, value: &mut Value) {
        match value {
            Value::Collection(collection) => collection.apply_all(&self.edits),
            Value::String(string) => {
                let mut bytes = Vec::from(std::mem::take(string));
                self.patches.iter().for_each(|patch| patch.apply(&mut bytes));
                *string = bytes.into();
            }
        }
    }
}

/// The effect of edits on the size of a collection.
#[derive(Clone, Copy, Default)]
pub(super) struct Growth {
    pub(super) elements: usize,
    /// Accounted bytes.
    pub(super) bytes: i64,
}
