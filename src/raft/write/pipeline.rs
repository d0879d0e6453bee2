//! [`Pipeline`]: the entries that this leader has in flight, for the rounds that overlap them.
//!
//! Apply rejects such a round if its premises fail, and then every round on top of it. Their batches are sent again. Rounds
//! do not overlap for a while afterwards, so each batch gets through.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use tokio::time::{Duration, Instant};

use crate::engine::store::{Footprint, Unapplied};
use crate::raft::pending::InFlightSlot;
use crate::raft::replica::Replica;

const PAUSE_AFTER_REJECTION: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Pipeline {
    /// In the order of the log.
    entries: VecDeque<Proposed>,
    /// The next round must overlap nothing.
    pub(super) must_drain: bool,
    paused_until: Option<Instant>,
}

struct Proposed {
    /// Lives until the entry has applied or failed.
    flight: Weak<()>,
    /// `None` for a large entry.
    bytes: Option<Bytes>,
    footprint: OnceLock<Option<Arc<Footprint>>>,
    round: Option<u64>,
}

impl Pipeline {
    /// Adds the next entry. `round` is as in [`Unapplied`].
    pub(super) fn push(&mut self, bytes: &Bytes, place: &InFlightSlot, round: Option<u64>) {
        let bytes = (bytes.len() <= Footprint::MAX_ENTRY_BYTES).then(|| bytes.clone());
        self.entries.push_back(Proposed { flight: place.watch(), bytes, footprint: OnceLock::new(), round });
    }

    /// Forgets the entries that have ended.
    pub(super) fn advance(&mut self, replica: &Replica) {
        while let Some(ended) = self.entries.pop_front_if(|entry| entry.flight.strong_count() == 0) {
            if ended.round.is_some_and(|round| replica.read().registry().rounds <= round) {
                self.paused_until = Some(Instant::now() + PAUSE_AFTER_REJECTION);
            }
        }
    }

    /// The entries in flight, if a round may overlap them.
    pub(super) fn unapplied(&self, replica: &Replica) -> Option<Vec<Unapplied>> {
        if self.must_drain || self.paused_until > Some(Instant::now()) {
            return None;
        }
        let entries: Option<_> = self.entries.iter().map(Proposed::unapplied).collect();
        entries.filter(|_| replica.read().has_headroom())
    }
}

impl Proposed {
    fn unapplied(&self) -> Option<Unapplied> {
        let footprint = self.footprint.get_or_init(|| Footprint::of(self.bytes.as_ref()?).map(Arc::new));
        Some(Unapplied { footprint: footprint.clone()?, round: self.round })
    }
}
