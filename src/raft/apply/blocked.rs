//! The clients of this node that wait for elements, in a line for each key.
//!
//! Only the first of a line is due, and only while this node's store has elements for it. When it leaves, the next one
//! is woken. So a push wakes the waiters one after the other, in their order, and idle waiters cause no work.
//!
//! Nothing here is replicated. A wake-up is a hint: the waiter's command decides, on the leader.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::model::{Cause, Key, Kind};
use crate::store::Events;

/// All lines.
#[derive(Default)]
pub(crate) struct Blocked {
    lines: Mutex<HashMap<(Key, Kind), Line>>,
    next_ticket: AtomicU64,
}

/// The parked waiters of one key, by their tickets.
#[derive(Default)]
struct Line(BTreeMap<u64, Arc<Notify>>);

/// The number of elements of a key in this node's store.
type Length = Box<dyn Fn(&Key, Kind) -> usize + Send + Sync>;

/// A place in the lines of some keys. Dropping it wakes the next waiters.
pub(crate) struct Waiter {
    blocked: Arc<Blocked>,
    keys: Vec<(Key, Kind)>,
    length: Length,
    ticket: u64,
    /// For each key, the waiters that were parked when this one arrived.
    predecessors: Vec<usize>,
    is_parked: bool,
    signal: Arc<Notify>,
}

impl Line {
    fn wake(&self) {
        self.0.values().take(1).for_each(|signal| signal.notify_one());
    }
}

impl Blocked {
    /// Wakes the waiters of the collections that an entry has changed. The store must show the changes already.
    pub(super) fn wake(&self, events: &Events) {
        let lines = self.lines.lock();
        if lines.is_empty() {
            return;
        }
        for header in events
            .headers()
            .iter()
            .filter(|header| header.kind != Kind::String && header.cause != Cause::Clear)
        {
            let Ok(key) = Key::new(events.shared_key(header)) else { continue };
            lines.get(&(key.in_database(header.database), header.kind)).into_iter().for_each(Line::wake);
        }
    }

    /// Wakes all lines, after a snapshot has replaced the store.
    pub(super) fn wake_all(&self) {
        self.lines.lock().values().for_each(Line::wake);
    }
}

impl Waiter {
    pub(crate) fn new(
        blocked: Arc<Blocked>,
        keys: impl Iterator<Item = Key>,
        kind: Kind,
        length: Length,
    ) -> Waiter {
        // Copies, because a line may outlive the request that it would keep in memory.
        let copy =
            |key: Key| Some((Key::new(key.as_bytes().to_vec()).ok()?.in_database(key.database()), kind));
        let keys: Vec<_> = keys.filter_map(copy).collect();
        let (ticket, signal) =
            (blocked.next_ticket.fetch_add(1, Ordering::Relaxed), Arc::<Notify>::default());
        let lines = blocked.lines.lock();
        let predecessors = keys.iter().map(|key| lines.get(key).map_or(0, |line| line.0.len())).collect();
        drop(lines);
        Waiter { blocked, keys, length, ticket, predecessors, is_parked: false, signal }
    }

    /// Whether earlier clients wait for one of its keys.
    pub(crate) fn has_predecessors(&self) -> bool {
        self.predecessors.iter().any(|count| *count > 0)
    }

    /// Whether its command should run now. The first run waits only if earlier clients need all elements there are.
    pub(crate) fn is_due(&self) -> bool {
        let lengths = self.keys.iter().map(|key| (key, (self.length)(&key.0, key.1)));
        let mut filled = lengths.zip(&self.predecessors).filter(|((_, length), _)| *length > 0);
        if self.is_parked {
            return filled.any(|((key, _), _)| self.is_first(key));
        }
        // Predecessors that have left count too: a follower may not have applied their pops yet.
        !self.has_predecessors()
            || filled.map(|((_, length), predecessors)| length > *predecessors).max().unwrap_or(true)
    }

    /// Takes its place in the lines, after its command has found nothing or was not due.
    pub(crate) fn park(&mut self) {
        if std::mem::replace(&mut self.is_parked, true) {
            return;
        }
        let mut lines = self.blocked.lines.lock();
        for key in &self.keys {
            lines.entry(key.clone()).or_default().0.insert(self.ticket, Arc::clone(&self.signal));
        }
        // Elements may have come while it was in no line.
        self.signal.notify_one();
    }

    /// Waits until [`Waiter::is_due`] may have changed. Misses no change since the last call.
    pub(crate) async fn changed(&self) {
        self.signal.notified().await;
    }

    fn is_first(&self, key: &(Key, Kind)) -> bool {
        self.blocked.lines.lock().get(key).and_then(|line| line.0.keys().next()) == Some(&self.ticket)
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let mut lines = self.blocked.lines.lock();
        for key in &self.keys {
            let Some(line) = lines.get_mut(key) else { continue };
            if line.0.remove(&self.ticket).is_some() {
                line.wake();
            }
            if line.0.is_empty() {
                lines.remove(key);
            }
        }
    }
}
