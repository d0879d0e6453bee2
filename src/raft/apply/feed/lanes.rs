//! [`Lanes`]: a second copy of the events of protected keys, which the traffic of other keys cannot displace.
//!
//! Each eviction rule `never` or `last` for a prefix or a database has a lane. The lane has the events of the keys that
//! this rule decides, and the flushes and swaps of its databases. All lanes share one size, and the largest gives way.
//!
//! Invariant: from its floor on, a lane has every such event, with the ordinal that it has in the ring.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::model::{Cause, Class, Database, EvictionRules, KeyScope, RuleTarget};
use crate::store::Events;

/// Memory of an entry beside its events: its place in the ring or a lane, and the headers of its allocations.
const ENTRY_OVERHEAD_BYTES: usize = 128;

#[derive(Default)]
pub(super) struct Lanes {
    rules: EvictionRules,
    lanes: BTreeMap<KeyScope, Lane>,
    /// Whether the store may have marked the next events by other rules than these.
    has_new_rules: bool,
    bytes: u64,
}

#[derive(Default)]
pub(super) struct Lane {
    entries: VecDeque<(u64, Arc<Events>)>,
    /// The first index from which no event is missing.
    floor: u64,
    bytes: u64,
}

/// A lane up to some index, for the next start.
pub(crate) struct SavedLane {
    pub(crate) scope: KeyScope,
    pub(crate) floor: u64,
    pub(crate) entries: Vec<(u64, Arc<Events>)>,
}

impl Lane {
    /// The first entry from `index` on.
    pub(super) fn seek(&self, index: u64) -> Option<&(u64, Arc<Events>)> {
        self.entries.get(self.entries.partition_point(|(found, _)| *found < index))
    }
}

impl Lanes {
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Takes new rules, which hold from the entry at `index` on. A lane begins anew if it gains the keys of a removed rule.
    pub(super) fn follow(&mut self, rules: &EvictionRules, index: u64) {
        let scopes: BTreeMap<_, _> = scoped(rules).collect();
        let removed = Vec::from_iter(
            scoped(&self.rules).map(|(scope, _)| scope).filter(|old| !scopes.contains_key(old)),
        );
        let mut old = std::mem::take(&mut self.lanes);
        for (scope, _) in scopes.into_iter().filter(|(_, class)| *class != Class::Normal) {
            let kept = old.remove(&scope).filter(|_| !removed.iter().any(|gone| gone.is_within(&scope)));
            self.lanes.insert(scope, kept.unwrap_or(Lane { floor: index, ..Lane::default() }));
        }
        self.bytes = self.lanes.values().map(|lane| lane.bytes).sum();
        self.rules = rules.clone();
        self.has_new_rules = true;
    }

    /// The lanes that reach back to the entry at `index`, without the later entries.
    pub(super) fn save(&self, index: u64) -> Vec<SavedLane> {
        let save = |(scope, lane): (&KeyScope, &Lane)| SavedLane {
            scope: scope.clone(),
            floor: lane.floor,
            entries: lane.entries.iter().take_while(|(found, _)| *found <= index).cloned().collect(),
        };
        self.lanes.iter().filter(|(_, lane)| lane.floor <= index).map(save).collect()
    }

    /// Gives the empty lanes their past. It must end where they begin.
    pub(super) fn recall(&mut self, saved: Vec<SavedLane>, max_bytes: u64) {
        for SavedLane { scope, floor, entries } in saved {
            let Some(lane) = self.lanes.get_mut(&scope) else { continue };
            let bytes = entries.iter().map(|(_, events)| cost(events)).sum();
            *lane = Lane { entries: entries.into(), floor, bytes };
            self.bytes += bytes;
        }
        self.trim(max_bytes, &mut Vec::new());
    }

    /// The lane that has all events from `index` on of the keys with a prefix.
    pub(super) fn covering(&self, database: Database, prefix: &[u8], index: u64) -> Option<&Lane> {
        self.lanes.get(self.rules.sole_scope(database, prefix)?).filter(|lane| lane.floor <= index)
    }

    /// Copies the protected events of an entry. Moves the entries that exceed `max_bytes` to `dropped`.
    pub(super) fn push(
        &mut self,
        index: u64,
        events: &Events,
        max_bytes: u64,
        dropped: &mut Vec<Arc<Events>>,
    ) {
        let all;
        let candidates = if std::mem::take(&mut self.has_new_rules) {
            all = Vec::from_iter(0..events.headers().len());
            &all
        } else {
            events.maybe_protected()
        };
        if candidates.is_empty() {
            return;
        }
        for (scope, ordinals) in self.sort(events, candidates) {
            let Some(lane) = self.lanes.get_mut(&scope) else { continue };
            let copy = events.select(ordinals);
            lane.bytes += cost(&copy);
            self.bytes += cost(&copy);
            lane.entries.push_back((index, Arc::new(copy)));
        }
        self.trim(max_bytes, dropped);
    }

    fn trim(&mut self, max_bytes: u64, dropped: &mut Vec<Arc<Events>>) {
        while self.bytes > max_bytes
            && let Some(largest) = self.lanes.values_mut().max_by_key(|lane| lane.bytes)
            && let Some((oldest, events)) = largest.entries.pop_front()
        {
            largest.floor = oldest + 1;
            largest.bytes -= cost(&events);
            self.bytes -= cost(&events);
            dropped.push(events);
        }
    }

    /// The ordinals of these events by the scope of their rule.
    fn sort(&self, events: &Events, ordinals: &[usize]) -> Vec<(KeyScope, Vec<usize>)> {
        let mut sorted = BTreeMap::<&KeyScope, Vec<usize>>::new();
        for &ordinal in ordinals {
            let header = &events.headers()[ordinal];
            let add = |scope| sorted.entry(scope).or_default().push(ordinal);
            if header.cause == Cause::Clear {
                self.lanes.keys().filter(|scope| scope.has_database(header.database)).for_each(add);
            } else {
                self.rules.scope(header.database, events.key(header)).into_iter().for_each(add);
            }
        }
        sorted.into_iter().map(|(scope, ordinals)| (scope.clone(), ordinals)).collect()
    }
}

/// The memory of an entry, in the ring or in a lane.
pub(super) fn cost(events: &Events) -> u64 {
    (events.bytes() + ENTRY_OVERHEAD_BYTES) as u64
}

fn scoped(rules: &EvictionRules) -> impl Iterator<Item = (KeyScope, Class)> {
    rules.list().filter_map(|(target, class)| match target {
        RuleTarget::Scope(scope) => Some((scope, class)),
        RuleTarget::Collections => None,
    })
}
