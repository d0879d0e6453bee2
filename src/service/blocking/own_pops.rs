//! [`OwnPops`]: the fate of this process's blocking pops, until the shards that hold them have been told.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant};

use crate::model::{HashSlot, PopId, Receipts};

/// A node renews a pop whose reply is still on the way after this time.
const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);

/// The time that a worker has to record its job. Celery writes it to a hash, and drops it if that write fails.
const CONFIRMATION_DELAY: Duration = Duration::from_millis(100);

/// The most pops in one report.
pub(crate) const MAX_REPORTED: usize = 4_096;

/// The pops of this process that a store may hold.
#[derive(Default)]
pub(crate) struct OwnPops {
    table: Mutex<Table>,
    pub(crate) has_report: Notify,
}

#[derive(Default)]
struct Table {
    pops: BTreeMap<PopId, (HashSlot, Fate)>,
    last_sequence: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Its reply is on the way. It was begun or renewed at this time.
    Open(Instant),
    /// Its reply was written at this time, and its client has not come back for more.
    Delivered(Instant),
    Confirmed,
    Returned,
}

/// One attempt of a blocking pop. Dropping it returns the elements.
pub(crate) struct OpenPop {
    pops: Arc<OwnPops>,
    pub(crate) id: PopId,
    slot: HashSlot,
}

impl OpenPop {
    /// Call it once the reply is written to the socket.
    pub(crate) fn note_delivery(self) {
        self.end(Fate::Delivered(Instant::now()));
    }

    /// Call it if the attempt has certainly removed nothing.
    pub(crate) fn cancel(self) {
        self.suspend();
    }

    /// Reports nothing for it while its attempt is parked.
    pub(super) fn suspend(&self) {
        self.pops.table.lock().pops.remove(&self.id);
    }

    /// Call it once that attempt may have run.
    pub(super) fn resume(self) -> OpenPop {
        self.pops.table.lock().pops.insert(self.id, (self.slot, Fate::Open(Instant::now())));
        self
    }

    fn end(&self, fate: Fate) {
        if let Some((_, open @ Fate::Open(_))) = self.pops.table.lock().pops.get_mut(&self.id) {
            *open = fate;
            if fate == Fate::Returned {
                self.pops.has_report.notify_one();
            }
        }
    }
}

impl Drop for OpenPop {
    fn drop(&mut self) {
        self.end(Fate::Returned);
    }
}

impl OwnPops {
    pub(crate) fn begin(self: &Arc<Self>, node: u64, boot: u64, slot: HashSlot) -> OpenPop {
        let mut table = self.table.lock();
        table.last_sequence += 1;
        let id = PopId { node, boot, sequence: table.last_sequence };
        table.pops.insert(id, (slot, Fate::Open(Instant::now())));
        OpenPop { pops: Arc::clone(self), id, slot }
    }

    /// Confirms a delivered pop at once.
    pub(crate) fn confirm(&self, id: PopId) {
        if let Some((_, fate @ Fate::Delivered(_))) = self.table.lock().pops.get_mut(&id) {
            *fate = Fate::Confirmed;
            self.has_report.notify_one();
        }
    }

    pub(crate) fn has_delivered(&self) -> bool {
        self.table.lock().pops.values().any(|(_, fate)| matches!(fate, Fate::Delivered(_)))
    }

    /// Gives all delivered pops this fate.
    pub(crate) fn end_delivered(&self, end: Fate) {
        let mut table = self.table.lock();
        table
            .pops
            .values_mut()
            .filter(|(_, fate)| matches!(fate, Fate::Delivered(_)))
            .for_each(|(_, fate)| *fate = end);
    }

    /// The pops that need a report. The latest comes first, so that returns restore the order of a list.
    pub(crate) fn due(&self) -> Vec<(PopId, HashSlot, Fate)> {
        let table = self.table.lock();
        let is_due = |fate: &Fate| match fate {
            Fate::Open(since) => since.elapsed() >= RENEWAL_INTERVAL,
            Fate::Delivered(since) => since.elapsed() >= CONFIRMATION_DELAY,
            Fate::Confirmed | Fate::Returned => true,
        };
        let due = table.pops.iter().filter(|(_, (_, fate))| is_due(fate)).take(MAX_REPORTED);
        let mut due: Vec<_> = due.map(|(id, (slot, fate))| (*id, *slot, *fate)).collect();
        due.reverse();
        if due.len() == MAX_REPORTED {
            self.has_report.notify_one();
        }
        due
    }

    pub(crate) fn note_reported(&self, receipts: &Receipts) {
        let mut table = self.table.lock();
        receipts.confirmed.iter().chain(&receipts.returned).for_each(|id| _ = table.pops.remove(id));
        for id in &receipts.renewed {
            if let Some((_, Fate::Open(since))) = table.pops.get_mut(id) {
                *since = Instant::now();
            }
        }
    }
}
