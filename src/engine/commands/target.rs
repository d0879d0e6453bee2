//! [`Target`]: where commands run when there are several shards.
//!
//! The router, the shard that evaluates the commands, and the dry run of `shard add` all judge by this one function.

use super::batch::{Call, Crossing, Terms};
use super::spec::Spread;
use crate::model::{Database, HashSlot, KeyScope, Placement, Rules};

/// The place of a unit: a command of a pipeline, or a whole transaction. Only its declared keys count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    /// It names no key.
    Anywhere,
    Slot(HashSlot),
    /// Each shard runs its part.
    Divided,
    /// It is rejected.
    CrossSlot,
}

impl Target {
    pub(crate) fn of(rules: &Rules, calls: &[Call<'_>], terms: &Terms) -> Target {
        let is_split = |(database, key)| rules.placement(database, key) == Placement::Split;
        match (Target::of_keys(rules, keys(calls, terms)), calls) {
            (Target::Anywhere, _) => {
                let channel = calls.iter().find(|call| call.spec.spread == Spread::Channel);
                channel.map_or(Target::Anywhere, |call| Target::Slot(HashSlot::of(call.request.word(1))))
            }
            (Target::CrossSlot, [call]) if call.spec.spread == Spread::Keys && !terms.is_atomic => {
                Target::Divided
            }
            (Target::CrossSlot, _) if keys(calls, terms).all(is_split) && is_divisible(calls, terms) => {
                Target::Divided
            }
            (target, _) => target,
        }
    }

    /// The place of keys that must share a slot.
    pub(crate) fn of_keys<'k>(rules: &Rules, keys: impl Iterator<Item = (Database, &'k [u8])>) -> Target {
        let mut slots = keys.map(|(database, key)| rules.slot(database, key));
        match slots.next() {
            None => Target::Anywhere,
            Some(first) if slots.all(|slot| slot == first) => Target::Slot(first),
            Some(_) => Target::CrossSlot,
        }
    }
}

impl Crossing {
    /// The crossing of a unit that is rejected with several shards.
    pub(crate) fn of(rules: &Rules, calls: &[Call<'_>], terms: &Terms) -> Option<Crossing> {
        if Target::of(rules, calls, terms) != Target::CrossSlot {
            return None;
        }
        let is_pop = !terms.is_atomic && calls.iter().all(|call| call.spec.is_blocking_pop());
        Some(Crossing::of_keys(keys(calls, terms), is_pop || is_divisible(calls, terms)))
    }

    /// The crossing of a transaction with a command on a whole database. It serves plans, which have no view to trace it.
    pub(crate) fn of_database(rules: &Rules, calls: &[Call<'_>], terms: &Terms) -> Option<Crossing> {
        let wide = calls.iter().find(|call| call.spec.spread == Spread::Keyspace)?;
        let crossing = Crossing::of_keys(keys(calls, terms).chain([(wide.request.database, &[][..])]), false);
        (Target::of(rules, calls, terms) != Target::CrossSlot && !crossing.is_allowed_by(rules))
            .then_some(crossing)
    }

    pub(crate) fn of_keys<'k>(
        keys: impl Iterator<Item = (Database, &'k [u8])>,
        is_divisible: bool,
    ) -> Crossing {
        let scope = keys.fold(None, |scope, (database, key)| Some(KeyScope::widen(scope, database, key)));
        Crossing { scope: scope.unwrap_or_default(), is_divisible }
    }

    /// Whether these rules let such a request pass.
    pub(crate) fn is_allowed_by(&self, rules: &Rules) -> bool {
        rules.all_in(&self.scope, |placement| placement == Placement::Together)
            || self.is_divisible && rules.all_in(&self.scope, |placement| placement == Placement::Split)
    }
}

/// The declared keys of a unit. A pipeline only reports changes of the watched ones.
fn keys<'a>(calls: &'a [Call<'_>], terms: &'a Terms) -> impl Iterator<Item = (Database, &'a [u8])> {
    let watched = terms.watched.iter().filter(|_| terms.is_atomic).map(|(key, _)| key.placed());
    calls.iter().flat_map(Call::placed_keys).chain(watched)
}

/// Whether each shard can run its part of a unit without the others.
fn is_divisible(calls: &[Call<'_>], terms: &Terms) -> bool {
    let has_one_slot = |call: &Call<'_>| {
        let mut slots = call.placed_keys().map(|(_, key)| HashSlot::of(key));
        let first = slots.next();
        // A write without keys, such as SWAPDB, concerns whole databases.
        let is_wide = call.spec.spread == Spread::Keyspace || call.spec.writes() && first.is_none();
        !is_wide && slots.all(|slot| Some(slot) == first)
    };
    (!terms.is_atomic || terms.watched.is_empty())
        && calls.iter().all(|call| call.spec.is_divisible() || has_one_slot(call))
}
