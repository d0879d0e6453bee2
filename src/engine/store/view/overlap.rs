//! A view on top of the entries in flight. It collects the premises of its round, and defers each unit that they cannot cover.

use super::entry::{Fault, Forecast, Stored};
use super::space::excess;
use super::state::{Forecaster, Overlap, View, opened};
use crate::model::{Check, Class, Condition, Found, Key, Mutation, Premises, Version};

impl<'a> View<'a> {
    /// Takes all keys from `forecaster`, and leaves the judgement of space to apply.
    pub(crate) fn overlap(&mut self, forecaster: Forecaster<'a>, has_pops_in_flight: bool) {
        self.overlap = Some(Overlap { forecaster, checks: Vec::new(), check_bytes: 0 });
        self.has_pops = has_pops_in_flight;
        self.space.limits = None;
        self.stored_space.limits = None;
    }

    /// The premises of a view that overlaps, if this many rounds apply before it.
    pub(crate) fn take_premises(&mut self, rounds: u64) -> Option<Premises> {
        let checks = self.overlap.take()?.checks;
        let growth = excess(self.space.all(), self.stored_space.all());
        Some(Premises { rounds, checks, added_bytes: growth.bytes, added_keys: growth.keys })
    }

    /// The key after these mutations, which name no other key.
    pub(in crate::engine::store) fn repeat<'m>(
        mut self,
        key: &Key,
        before: Forecast,
        mutations: impl Iterator<Item = &'m Mutation>,
    ) -> Forecast {
        self.load_forecast(key, before.stored);
        mutations.for_each(|mutation| self.mutate(mutation.clone()));
        let entry = opened(&mut self.keys, key).entry(self.now).cloned();
        let stored = entry.map(|entry| Stored {
            entry,
            version: Version::ABSENT,
            slot: Found::ELSEWHERE,
            class: Class::Normal,
            recency: 0,
        });
        Forecast { condition: if stored.is_some() { Condition::Present } else { Condition::Absent }, stored }
    }

    /// Defers the unit if the view overlaps. Call it before reading anything but single keys and the registry.
    pub(super) fn require_exclusive(&mut self) -> Result<(), Fault> {
        if self.overlap.is_some() { Err(self.fail(Fault::Deferred)) } else { Ok(()) }
    }

    pub(super) fn open_forecast(&mut self, key: &Key) -> Result<(), Fault> {
        let Some(forecast) = self.overlap.as_mut().and_then(|overlap| overlap.open(key)) else {
            return self.require_exclusive();
        };
        self.load_forecast(key, forecast.stored);
        // A touch needs a slot and a version.
        opened(&mut self.keys, key).is_used = forecast.condition == Condition::Present;
        self.spend(0)
    }

    /// The totals may lack the key, so both get it. Only their difference counts.
    fn load_forecast(&mut self, key: &Key, stored: Option<Stored>) {
        let cost = stored.as_ref().map(|stored| stored.entry.cost(key));
        self.space.replace(key.database(), None, cost);
        self.stored_space.replace(key.database(), None, cost);
        self.load(key.clone(), |_| stored);
    }
}

impl Overlap<'_> {
    /// The most memory for the checks of a round.
    const MAX_CHECK_BYTES: usize = 256 << 10;

    fn open(&mut self, key: &Key) -> Option<Forecast> {
        self.check_bytes += size_of::<Check>() + key.as_bytes().len();
        let forecast = (self.forecaster)(key).filter(|_| self.check_bytes <= Overlap::MAX_CHECK_BYTES)?;
        self.checks.push(Check::new(key.clone(), forecast.condition));
        Some(forecast)
    }
}
