//! Edits that a view has kept for the log, but not applied to its own copy of a collection.
//!
//! Most writes are never read in their round. Their view then builds nothing, and only apply changes the tree.

use std::collections::BTreeMap;

use crate::model::Edit;

/// The new value of each name, by the member hash and the name.
pub(super) type Values = BTreeMap<(u32, Vec<u8>), Vec<u8>>;

/// The edits of one collection. None of them removes an element.
#[derive(Default)]
pub(super) struct Pending {
    pub(super) edits: Vec<Edit>,
    /// Empty unless it has the names of all edits.
    pub(super) values: Values,
    /// The number of elements that they add.
    pub(super) added: usize,
}

/// The effect of edits on the size of a collection.
#[derive(Clone, Copy, Default)]
pub(super) struct Growth {
    pub(super) elements: usize,
    /// Accounted bytes.
    pub(super) bytes: i64,
}
