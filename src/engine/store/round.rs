//! Rounds: the view on which the leader evaluates commands, and the apply of their mutations.
//!
//! ```text
//! check the base -> mutations -> touches, expiry -> evict, sparing the round's keys
//! ```
//!
//! The leader has judged rights, types and space, so apply judges nothing. A mutation that does not suit its key is
//! skipped, on all replicas alike.

use std::sync::Arc;

use super::effects::Effects;
use super::feature::Feature;
use super::hash::{has_blocks, words};
use super::keyspace::InPlace;
use super::level::{LIMIT_STEPS, SWEEP_STEPS};
use super::limits::{Limits, Need};
use super::prebuilt::{Prebuilt, Step, steps};
use super::state::Store;
use super::swap::swapped_keys;
use super::view::{Basis, Entry, Fault, Source, Space, Stored, Value, View, excess};
use super::write::Target;
use crate::engine::store::collection::Collection;
use crate::engine::store::keyspace::{Keyspace, Payload, Record, Totals, WINDOW, cost_of};
use crate::model::{
    Base, Class, Database, Edit, Eviction, Key, Kind, Mutation, Patch, Principal, Reason, RegistryChange,
    Round, Timestamp, Touch,
};

/// The records of this many keys fit into a CPU cache of 1 MiB.
const CPU_CACHE_KEYS: u64 = 4_096;

impl Store {
    /// A view at `now` for `principal`, with these keys. The store judges the space for its changes later.
    pub(crate) fn view(
        &self,
        principal: &Principal,
        now: Timestamp,
        keys: impl Iterator<Item = Key>,
    ) -> Result<View<'static>, Fault> {
        let mut view = View::new(self.basis(), now, self.space(), None);
        view.act_as(self.accounts.rights(principal, view.now()).permit());
        view.shard = self.shard().cloned();
        for key in keys {
            view.load(key, |key| self.fetch(key));
            view.spend(0)?;
        }
        Ok(view)
    }

    /// The view of a round at `now`. The store must not change until the round is proposed, unless the view [overlaps](View::overlap).
    pub(crate) fn round_view<'a>(&self, now: Timestamp, source: Source<'a>) -> View<'a> {
        let [last, never] = [Class::Last, Class::Never].map(|class| self.databases.of_class(class));
        let has_reserve = self.settings.eviction == Eviction::NoEviction || never.keys > 0;
        let targets = self.targets(&self.settings);
        let limits = if has_reserve { targets } else { self.limits(&self.settings) };
        let mut space = Space { limits: Some(limits), has_reserve, targets, last, never, ..self.space() };
        if last.keys > 0 && self.settings.eviction != Eviction::NoEviction {
            let is_volatile_only = !matches!(self.settings.eviction, Eviction::Lru | Eviction::Lfu);
            let up_to = |class| self.databases.unpinned(class).get(is_volatile_only);
            space.evictable_last = excess(up_to(Class::Last), up_to(Class::Normal));
        }
        for keyspace in self.databases.iter() {
            space.evictable[keyspace.database.index()] = match self.settings.eviction {
                Eviction::Lru | Eviction::Lfu => keyspace.unpinned(Class::Last).all,
                Eviction::VolatileLru | Eviction::VolatileTtl => keyspace.unpinned(Class::Last).volatile,
                Eviction::NoEviction if keyspace.tallies.pinned.keys > 0 => Totals::default(),
                Eviction::NoEviction => some_expired(keyspace, now.max(self.now)),
            };
        }
        let mut view = View::new(self.basis(), now, space, Some(source));
        view.share_registry(&self.registry);
        view.names_authors = self.level.has(Feature::Authors);
        view.shard = self.shard().cloned();
        view
    }

    pub(super) fn basis(&self) -> Basis {
        Basis {
            now: self.now,
            max_value_bytes: self.settings.max_value_bytes,
            store_limits: self.store_limits(),
            hasher: self.databases[Database::DEFAULT].index.hasher(),
        }
    }

    /// Looks ahead at keys that a view is about to [fetch](Store::fetch), so that their cache misses overlap.
    pub(crate) fn warm_fetches<'a>(&self, keys: impl Iterator<Item = (Database, &'a [u8])>) {
        if self.fits_cpu_cache() {
            return;
        }
        let mut keys = keys.peekable();
        while let Some(keyspace) = keys.peek().and_then(|(database, _)| self.databases.get(*database)) {
            keyspace.warm_for_read(keys.by_ref().take(WINDOW).map(|(_, key)| key));
        }
    }

    /// Whether a look ahead would only hash each key once more.
    fn fits_cpu_cache(&self) -> bool {
        self.databases.totals().keys <= CPU_CACHE_KEYS
    }

    pub(super) fn space(&self) -> Space {
        let (mut totals, mut hidden_keys) = ([Totals::default(); Database::COUNT], [0; Database::COUNT]);
        for keyspace in self.databases.iter() {
            totals[keyspace.database.index()] = keyspace.totals;
            hidden_keys[keyspace.database.index()] = keyspace.tallies.hidden.keys;
        }
        Space {
            totals,
            hidden_keys,
            evictable: Default::default(),
            eviction: self.settings.eviction,
            has_reserve: false,
            limits: None,
            newly_held: 0,
            newly_recorded: 0,
            targets: Limits::targets(&self.settings),
            last: Totals::default(),
            never: Totals::default(),
            evictable_last: Totals::default(),
            ceiling: None,
        }
    }

    /// Copies a key out, even if it has expired.
    pub(crate) fn fetch(&self, key: &Key) -> Option<Stored> {
        self.databases.record(key).map(|record| Stored::new(&record, key.database().slot(record.slot())))
    }

    /// The base of a round that has the store to itself.
    pub(crate) fn base(&self) -> Base {
        let hash = self.state_hash();
        Base::State(words([hash.contents, hash.order, hash.globals]))
    }

    /// Applies a log entry with a round, in place of [`Store::open_entry`]. Returns `false` if the round was evaluated
    /// on another state; the entry then only moves time on.
    pub(crate) fn apply_round(
        &mut self,
        (at, touches): (Timestamp, &[Touch]),
        round: &Round,
        mut prebuilt: Prebuilt,
        effects: &mut Effects,
    ) -> bool {
        let is_current = match &round.base {
            Base::State(_) => round.base == self.base(),
            Base::Premises(premises) => self.meets(premises),
        };
        if !is_current {
            self.open_entry(at, touches, effects);
            return false;
        }
        self.begin_entry(at, touches);
        effects.author = Principal::Anonymous;
        if self.level.has(Feature::OverlappingRounds) {
            Arc::make_mut(&mut self.registry).rounds += 1;
        }
        let limits = self.limits(&self.settings);
        let steps = steps(round);
        for (number, (mutation, step)) in round.mutations.iter().zip(&steps).enumerate() {
            if number % WINDOW == 0 && steps.len() > 2 && !self.fits_cpu_cache() {
                let next = round.mutations[number..].iter().zip(&steps[number..]).take(WINDOW);
                let first_uses = next.filter(|(_, step)| !matches!(step, Step::Joined));
                self.warm_keys(first_uses.filter_map(|(mutation, _)| mutation.keys().next()));
            }
            match (mutation, prebuilt.strings.remove(&number)) {
                (Mutation::Command(command), Some(string)) => self.set_hashed(command, string, effects),
                _ => self.mutate(mutation, step, prebuilt.collections.remove(&number), effects),
            }
        }
        self.maintain(touches, effects);
        let (swapped, later) = swapped_keys(&round.mutations);
        let keys = swapped.iter().chain(later.iter().flat_map(Mutation::keys));
        let need = Need::over(self.databases.totals(), limits);
        if need.is_some() {
            self.make_room(need, keys.clone(), self.settings.eviction, effects);
            self.guard.disarm(&mut self.databases);
        }
        self.approach_limits(keys, LIMIT_STEPS, effects);
        // Last, because the leader has admitted the round by the classes before it.
        self.reclassify(effects);
        true
    }

    fn mutate(
        &mut self,
        mutation: &Mutation,
        step: &Step<'_>,
        prebuilt: Option<(u64, Collection)>,
        effects: &mut Effects,
    ) {
        match mutation {
            Mutation::Command(command) => _ = self.carry_out(command, None, effects),
            Mutation::Splice { key, patches } => self.splice(key, patches, effects),
            Mutation::Edit { key, kind, .. } => match step {
                Step::Only(edit) => self.edit((key, *kind), &[edit], prebuilt, effects),
                Step::First(edits) => self.edit((key, *kind), edits, prebuilt, effects),
                Step::Joined | Step::Other => self.take_version((key, *kind), effects),
            },
            Mutation::Store { key, kind, elements } => {
                let build = || edited(Collection::new(*kind), &[&Edit::fill(*kind, elements.clone())]);
                self.forget_pops(key);
                let target = self.open(key, effects);
                self.put_collection(target, prebuilt.map_or_else(build, |(_, built)| built), None, effects);
            }
            Mutation::Copy { from, to } | Mutation::Move { from, to } => {
                let source = self.open(from, effects);
                let Some(Stored { entry, .. }) = self.fetch(from) else { return };
                if matches!(mutation, Mutation::Move { .. }) {
                    self.forget_pops(from);
                    self.delete(source, effects);
                }
                self.forget_pops(to);
                self.put_entry(to, entry, effects);
            }
            Mutation::Evict(key) => {
                if let Some(place) = self.open(key, effects).found {
                    self.release(place, Reason::Evicted, effects);
                }
            }
            Mutation::Clear(database) => _ = self.clear(*database, effects),
            Mutation::Swap(swap) => self.swap(*swap, effects),
            Mutation::Registry(RegistryChange::SettlePops(receipts)) => {
                effects.author = Principal::Anonymous;
                self.settle_pops(receipts, effects);
            }
            Mutation::Registry(change) => Arc::make_mut(&mut self.registry).apply(change),
            Mutation::Signal(signal) => effects.push_signal(self.registry.notifications(), signal),
        }
    }

    /// Gives a key a value and a deadline. A collection shares its nodes with `entry`.
    pub(crate) fn put_entry(&mut self, key: &Key, entry: Entry, effects: &mut Effects) {
        let target = self.open(key, effects);
        match entry.value {
            Value::String(string) => {
                _ = self.write(target, Payload::of_string(&string), entry.deadline, effects)
            }
            Value::Collection(collection) => self.put_collection(target, collection, entry.deadline, effects),
        }
    }

    fn splice(&mut self, key: &Key, patches: &[Patch], effects: &mut Effects) {
        let target = self.open(key, effects);
        let record = target.found.map(|place| self.databases.at(place));
        if record.is_some_and(|record| record.kind() != Kind::String) {
            return;
        }
        let old = record.map_or(&[][..], |record| record.value());
        let deadline = record.and_then(|record| record.deadline());
        if has_blocks(self.level, old.len()) {
            self.restamp(target, deadline, InPlace::Splice(patches), effects);
            return;
        }
        let mut string = Vec::with_capacity(patches.iter().map(Patch::end).fold(old.len(), usize::max));
        string.extend_from_slice(old);
        patches.iter().for_each(|patch| patch.apply(&mut string));
        self.write(target, Payload::Bytes(Kind::String, string.into()), deadline, effects);
    }

    pub(super) fn edit(
        &mut self,
        (key, kind): (&Key, Kind),
        edits: &[&Edit],
        prebuilt: Option<(u64, Collection)>,
        effects: &mut Effects,
    ) {
        let target = self.open(key, effects);
        let record = target.found.map(|place| self.databases.at(place));
        if record.is_some_and(|record| record.kind() != kind) {
            return;
        }
        let deadline = record.and_then(|record| record.deadline());
        let version = record.map_or(0, |record| record.version());
        // An edit that may leave nothing does not run in place.
        let removed = edits.iter().filter(|edit| edit.is_removal()).map(|edit| edit.count());
        let removed = removed.fold(0, usize::saturating_add);
        let keeps_some = |large: &Collection| removed < large.len();
        let collection = match prebuilt {
            Some((base, built)) if base == version => built,
            _ if record.and_then(|record| record.large()).is_some_and(keeps_some) => {
                let mut retained = 0;
                let mut in_place = |large: &mut Collection| {
                    large.apply_all(edits);
                    retained = large.take_retained();
                };
                self.restamp(target, deadline, InPlace::Edit(&mut in_place), effects);
                return self.charge_cut(retained, effects);
            }
            _ => edited(record.as_ref().and_then(Record::collection).unwrap_or(Collection::new(kind)), edits),
        };
        self.put_collection(target, collection, deadline, effects);
    }

    /// Gives a collection a new version, for an edit that has been applied with an earlier one.
    fn take_version(&mut self, (key, kind): (&Key, Kind), effects: &mut Effects) {
        let target = self.open(key, effects);
        let record = target.found.map(|place| self.databases.at(place));
        if let Some(deadline) = record.filter(|record| record.kind() == kind).map(|record| record.deadline())
        {
            self.restamp(target, deadline, InPlace::Keep, effects);
        }
    }

    pub(super) fn put_collection(
        &mut self,
        target: Target<'_>,
        mut collection: Collection,
        deadline: Option<Timestamp>,
        effects: &mut Effects,
    ) {
        let retained = collection.take_retained();
        if collection.is_empty() {
            return self.delete(target, effects);
        }
        self.write(target, collection.into(), deadline, effects);
        self.charge_cut(retained, effects);
    }
}

fn edited(mut collection: Collection, edits: &[&Edit]) -> Collection {
    collection.apply_all(edits);
    collection
}

/// The totals of a bounded number of the entries that have expired at `now`.
fn some_expired(keyspace: &Keyspace, now: Timestamp) -> Totals {
    let addresses =
        keyspace.deadlines.due(now, SWEEP_STEPS).into_iter().filter_map(|slot| keyspace.slots.get(slot));
    addresses.map(|address| Totals { bytes: cost_of(&keyspace.records.at(address)), keys: 1 }).sum()
}
