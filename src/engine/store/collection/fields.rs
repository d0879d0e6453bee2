//! The deadlines of the fields of a hash. They are a sorted set inside the hash: field -> deadline.
//!
//! An expired field stays in the hash until the sweep removes it, so every read of a field takes the time. A hash whose
//! fields have all expired is an expired key.

use super::edit::Named;
use super::tree::Pair;
use super::value::Collection;
use crate::model::{Edit, Elements, Kind, Timestamp, decode_deadline};

/// The cost of having deadlines at all: such a hash has no packed form.
pub(in crate::engine::store) const DEADLINES_COST: u64 = 256;

/// A field that has not expired.
#[derive(Clone, Copy)]
pub(crate) struct Field<'a> {
    pub(crate) value: &'a [u8],
    pub(crate) deadline: Option<Timestamp>,
}

impl Collection {
    pub(crate) fn has_deadlines(&self) -> bool {
        self.deadlines.is_some()
    }

    /// A field of a hash, unless it has expired at `now`.
    pub(crate) fn field(&self, name: &[u8], now: Timestamp) -> Option<Field<'_>> {
        let value = self.get(name)?;
        let deadline = self.deadline(name);
        deadline.is_none_or(|deadline| deadline > now).then_some(Field { value, deadline })
    }

    /// The deadline of a field, even if it has passed.
    pub(crate) fn deadline(&self, name: &[u8]) -> Option<Timestamp> {
        decode_deadline(self.deadlines.as_ref()?.get(name)?)
    }

    /// The number of fields that have expired at `now`.
    pub(crate) fn count_expired(&self, now: Timestamp) -> usize {
        let after = now.0.saturating_add(1).to_be_bytes();
        self.deadlines.as_ref().map_or(0, |all| all.sorted_rank(&after, &[]))
    }

    /// The fields that have expired at `now`, by deadline and then by name.
    pub(crate) fn expired(&self, now: Timestamp) -> impl Iterator<Item = &[u8]> {
        self.deadline_pairs().take(self.count_expired(now)).map(|(name, _)| name)
    }

    /// A copy without the fields that have expired at `now`, if there are any. The time grows with their number.
    pub(crate) fn without_expired(&self, now: Timestamp) -> Option<Collection> {
        let names = Some(Elements::from_names(self.expired(now))).filter(|names| !names.is_empty())?;
        let mut copy = self.clone();
        copy.apply(&Edit::Remove(names));
        Some(copy)
    }

    /// The earliest deadline of a field.
    pub(crate) fn first_deadline(&self) -> Option<Timestamp> {
        self.deadline_at(0)
    }

    /// The latest deadline that has passed at `now`.
    pub(crate) fn last_passed(&self, now: Timestamp) -> Option<Timestamp> {
        self.deadline_at(self.count_expired(now).checked_sub(1)?)
    }

    /// The time at which the last field expires, if each has a deadline.
    pub(crate) fn ends_at(&self) -> Option<Timestamp> {
        self.deadline_at(self.len().checked_sub(1)?)
    }

    /// The fields that have a deadline, each with its encoded deadline, ascending.
    pub(crate) fn deadline_pairs(&self) -> impl Iterator<Item = Pair<'_>> {
        self.deadlines.iter().flat_map(|all| all.iter())
    }

    /// The number of fields that have a deadline.
    pub(crate) fn count_deadlines(&self) -> usize {
        self.deadlines.as_ref().map_or(0, |all| all.len())
    }

    /// The hash of the deadlines; 0 without any. [`Collection::hash`] omits them, because they differ between shards.
    pub(crate) fn deadlines_hash(&self) -> u64 {
        self.deadlines.as_ref().map_or(0, |all| all.hash())
    }

    pub(super) fn deadlines_cost(&self) -> u64 {
        self.deadlines.as_ref().map_or(0, |all| DEADLINES_COST + all.cost())
    }

    /// Gives fields their encoded deadlines, or none. Skips the fields that the hash lacks.
    pub(super) fn set_deadlines<'a>(&mut self, changes: impl Iterator<Item = Named<'a>>) {
        let mut all = self.deadlines.take().unwrap_or_else(|| Box::new(Collection::new(Kind::SortedSet)));
        all.change(changes.filter(|(name, deadline)| deadline.is_none() || self.get(name).is_some()));
        self.retained += all.take_retained();
        self.deadlines = Some(all).filter(|all| !all.is_empty());
    }

    fn deadline_at(&self, rank: usize) -> Option<Timestamp> {
        decode_deadline(self.deadlines.as_ref()?.at(rank)?.1)
    }
}
