//! [`Wakeups`]: the blocked clients of this node that watch their keys themselves, because no leader has parked their attempt.
//!
//! Those are readers of streams, which take nothing away, clients whose keys belong to another shard, and all clients under a leader
//! of version 0.7. A change of a key wakes the first client of each of its lines. A client that leaves while it is awake wakes
//! the next. Its command decides, so a needless wake-up costs only an attempt.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::engine::store::Events;
use crate::model::{Cause, Database, Demand, Key, Kind};

/// Tells the lines of one name apart. The last part is a consumer group, or the serial number of a reader that takes
/// nothing away.
type Lane = (Database, Kind, Result<Arc<[u8]>, u64>);

/// By the serial number of the turn.
type Line = BTreeMap<u64, Arc<Signal>>;

#[derive(Default)]
pub(crate) struct Wakeups {
    /// By the name of the key, which is all that another shard reports.
    lines: Mutex<HashMap<Bytes, BTreeMap<Lane, Line>>>,
}

#[derive(Default)]
struct Signal {
    is_awake: AtomicBool,
    /// Set from the time that the client notices a change until its command has found nothing.
    is_due: AtomicBool,
    notify: Notify,
}

/// A client's place in the lines of its keys.
pub(crate) struct Sleeper {
    wakeups: Arc<Wakeups>,
    lanes: Vec<(Bytes, Lane)>,
    ticket: u64,
    signal: Arc<Signal>,
}

impl Signal {
    fn is_active(&self) -> bool {
        self.is_awake.load(Ordering::Acquire) || self.is_due.load(Ordering::Acquire)
    }
}

impl Wakeups {
    /// Lines a client up. It is due until it parks.
    pub(crate) fn enter(self: &Arc<Wakeups>, demands: &[(Key, Demand)], ticket: u64) -> Sleeper {
        let signal = Arc::new(Signal { is_due: true.into(), ..Signal::default() });
        signal.notify.notify_one();
        let lane = |(key, demand): &(Key, Demand)| {
            let last = match demand {
                Demand::Elements(_) => Ok(Arc::default()),
                Demand::Undelivered(group) => Ok(Arc::clone(group)),
                Demand::After(_) => Err(ticket),
            };
            // A copy, because a line may outlive the request that it would keep in memory.
            (Bytes::copy_from_slice(key.as_bytes()), (key.database(), demand.kind(), last))
        };
        let lanes: Vec<_> = demands.iter().map(lane).collect();
        let mut lines = self.lines.lock();
        for (name, lane) in lanes.iter().cloned() {
            lines.entry(name).or_default().entry(lane).or_default().insert(ticket, Arc::clone(&signal));
        }
        Sleeper { wakeups: Arc::clone(self), lanes, ticket, signal }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.lock().is_empty()
    }

    /// Wakes the lines of the collections that an entry has changed, each once. The store must show the changes already.
    pub(crate) fn note_entry(&self, events: &Events) {
        if self.is_empty() {
            return;
        }
        let changes = events
            .headers()
            .iter()
            .filter(|header| header.kind != Kind::String || header.cause == Cause::Clear);
        let names =
            changes.map(|header| if header.cause == Cause::Clear { &[][..] } else { events.key(header) });
        BTreeSet::from_iter(names).into_iter().for_each(|name| self.wake(name));
    }

    /// Wakes the lines of a changed key. An empty name stands for all keys.
    pub(crate) fn wake(&self, name: &[u8]) {
        if name.is_empty() {
            return self.wake_if(|_| true);
        }
        self.lines.lock().get(name).into_iter().flat_map(BTreeMap::values).for_each(wake_first);
    }

    pub(crate) fn wake_if(&self, is_wanted: impl Fn(&[u8]) -> bool) {
        let lines = self.lines.lock();
        lines
            .iter()
            .filter(|(name, _)| is_wanted(name))
            .flat_map(|(_, lanes)| lanes.values())
            .for_each(wake_first);
    }
}

impl Sleeper {
    /// Whether its command should run now. A change during that attempt makes it due again.
    pub(crate) fn is_due(&mut self) -> bool {
        if self.signal.is_awake.load(Ordering::Acquire) {
            // In this order, so that one of the two is always set.
            self.signal.is_due.store(true, Ordering::Release);
            self.signal.is_awake.swap(false, Ordering::AcqRel);
        }
        self.signal.is_due.load(Ordering::Acquire)
    }

    /// Waits for the next change, after its command has found nothing.
    pub(crate) fn park(&mut self) {
        self.signal.is_due.store(false, Ordering::Release);
    }

    /// Waits until [`Sleeper::is_due`] may have changed. Cancel safe.
    pub(crate) async fn changed(&self) {
        self.signal.notify.notified().await;
    }
}

impl Drop for Sleeper {
    fn drop(&mut self) {
        let mut lines = self.wakeups.lines.lock();
        let is_awake = self.signal.is_active();
        for (name, lane) in &self.lanes {
            let Some(lanes) = lines.get_mut(name) else { continue };
            let Some(line) = lanes.get_mut(lane) else { continue };
            line.remove(&self.ticket);
            if line.is_empty() {
                lanes.remove(lane);
            } else if is_awake {
                wake_first(line);
            }
            if lanes.is_empty() {
                lines.remove(name);
            }
        }
    }
}

fn wake_first(line: &Line) {
    if let Some(signal) = line.values().next() {
        signal.is_awake.store(true, Ordering::Release);
        signal.notify.notify_one();
    }
}
