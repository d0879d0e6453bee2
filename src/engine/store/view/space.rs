//! Predicts whether the store can make room for the changes of a view.

use super::entry::Stored;
use crate::engine::store::keyspace::Totals;
use crate::engine::store::limits::{Limits, Need};
use crate::model::{Ceiling, Class, Database, Eviction, Key, Timestamp, Victims};

/// The totals of the store with the changes so far.
#[derive(Clone)]
pub(crate) struct Space {
    pub(crate) totals: [Totals; Database::COUNT],
    /// The keys among them that belong to other shards.
    pub(crate) hidden_keys: [u32; Database::COUNT],
    /// The entries that apply may remove: those that the policy allows and the view has not written.
    pub(crate) evictable: [Totals; Database::COUNT],
    pub(crate) eviction: Eviction,
    /// Whether the store can fill up with keys that no policy evicts, so that only draining frees space.
    pub(crate) has_reserve: bool,
    /// `None` if the store itself judges the space.
    pub(crate) limits: Option<Limits>,
    /// The cost of the pops that `limits` does not allow for yet. It counts from the next unit on, so a pop always fits.
    pub(crate) newly_held: u64,
    /// The part of that for the records of an undo.
    pub(crate) newly_recorded: u64,
    /// The limits of the settings. `limits` are higher while the store shrinks to these.
    pub(crate) targets: Limits,
    /// The stored keys of these two classes.
    pub(crate) last: Totals,
    pub(crate) never: Totals,
    /// The stored keys of the class `last` that count as evictable.
    pub(crate) evictable_last: Totals,
    /// Present if containers hold the store below its limit.
    pub(crate) ceiling: Option<Ceiling>,
}

impl Space {
    pub(super) fn begin_unit(&mut self) {
        let held = std::mem::take(&mut self.newly_held);
        self.newly_recorded = 0;
        self.limits = self.limits.map(|limits| limits.less(held));
        self.targets = self.targets.less(held);
    }

    /// Lowers the limit in bytes from `max_bytes` to a ceiling.
    pub(super) fn lower(&mut self, max_bytes: u64, ceiling: Ceiling) {
        self.limits = Some(self.targets.less(max_bytes.saturating_sub(ceiling.last_bytes)));
        self.targets = self.targets.less(max_bytes.saturating_sub(ceiling.normal_bytes));
        self.ceiling = Some(ceiling);
        // The store is often above this limit, and a key that grew into that excess would be evicted next.
        self.has_reserve = true;
    }

    pub(super) fn all(&self) -> Totals {
        self.totals.into_iter().sum()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.totals.iter().map(|totals| totals.bytes).sum()
    }

    /// Whether apply may remove an entry to make room.
    pub(super) fn is_evictable(&self, Stored { entry, class, .. }: &Stored, now: Timestamp) -> bool {
        match self.eviction {
            Eviction::Lru | Eviction::Lfu => *class != Class::Never,
            Eviction::VolatileLru | Eviction::VolatileTtl => {
                *class != Class::Never && entry.deadline.is_some()
            }
            Eviction::NoEviction => entry.is_expired(now),
        }
    }

    /// Notes the first write to a stored entry, which protects it from eviction.
    pub(super) fn protect(&mut self, key: &Key, stored: &Stored, now: Timestamp) {
        if self.is_evictable(stored, now) {
            // Under `noeviction` only some of the expired entries are counted.
            let evictable = &mut self.evictable[key.database().index()];
            evictable.bytes = evictable.bytes.saturating_sub(stored.entry.cost(key));
            evictable.keys = evictable.keys.saturating_sub(1);
            if stored.class == Class::Last {
                self.evictable_last =
                    excess(self.evictable_last, Totals { bytes: stored.entry.cost(key), keys: 1 });
            }
        }
    }

    pub(super) fn replace(&mut self, database: Database, old_cost: Option<u64>, new_cost: Option<u64>) {
        let totals = &mut self.totals[database.index()];
        old_cost.into_iter().for_each(|cost| totals.subtract(cost));
        new_cost.into_iter().for_each(|cost| totals.add(cost));
    }

    pub(super) fn grow(&mut self, database: Database, bytes: i64) {
        let totals = &mut self.totals[database.index()];
        totals.bytes = totals.bytes.strict_add_signed(bytes);
    }

    pub(super) fn clear(&mut self, database: Database) {
        self.totals[database.index()] = Totals::default();
        self.hidden_keys[database.index()] = 0;
        self.evictable[database.index()] = Totals::default();
    }

    /// The totals that remain if apply removes every entry that it may.
    pub(super) fn kept(&self) -> Totals {
        excess(self.all(), self.evictable.into_iter().sum())
    }

    /// Whether the store stays above its target even without its normal keys.
    pub(super) fn displaces_last_keys(&self) -> bool {
        self.kept().bytes + self.evictable_last.bytes > self.targets.max_bytes
    }

    /// Whether apply removes only `victims` for a unit that began with the totals `before`. `stored` is the space at the
    /// start of the round.
    pub(super) fn evicts_only(&self, victims: Victims, before: Totals, stored: &Space) -> bool {
        let targets = self.targets.less(self.newly_held);
        let limits = if victims == Victims::Spare { targets.with_headroom() } else { targets };
        // A record lowers the target, so it evicts even if the keys do not grow.
        let evicts_for_record =
            self.bytes() > targets.max_bytes.max(before.bytes.saturating_sub(self.newly_recorded));
        if !evicts_for_record && !Need::over(self.all(), limits.at_least(before)).is_some() {
            return true;
        }
        let unmet = Need::over([self.kept(), self.evictable_last].into_iter().sum(), targets);
        // The classes of new keys are unknown here, so all growth counts as `last`.
        let last = [self.last, excess(self.all(), stored.all())].into_iter().sum();
        victims == Victims::Normal
            && !unmet.is_some()
            && (self.last.keys == 0 || !Need::over(self.all(), targets).exposes(last, self.never, targets))
    }

    /// Whether the store has space for a unit. `before` is [`Space::kept`] at the start of the unit.
    ///
    /// With a reserve, each unit is measured against its own start, and not against the start of the round.
    /// Otherwise producers would take the space that workers free in the same round, until the reserve is gone.
    pub(super) fn fits(&self, before: Totals, drains: bool) -> bool {
        let Some(limits) = self.limits else { return true };
        let limits = match self.has_reserve {
            true if drains => limits.with_reserve().at_least(before),
            true => limits.at_least(before),
            false => limits,
        };
        !Need::over(self.kept(), limits).is_some()
    }
}

/// By how much `totals` exceed `other`.
pub(in crate::engine::store) fn excess(totals: Totals, other: Totals) -> Totals {
    Totals { bytes: totals.bytes.saturating_sub(other.bytes), keys: totals.keys.saturating_sub(other.keys) }
}
