//! [`Lanes`]: a second copy of the events of protected keys, which the traffic of other keys cannot displace.
//!
//! Each eviction rule `never` or `last` for a prefix or a database has a lane, with the events of the keys that this rule
//! decides. A flush or a swap concerns every rule, so its entry goes once to a common lane instead, with all its protected
//! events. All lanes share one size, and the largest gives way.
//!
//! Invariant: from their floors on, a rule's lane and the common lane together have every such event, with the ordinal that it
//! has in the ring. No entry is in both.

use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::sync::Arc;

use crate::engine::store::{Events, Header};
use crate::model::{Cause, Class, Database, EvictionRules, KeyScope, RuleTarget};

/// Memory of an entry beside its events: its place in the ring or a lane, and the headers of its allocations.
const ENTRY_OVERHEAD_BYTES: usize = 128;

#[derive(Default)]
pub(super) struct Lanes {
    rules: EvictionRules,
    lanes: BTreeMap<KeyScope, Lane>,
    common: Lane,
    /// The databases that have a lane.
    databases: [bool; Database::COUNT],
    /// Whether the store may have marked the next events by other rules than these.
    has_new_rules: bool,
    bytes: u64,
}

#[derive(Default)]
struct Lane {
    entries: VecDeque<(u64, Arc<Events>)>,
    /// The first index from which no event is missing.
    floor: u64,
    bytes: u64,
}

/// The events of one rule.
pub(super) struct RuleEvents<'a>([&'a Lane; 2]);

/// A lane up to some index, for the next start.
pub(crate) struct SavedLane {
    pub(crate) scope: KeyScope,
    pub(crate) floor: u64,
    pub(crate) entries: Vec<(u64, Arc<Events>)>,
}

impl Lane {
    /// The entries from `index` on.
    fn since(&self, index: u64) -> impl DoubleEndedIterator<Item = &(u64, Arc<Events>)> {
        self.entries.range(self.entries.partition_point(|(found, _)| *found < index)..)
    }

    /// Returns the bytes that it has gained.
    fn push(&mut self, index: u64, events: Events) -> u64 {
        // The memento could not tell such an event from one that never had a value.
        if events.headers().iter().any(Header::lacks_value) {
            self.floor = index + 1;
            return 0;
        }
        let bytes = cost(&events);
        self.bytes += bytes;
        self.entries.push_back((index, Arc::new(events)));
        bytes
    }

    /// Removes the oldest entry.
    fn pop(&mut self) -> Option<Arc<Events>> {
        let (oldest, events) = self.entries.pop_front()?;
        self.floor = self.floor.max(oldest + 1);
        self.bytes -= cost(&events);
        Some(events)
    }
}

impl<'a> RuleEvents<'a> {
    /// The first entry from `index` on.
    pub(super) fn seek(&self, index: u64) -> Option<&'a (u64, Arc<Events>)> {
        self.0.into_iter().filter_map(|lane| lane.since(index).next()).min_by_key(|(found, _)| *found)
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
        if self.lanes.is_empty() {
            self.common = Lane::default();
        }
        self.databases =
            Database::EACH.map(|database| self.lanes.keys().any(|scope| scope.has_database(database)));
        self.bytes = self.lanes.values().map(|lane| lane.bytes).sum::<u64>() + self.common.bytes;
        self.rules = rules.clone();
        self.has_new_rules = true;
    }

    /// The lanes that reach back to the entry at `index`, without the later entries. Each gets a copy of the newest entries of
    /// the common lane, and these copies together take at most `max_bytes`.
    pub(super) fn save(&self, index: u64, max_bytes: u64) -> Vec<SavedLane> {
        let is_saved = |(found, _): &&(u64, Arc<Events>)| *found <= index;
        let mut bytes = 0;
        let left_out = self.common.entries.iter().filter(is_saved).rfind(|(_, events)| {
            bytes += cost(events) * self.lanes.len() as u64;
            bytes > max_bytes
        });
        let common_floor = left_out.map_or(0, |(found, _)| found + 1).max(self.common.floor);
        let save = |(scope, lane): (&KeyScope, &Lane)| {
            let floor = lane.floor.max(common_floor);
            let both = lane.since(floor).chain(self.common.since(floor));
            let mut entries: Vec<_> = both.filter(is_saved).cloned().collect();
            entries.sort_by_key(|(found, _)| *found);
            SavedLane { scope: scope.clone(), floor, entries }
        };
        self.lanes.iter().map(save).filter(|saved| saved.floor <= index).collect()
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

    /// The lanes that have all events from `index` on of the keys with a prefix.
    pub(super) fn covering(&self, database: Database, prefix: &[u8], index: u64) -> Option<RuleEvents<'_>> {
        let lanes = [self.lanes.get(self.rules.sole_scope(database, prefix)?)?, &self.common];
        lanes.iter().all(|lane| lane.floor <= index).then_some(RuleEvents(lanes))
    }

    /// The entries from `index` on of all lanes with keys of a prefix. `None` if one is missing, or if the lanes follow other
    /// rules than these.
    pub(super) fn protected_since(
        &self,
        rules: &EvictionRules,
        database: Database,
        prefix: &[u8],
        index: u64,
    ) -> Option<Vec<(u64, Arc<Events>)>> {
        let lanes = rules.protecting(database, prefix).map(|scope| self.lanes.get(scope));
        let lanes: Vec<&Lane> = lanes.chain([Some(&self.common)]).collect::<Option<_>>()?;
        let is_whole = self.rules == *rules && lanes.iter().all(|lane| lane.floor <= index);
        is_whole.then(|| lanes.iter().flat_map(|lane| lane.since(index)).cloned().collect())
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
        if candidates.is_empty() || self.lanes.is_empty() {
            return;
        }
        let mut flushes = Vec::new();
        let mut by_scope = BTreeMap::<&KeyScope, Vec<usize>>::new();
        for &ordinal in candidates {
            let header = &events.headers()[ordinal];
            if header.cause == Cause::Clear {
                flushes.extend(self.databases[header.database.index()].then_some(ordinal));
            } else if let Some(scope) = self.rules.scope(header.database, events.key(header)) {
                by_scope.entry(scope).or_default().push(ordinal);
            }
        }
        by_scope.retain(|scope, _| self.lanes.contains_key(*scope));
        let ends = events.transaction_ends();
        if flushes.is_empty() {
            for (scope, ordinals) in by_scope {
                let Some(lane) = self.lanes.get_mut(scope) else { continue };
                self.bytes += lane.push(index, events.select(ordinals, &ends));
            }
        } else {
            let mut ordinals: Vec<_> = by_scope.into_values().flatten().chain(flushes).collect();
            ordinals.sort_unstable();
            self.bytes += self.common.push(index, events.select(ordinals, &ends));
        }
        self.trim(max_bytes, dropped);
    }

    fn trim(&mut self, max_bytes: u64, dropped: &mut Vec<Arc<Events>>) {
        if self.bytes <= max_bytes {
            return;
        }
        let mut lanes: Vec<_> = self.lanes.values_mut().chain([&mut self.common]).collect();
        let mut sizes: BinaryHeap<_> = lanes.iter().enumerate().map(|(at, lane)| (lane.bytes, at)).collect();
        while self.bytes > max_bytes
            && let Some((_, largest)) = sizes.pop()
            && let Some(events) = lanes[largest].pop()
        {
            self.bytes -= cost(&events);
            sizes.push((lanes[largest].bytes, largest));
            dropped.push(events);
        }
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
