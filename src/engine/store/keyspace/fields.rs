//! The hashes of a keyspace whose fields have deadlines, in the order of those deadlines.

use super::deadlines::Deadlines;
use crate::engine::store::collection::Collection;
use crate::model::Slot;

pub(crate) struct FieldDeadlines {
    /// Each such hash, by its earliest deadline.
    pub(crate) firsts: Deadlines,
    /// The hashes whose fields all have a deadline, by the latest one.
    pub(crate) ends: Deadlines,
}

impl FieldDeadlines {
    pub(super) fn new() -> FieldDeadlines {
        FieldDeadlines { firsts: Deadlines::new(), ends: Deadlines::new() }
    }

    /// Orders a slot by the deadlines of its hash. `None` takes it out.
    pub(crate) fn set(&mut self, slot: Slot, hash: Option<&Collection>) {
        if hash.is_some() || self.firsts.contains(slot) {
            self.firsts.set(slot, hash.and_then(Collection::first_deadline));
            self.ends.set(slot, hash.and_then(Collection::ends_at));
        }
    }
}
