//! [`Lines`]: the clients of this node that wait for elements of keys in other shards.
//!
//! A change of a key wakes the first client of each of its lines. A client that leaves while it is awake wakes the next.
//! Its command decides, on the leader of the key, so a needless wake-up costs only an attempt.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::model::{Database, Demand, Key, Kind, Timestamp};

/// The position in a line: the start of the wait, then a serial number.
type Ticket = (Timestamp, u64);

/// Tells the lines of one name apart. The last part is a consumer group, or the serial number of a reader that takes
/// nothing away.
type Lane = (Database, Kind, Result<Arc<[u8]>, u64>);

type Line = BTreeMap<Ticket, Arc<Signal>>;

#[derive(Default)]
pub(crate) struct Lines {
    /// By the name of the key, which is all that another shard reports.
    lines: Mutex<HashMap<Bytes, BTreeMap<Lane, Line>>>,
    next_serial: AtomicU64,
}

#[derive(Default)]
struct Signal {
    is_awake: AtomicBool,
    /// Set from the time that the client notices a change until its command has found nothing.
    is_due: AtomicBool,
    notify: Notify,
}

/// A client's place in the lines of its keys.
pub(crate) struct Place {
    lines: Arc<Lines>,
    lanes: Vec<(Bytes, Lane)>,
    ticket: Ticket,
    signal: Arc<Signal>,
}

impl Signal {
    fn is_active(&self) -> bool {
        self.is_awake.load(Ordering::Acquire) || self.is_due.load(Ordering::Acquire)
    }
}

impl Lines {
    /// Lines a client up. It is due until it parks.
    pub(super) fn enter(self: &Arc<Lines>, demands: &[(Key, Demand)], since: Timestamp) -> Place {
        let ticket = (since, self.next_serial.fetch_add(1, Ordering::Relaxed));
        let signal = Arc::new(Signal { is_due: true.into(), ..Signal::default() });
        let lane = |(key, demand): &(Key, Demand)| {
            let last = match demand {
                Demand::Elements(_) => Ok(Arc::default()),
                Demand::Undelivered(group) => Ok(Arc::clone(group)),
                Demand::After(_) => Err(ticket.1),
            };
            // A copy, because a line may outlive the request that it would keep in memory.
            (Bytes::copy_from_slice(key.as_bytes()), (key.database(), demand.kind(), last))
        };
        let lanes: Vec<_> = demands.iter().map(lane).collect();
        let mut lines = self.lines.lock();
        for (name, lane) in lanes.iter().cloned() {
            lines.entry(name).or_default().entry(lane).or_default().insert(ticket, Arc::clone(&signal));
        }
        Place { lines: Arc::clone(self), lanes, ticket, signal }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.lock().is_empty()
    }

    /// Whether the first client that waits for a list or a sorted set with this key is awake. `None` if none waits.
    pub(super) fn is_first_awake(&self, key: &Key) -> Option<bool> {
        let lines = self.lines.lock();
        let is_for_key = |(database, kind, _): &Lane| *database == key.database() && *kind != Kind::Stream;
        let lanes = lines.get(key.as_bytes())?.iter().filter(|(lane, _)| is_for_key(lane));
        lanes.filter_map(|(_, line)| line.values().next()).map(|first| first.is_active()).max()
    }

    /// Wakes the lines of a changed key. An empty name stands for all keys.
    pub(super) fn wake(&self, name: &[u8]) {
        if name.is_empty() {
            return self.wake_if(|_| true);
        }
        self.lines.lock().get(name).into_iter().flat_map(BTreeMap::values).for_each(wake_first);
    }

    pub(super) fn wake_if(&self, is_wanted: impl Fn(&[u8]) -> bool) {
        let lines = self.lines.lock();
        lines
            .iter()
            .filter(|(name, _)| is_wanted(name))
            .flat_map(|(_, lanes)| lanes.values())
            .for_each(wake_first);
    }
}

impl Place {
    /// Whether its command should run now. A change during that attempt makes it due again.
    pub(crate) fn is_due(&mut self) -> bool {
        if self.signal.is_awake.load(Ordering::Acquire) {
            // In this order, so that one of the two is always set.
            self.signal.is_due.store(true, Ordering::Release);
            self.signal.is_awake.swap(false, Ordering::AcqRel);
        }
        !self.is_dormant()
    }

    pub(crate) fn is_dormant(&self) -> bool {
        !self.signal.is_due.load(Ordering::Acquire)
    }

    /// Waits for the next change, after its command has found nothing.
    pub(crate) fn park(&mut self) {
        self.signal.is_due.store(false, Ordering::Release);
    }

    /// Waits until [`Place::is_due`] may have changed. Cancel safe.
    pub(crate) async fn changed(&self) {
        self.signal.notify.notified().await;
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut lines = self.lines.lines.lock();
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
