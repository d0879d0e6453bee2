//! Makes room: chooses the entries to evict, among all databases.
//!
//! Order of victims: first expired entries, by (deadline, slot); then by policy: `lru` the entry with the smallest
//! recency (the oldest of the lists' tails), `volatile-lru` the same among those with a deadline, `volatile-ttl` by
//! (deadline, slot), `lfu` the entry with the highest `age / (1 + weight × uses)`, `volatile-lfu` the same among those
//! with a deadline. The random policies draw a rank from the hash of the store's counters, so all replicas draw the same.
//!
//! The policy chooses among the normal keys, and at times the `last` ones: see [`Class`]. Each class has lists, a heap and
//! ranks of its own, so no search passes a protected key.
//!
//! The keys of the running transaction or round are never victims. From level 4 on, a pipeline protects only the key of
//! its running command. The keys of a transfer between shards are never victims either. If a draw hits one of these keys,
//! the least recently used entry goes instead. Further draws could take long when most keys are protected.
//!
//! The store checks that it can make room before the first eviction (except expired entries under `noeviction`). So a
//! refused write evicts nothing.

use std::sync::Arc;

use super::effects::Effects;
use super::feature::Feature;
use super::hash::words;
use super::level::{EVICT_STEPS, WEIGHT_UNIT};
use super::limits::Need;
use super::state::Store;
use crate::engine::store::keyspace::{Keyspace, Place, Totals, cost_of};
use crate::model::{Ceiling, Class, Eviction, Key, Parameter, Policy, Reason, StoreLimits, Touch};

impl Store {
    /// Entries considered as victims since the store was made: the work of evictions, for tests.
    pub fn victims_considered(&self) -> u64 {
        self.guard.considered()
    }

    /// The eviction policy.
    pub(crate) fn policy(&self) -> Policy {
        self.refined(self.settings.eviction)
    }

    /// Whether somebody has chosen the policy. A log may have `lru` as a default, which counts as chosen beside a limit,
    /// because a working cache must go on. Apply never asks this.
    pub(crate) fn is_policy_named(&self) -> bool {
        match self.policy() {
            _ if self.registry.parameter(Parameter::PolicyNamed).is_some() => true,
            Policy::NoEviction => false,
            Policy::Lru => self.settings.max_bytes > 0 || self.settings.max_keys > 0,
            _ => true,
        }
    }

    /// The limits, and the policy that holds at a limit: `noeviction`, unless another one is named.
    pub(crate) fn store_limits(&self) -> StoreLimits {
        StoreLimits {
            max_bytes: self.settings.max_bytes,
            max_keys: self.settings.max_keys,
            policy: if self.is_policy_named() { self.policy() } else { Policy::NoEviction },
        }
    }

    fn refined(&self, base: Eviction) -> Policy {
        self.registry.policy.filter(|policy| policy.base() == base).unwrap_or(base.into())
    }

    /// `None` leaves the policy to the settings.
    pub(super) fn refine_policy(&mut self, policy: Option<Policy>) {
        Arc::make_mut(&mut self.registry).policy = policy;
    }

    /// Adds this node's advice for the policy `lfu` to the touches of the next log entry.
    pub(crate) fn advise(&mut self, touches: &mut Vec<Touch>) {
        self.ghosts.advise(touches);
    }

    /// Whether a further log entry, even an empty one, would evict towards a lowered limit.
    pub(crate) fn has_more_to_evict(&self) -> bool {
        Need::over(self.databases.totals(), self.targets(&self.settings)).is_some()
            && self.has_victims(Class::Last)
    }

    /// Whether the store evicts when its container is full: it has a limit in bytes, and a policy that evicts.
    pub(crate) fn is_cache(&self) -> bool {
        self.settings.max_bytes > 0
            && self.settings.eviction != Eviction::NoEviction
            && self.level.has(Feature::Ceiling)
    }

    /// Whether the policy lets any key of the class `highest` or a lower one go.
    pub(crate) fn has_victims(&self, highest: Class) -> bool {
        self.evictable(highest).keys > 0
    }

    /// The accounted bytes that stay when those keys are gone.
    pub(crate) fn kept_bytes(&self, highest: Class) -> u64 {
        self.bytes() + self.pops().bytes() - self.evictable(highest).bytes
    }

    pub(super) fn evictable(&self, highest: Class) -> Totals {
        match self.settings.eviction {
            Eviction::NoEviction => Totals::default(),
            Eviction::Lru | Eviction::Lfu => self.databases.unpinned(highest).all,
            Eviction::VolatileLru | Eviction::VolatileTtl => self.databases.unpinned(highest).volatile,
        }
    }

    /// Goes a bounded step towards a ceiling. A `last` key goes only if no normal key can.
    pub(super) fn shrink(&mut self, ceiling: Ceiling, effects: &mut Effects) {
        // The settings may have changed since the leader has asked.
        if !self.is_cache() {
            return;
        }
        for (class, max_bytes) in [(Class::Normal, ceiling.normal_bytes), (Class::Last, ceiling.last_bytes)] {
            let need =
                Need { bytes: (self.bytes() + self.pops().bytes()).saturating_sub(max_bytes), keys: 0 };
            self.guard.arm(&mut self.databases, std::iter::empty(), self.now);
            self.free_up_among(Some(class), need, self.settings.eviction, EVICT_STEPS, effects);
            self.guard.disarm(&mut self.databases);
            if self.has_victims(class) {
                break;
            }
        }
    }

    /// Goes a bounded step towards `max_bytes`. All rules take that for the limit meanwhile.
    pub(super) fn evict_to(&mut self, max_bytes: u64, effects: &mut Effects) {
        // The settings may have changed since the leader has asked.
        if !self.is_cache() {
            return;
        }
        let configured = self.settings.max_bytes;
        self.settings.max_bytes = max_bytes.clamp(1, configured);
        self.approach_limits(std::iter::empty(), EVICT_STEPS, effects);
        self.settings.max_bytes = configured;
    }

    /// A lowered limit is reached in bounded steps, because one long apply would stop heartbeats.
    pub(super) fn approach_limits<'a>(
        &mut self,
        protected: impl Iterator<Item = &'a Key> + Clone,
        steps: usize,
        effects: &mut Effects,
    ) {
        let limits = self.targets(&self.settings);
        let need = Need::over(self.databases.totals(), limits);
        if need.is_some() {
            self.guard.arm(&mut self.databases, protected, self.now);
            self.free_up(need, self.settings.eviction, steps, effects);
            self.guard.disarm(&mut self.databases);
        }
    }

    /// Removes entries other than `protected` until `need` is met. `false`, with nothing evicted, if it cannot be met.
    pub(super) fn make_room<'a>(
        &mut self,
        need: Need,
        protected: impl Iterator<Item = &'a Key> + Clone,
        policy: Eviction,
        effects: &mut Effects,
    ) -> bool {
        if !self.guard.is_armed() {
            self.guard.arm(&mut self.databases, protected, self.now);
        }
        if !need.is_within(self.guard.open(policy, Class::Last)) {
            return false;
        }
        let left = self.free_up(need, policy, usize::MAX, effects);
        assert!(!left.is_some() || policy == Eviction::NoEviction, "what may go was counted before");
        !left.is_some()
    }

    /// Removes at most `steps` entries towards `need`. Returns the remaining need. The guard must be armed.
    pub(super) fn free_up(
        &mut self,
        need: Need,
        policy: Eviction,
        steps: usize,
        effects: &mut Effects,
    ) -> Need {
        self.free_up_among(None, need, policy, steps, effects)
    }

    /// As [`Store::free_up`]. A `highest` class of victims replaces the rule of the half.
    fn free_up_among(
        &mut self,
        highest: Option<Class>,
        mut need: Need,
        policy: Eviction,
        steps: usize,
        effects: &mut Effects,
    ) -> Need {
        let policy = self.refined(policy);
        for _ in 0..steps {
            if !need.is_some() {
                break;
            }
            // Expired entries go first: they are absent already, so nobody loses anything.
            let (victim, reason) = match self.first_expired() {
                Some(expired) => (expired, Reason::Expired),
                None => {
                    let highest = highest.unwrap_or_else(|| self.highest_victim_class(need, policy));
                    let Some(victim) = self.victim(policy, highest) else { break };
                    (victim, Reason::Evicted)
                }
            };
            if self.is_pinned(victim) {
                // It goes to the recent end, so that later searches need not pass it.
                self.refresh(victim, effects);
                continue;
            }
            let record = self.databases.at(victim);
            need = need.less(cost_of(&record));
            if policy.counts_uses() && reason == Reason::Evicted {
                self.ghosts.note_eviction(
                    (victim.database, record.key()),
                    record.uses(),
                    self.databases.totals().keys,
                );
            }
            self.release(victim, reason, effects);
        }
        need
    }

    /// `Last` if those keys exceed their half of a limit that is reached, or if no normal key can go.
    fn highest_victim_class(&self, need: Need, policy: Policy) -> Class {
        let last = self.databases.of_class(Class::Last);
        if last.keys == 0 {
            return Class::Normal;
        }
        let never = self.databases.of_class(Class::Never);
        let is_over_half = need.exposes(last, never, self.targets(&self.settings));
        if is_over_half || self.guard.open(policy.base(), Class::Normal).keys == 0 {
            Class::Last
        } else {
            Class::Normal
        }
    }

    /// The next victim among the class `highest` and the lower ones.
    fn victim(&mut self, policy: Policy, highest: Class) -> Option<Place> {
        match policy {
            Policy::NoEviction => None,
            Policy::Lru | Policy::VolatileLru | Policy::Lfu | Policy::VolatileLfu => {
                self.stalest(policy, highest)
            }
            Policy::VolatileTtl => self.first_to_expire(highest),
            Policy::Random | Policy::VolatileRandom => {
                self.draw(policy == Policy::VolatileRandom, highest).or_else(|| self.stalest(policy, highest))
            }
        }
    }

    /// A random entry, unless that must stay.
    fn draw(&mut self, is_volatile_only: bool, highest: Class) -> Option<Place> {
        let groups = || {
            self.databases.iter().flat_map(|keyspace| highest.and_lower().map(move |class| (keyspace, class)))
        };
        let count = |keyspace: &Keyspace, class| keyspace.of_class(class).get(is_volatile_only).keys;
        let total = groups().map(|(keyspace, class)| count(keyspace, class)).sum();
        let mut rank = words([self.recency, self.counters().evictions, total]).checked_rem(total)?;
        let (keyspace, class) = groups().find(|(keyspace, class)| {
            rank.checked_sub(count(keyspace, *class)).map(|rest| rank = rest).is_none()
        })?;
        let address = keyspace.slots.get(keyspace.ranks[class as usize].select(is_volatile_only, rank)?)?;
        let place = Place { database: keyspace.database, address };
        let must_stay =
            self.guard.protects(place.database, &self.databases.at(place)) || self.is_pinned(place);
        (!must_stay).then_some(place)
    }

    fn stalest(&mut self, policy: Policy, highest: Class) -> Option<Place> {
        let weight = if policy.counts_uses() { self.weight } else { 0 };
        loop {
            let mut stalest = None;
            for keyspace in self.databases.iter() {
                for class in highest.and_lower() {
                    for address in keyspace.lists.cursors(class, policy.base() == Eviction::VolatileLru) {
                        let record = keyspace.records.at(address);
                        let age = self.recency - record.position();
                        let rank =
                            (age.saturating_mul(WEIGHT_UNIT) / (WEIGHT_UNIT + weight * record.uses()), age);
                        if stalest.is_none_or(|(highest_rank, _)| rank >= highest_rank) {
                            stalest = Some((rank, Place { database: keyspace.database, address }));
                        }
                    }
                }
            }
            let (_, place) = stalest?;
            let keyspace = &mut self.databases[place.database];
            let record = keyspace.records.at(place.address);
            if !self.guard.protects(place.database, &record) {
                return Some(place);
            }
            keyspace.lists.of(&record).skip(&keyspace.records);
        }
    }

    fn first_to_expire(&mut self, highest: Class) -> Option<Place> {
        loop {
            let (_, slot) = self.databases.first_of(|keyspace| keyspace.deadlines.first_up_to(highest))?;
            let place = self.databases.in_slot(slot).expect("a deadline belongs to an entry");
            if self.is_pinned(place) {
                self.park(place);
                continue;
            }
            let Store { databases, guard, .. } = self;
            let record = databases.at(place);
            if !guard.protects(place.database, &record) {
                return Some(place);
            }
            let slot = record.slot();
            databases[place.database].deadlines.set(slot, None);
            guard.set_aside(place.database, slot);
        }
    }
}
