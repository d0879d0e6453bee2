//! The clients of this node that wait for elements, in a line for each key.
//!
//! Only the first of a line is due, and only while this node's store has elements for it. When it leaves, the next one
//! is woken. So a push wakes the waiters one after the other, in their order, and idle waiters cause no work.
//!
//! A stream has a line for each consumer group. XREAD takes nothing away, so each of its waiters has a line of its own.
//!
//! Nothing here is replicated. A wake-up is a hint: the waiter's command decides, on the leader.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::model::{Cause, Demand, Key, Kind, Timestamp};
use crate::store::Events;

/// All lines.
#[derive(Default)]
pub(crate) struct Blocked {
    lines: Mutex<HashMap<(Key, Kind), BTreeMap<Lane, Line>>>,
    next_ticket: AtomicU64,
    last_arrival: AtomicU64,
}

/// The position in a line: the start of the wait, then a serial number. The leader sorts waiters by their start too.
type Ticket = (Timestamp, u64);

#[derive(Default)]
struct Signal {
    notify: Notify,
    /// Set when an entry changes a key in whose line the waiter is the first.
    saw_change: AtomicBool,
}

/// Tells the lines of one key apart.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Lane {
    Common,
    Group(Arc<[u8]>),
    /// The line of the waiter with this ticket.
    Own(Ticket),
}

/// One key of a waiter.
struct Place {
    key: (Key, Kind),
    lane: Lane,
    demand: Demand,
    /// The waiters that were parked when this one arrived.
    predecessors: usize,
}

/// The parked waiters that compete for the same elements, by their tickets.
#[derive(Default)]
struct Line(BTreeMap<Ticket, Arc<Signal>>);

/// The number of elements that a key in this node's store has for a demand.
type Supply = Box<dyn Fn(&Key, &Demand) -> usize + Send + Sync>;

/// A place in the lines of some keys. Dropping it wakes the next waiters.
pub(crate) struct Waiter {
    blocked: Arc<Blocked>,
    places: Vec<Place>,
    supply: Supply,
    ticket: Ticket,
    is_parked: bool,
    signal: Arc<Signal>,
}

impl Line {
    fn wake(&self) {
        self.0.values().take(1).for_each(|signal| signal.notify.notify_one());
    }

    fn wake_for_change(&self) {
        self.0.values().take(1).for_each(|signal| signal.saw_change.store(true, Ordering::Relaxed));
        self.wake();
    }
}

impl Blocked {
    /// The start of a wait at `now`. A follower's estimate of the time can go back, but its waiters keep their order.
    pub(crate) fn arrival(&self, now: Timestamp) -> Timestamp {
        Timestamp(self.last_arrival.fetch_max(now.0, Ordering::Relaxed)).max(now)
    }

    /// The types among lists and sorted sets for which clients wait at this key.
    pub(crate) fn awaited(&self, key: &Key) -> impl Iterator<Item = Kind> + use<> {
        let lines = self.lines.lock();
        let awaited = |kind| (!lines.is_empty() && lines.contains_key(&(key.clone(), kind))).then_some(kind);
        [Kind::List, Kind::SortedSet].map(awaited).into_iter().flatten()
    }

    /// Wakes the waiters of the collections that an entry has changed. The store must show the changes already.
    pub(super) fn wake(&self, events: &Events) {
        let lines = self.lines.lock();
        if lines.is_empty() {
            return;
        }
        if events.headers().iter().any(|header| header.cause == Cause::Clear) {
            // The consumers of a removed group must get their error.
            return lines.values().flat_map(BTreeMap::values).for_each(Line::wake);
        }
        let mut woken = BTreeSet::new();
        for header in events.headers().iter().filter(|header| header.kind != Kind::String) {
            let Ok(key) = Key::new(events.shared_key(header)) else { continue };
            let lanes = lines.get(&(key.in_database(header.database), header.kind));
            // An entry may change one stream thousands of times, and each XREAD has a line of its own.
            let is_new = |_: &_| woken.insert((header.database, header.kind as u8, events.key(header)));
            lanes.filter(is_new).into_iter().flat_map(BTreeMap::values).for_each(Line::wake_for_change);
        }
    }

    /// Wakes all lines, after a snapshot has replaced the store.
    pub(super) fn wake_all(&self) {
        self.lines.lock().values().flat_map(BTreeMap::values).for_each(Line::wake);
    }
}

impl Waiter {
    pub(crate) fn new(
        blocked: Arc<Blocked>,
        demands: Vec<(Key, Demand)>,
        since: Timestamp,
        supply: Supply,
    ) -> Waiter {
        let ticket = (since, blocked.next_ticket.fetch_add(1, Ordering::Relaxed));
        let lines = blocked.lines.lock();
        let place = |(key, demand): (Key, Demand)| {
            // A copy, because a line may outlive the request that it would keep in memory.
            let key = (Key::new(key.as_bytes().to_vec()).ok()?.in_database(key.database()), demand.kind());
            let lane = match &demand {
                Demand::Elements(_) => Lane::Common,
                Demand::After(_) => Lane::Own(ticket),
                Demand::Undelivered(group) => Lane::Group(Arc::clone(group)),
            };
            let predecessors =
                lines.get(&key).and_then(|lanes| lanes.get(&lane)).map_or(0, |line| line.0.len());
            Some(Place { key, lane, demand, predecessors })
        };
        let places = demands.into_iter().filter_map(place).collect();
        drop(lines);
        Waiter { blocked, places, supply, ticket, is_parked: false, signal: Arc::default() }
    }

    /// Whether earlier clients wait for one of its keys.
    pub(crate) fn has_predecessors(&self) -> bool {
        self.places.iter().any(|place| place.predecessors > 0)
    }

    /// Whether its command should run now. The first run waits only if earlier clients need all elements there are.
    pub(crate) fn is_due(&self) -> bool {
        let supplies = self.places.iter().map(|place| (place, (self.supply)(&place.key.0, &place.demand)));
        let mut filled = supplies.filter(|(_, supply)| *supply > 0);
        if self.is_parked {
            return filled.any(|(place, _)| self.is_first(place));
        }
        // Predecessors that have left count too: a follower may not have applied their pops yet.
        !self.has_predecessors()
            || filled.map(|(place, supply)| supply > place.predecessors).max().unwrap_or(true)
    }

    /// Takes its place in the lines, after its command has found nothing or was not due.
    pub(crate) fn park(&mut self) {
        if std::mem::replace(&mut self.is_parked, true) {
            return;
        }
        let mut lines = self.blocked.lines.lock();
        for Place { key, lane, .. } in &self.places {
            let line = lines.entry(key.clone()).or_default().entry(lane.clone()).or_default();
            line.0.insert(self.ticket, Arc::clone(&self.signal));
        }
        // Elements may have come while it was in no line.
        self.signal.notify.notify_one();
    }

    /// Waits until [`Waiter::is_due`] may have changed. Misses no change since the last call.
    pub(crate) async fn changed(&self) {
        self.signal.notify.notified().await;
    }

    /// Whether an entry has changed a key for which it is the first waiter, since the last call.
    pub(crate) fn take_change(&self) -> bool {
        self.signal.saw_change.swap(false, Ordering::Relaxed)
    }

    /// Whether it is parked behind others in all its lines. It is woken when it becomes the first of one.
    pub(crate) fn is_behind(&self) -> bool {
        self.is_parked && !self.places.iter().any(|place| self.is_first(place))
    }

    fn is_first(&self, Place { key, lane, .. }: &Place) -> bool {
        self.blocked.lines.lock().get(key).and_then(|lanes| lanes.get(lane)?.0.keys().next())
            == Some(&self.ticket)
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let mut lines = self.blocked.lines.lock();
        for Place { key, lane, .. } in &self.places {
            let Some(lanes) = lines.get_mut(key) else { continue };
            let Some(line) = lanes.get_mut(lane) else { continue };
            if line.0.remove(&self.ticket).is_some() {
                line.wake();
            }
            if line.0.is_empty() {
                lanes.remove(lane);
            }
            if lanes.is_empty() {
                lines.remove(key);
            }
        }
    }
}
