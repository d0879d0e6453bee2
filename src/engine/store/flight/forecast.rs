//! The keys for a round that overlaps other entries, and the check of its premises.
//!
//! ```text
//! the entries in flight            the round sees                     apply checks
//! do not name the key              the stored key                     its version
//! change it only in rounds         that, with their mutations         its presence, and that those rounds have applied
//! do anything else with it         nothing: the command waits
//! ```
//!
//! A forecast keeps no copy of a key, so apply still edits large values in place.

use std::borrow::Borrow;
use std::sync::Arc;

use super::footprint::Footprint;
use crate::engine::store::keyspace::Totals;
use crate::engine::store::limits::Need;
use crate::engine::store::state::Store;
use crate::engine::store::view::{Forecast, View};
use crate::model::{Check, Class, Condition, Eviction, Key, Mutation, Premises, Timestamp, Version};

/// A forecast holds the store's lock, so it repeats no larger edit.
const MAX_EDIT_ELEMENTS: usize = 256;

/// An entry that the leader has proposed. The store may apply it at any moment.
#[derive(Clone)]
pub(crate) struct Unapplied {
    pub(crate) footprint: Arc<Footprint>,
    /// For a round, the number of rounds that apply before it.
    pub(crate) round: Option<u64>,
}

impl Borrow<Footprint> for Unapplied {
    fn borrow(&self) -> &Footprint {
        &self.footprint
    }
}

impl Store {
    /// A key after these entries, for a round at `now`. `None` if only apply can tell.
    pub(crate) fn forecast(&self, key: &Key, entries: &[Unapplied], now: Timestamp) -> Option<Forecast> {
        let mut forecast = Forecast::of(self.fetch(key));
        let is_applied = |entry: &Unapplied| entry.round.is_some_and(|round| round < self.registry.rounds);
        for entry in entries.iter().filter(|entry| !is_applied(entry) && entry.footprint.keys.contains(key)) {
            let mutations =
                entry.footprint.mutations.iter().filter(|one| one.keys().any(|named| named == key));
            if entry.round.is_none() || !mutations.clone().all(is_repeatable) || forecast.expires_by(now) {
                return None;
            }
            forecast = View::new(self.basis(), entry.footprint.at, self.space(), None)
                .repeat(key, forecast, mutations);
        }
        (!forecast.expires_by(now)).then_some(forecast)
    }

    /// Whether evictions could free a tenth of each limit. A round of a fuller store must judge the space exactly.
    pub(crate) fn has_headroom(&self) -> bool {
        let need = Need::over(self.databases.totals(), self.targets(&self.settings).with_headroom());
        need.is_within(self.evictable(Class::Last))
    }

    /// Whether a round with these premises may apply now.
    pub(in crate::engine::store) fn meets(&mut self, premises: &Premises) -> bool {
        premises.rounds == self.registry.rounds
            && premises.checks.iter().all(|check| self.passes(check))
            && self.can_make_room(premises)
    }

    fn passes(&self, Check { key, condition, .. }: &Check) -> bool {
        match (self.databases.record(key), *condition) {
            (Some(record), Condition::Version(version)) => Version(record.version()) == version,
            (Some(_), Condition::Present) | (None, Condition::Absent) => true,
            _ => false,
        }
    }

    /// Whether a round without mutations may reply before these entries have applied: it has only read stored keys that
    /// they leave as they are.
    pub(crate) fn confirms(&self, premises: &Premises, entries: &[Unapplied]) -> bool {
        premises.checks.iter().all(|check| self.passes(check) && self.is_unaffected(&check.key, entries))
    }

    fn can_make_room(&mut self, premises: &Premises) -> bool {
        let growth = Totals { bytes: premises.added_bytes, keys: premises.added_keys };
        let need =
            Need::over([self.databases.totals(), growth].into_iter().sum(), self.targets(&self.settings));
        if !need.is_some() || self.settings.eviction == Eviction::NoEviction {
            return !need.is_some();
        }
        self.guard.arm(&mut self.databases, premises.checks.iter().map(|check| &check.key), self.now);
        let evictable = self.guard.open(self.settings.eviction, Class::Last);
        self.guard.disarm(&mut self.databases);
        need.is_within(evictable)
    }
}

fn is_repeatable(mutation: &Mutation) -> bool {
    match mutation {
        Mutation::Command(_) => true,
        Mutation::Edit { edit, .. } => edit.count() <= MAX_EDIT_ELEMENTS,
        _ => false,
    }
}
