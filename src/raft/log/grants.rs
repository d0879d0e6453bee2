//! [`Grants`]: the read leases that this node has granted as the leader.
//!
//! A holder reads without asking, so no entry may commit before the holder has it. An entry commits only through the
//! acknowledgement of a follower, and [`Grants::release`] delays those. That covers replies, reads and events on all nodes.
//!
//! Invariants:
//!
//! * Each released entry is at or below the index of a running lease, or its holder has sent a receipt or an acknowledgement.
//!   A receipt needs no sync, because a holder that restarts has no lease.
//! * This node saves no vote, transfers no leadership and changes no membership while a lease runs.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep_until, timeout_at};

/// The longest lease, and so the longest time for which a holder delays a write.
pub(crate) const MAX_READ_LEASE: Duration = Duration::from_millis(250);

/// A holder that has delayed writes gets no lease for this long.
const SLOW_HOLDER_PAUSE: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Grants {
    state: Mutex<State>,
    /// Notified when a member has acknowledged entries.
    progress: Notify,
}

#[derive(Default)]
struct State {
    term: u64,
    /// The last entry whose acknowledgement raft has got.
    released: u64,
    members: BTreeMap<u64, Member>,
    suspensions: usize,
}

#[derive(Default)]
struct Member {
    /// The last entry that it has acknowledged.
    stored: u64,
    /// The last entry for which it was asked for a receipt.
    asked: u64,
    /// The last entry for which it has sent a receipt.
    received: u64,
    lease_end: Option<Instant>,
    /// The time of its last request, and the last entry that any member had then.
    mark: Option<(Instant, u64)>,
    pause_end: Option<Instant>,
}

/// No lease is granted while this lives.
pub(crate) struct Suspension<'a>(&'a Grants);

impl Grants {
    /// Grants or renews a lease until `end`. Returns the last entry that may commit without the member. `leads` tells
    /// whether the vote and the membership still allow it.
    pub(crate) fn grant(
        &self,
        id: u64,
        term: u64,
        end: Instant,
        leads: impl FnOnce() -> bool,
    ) -> Option<u64> {
        let mut state = self.state.lock();
        if !state.enter(term) || state.suspensions > 0 || !leads() {
            return None;
        }
        let newest = state.members.values().map(|member| member.stored).max()?;
        let member = state.members.get_mut(&id)?;
        member.keeps_up(newest).then(|| member.lease_end = member.lease_end.max(Some(end)))?;
        // The member may have restarted. A receipt of its last process then binds nobody, however late it arrives.
        let asked = member.asked;
        Some(state.released.max(asked))
    }

    /// Takes a member's acknowledgement of the log up to `index`, and returns when raft may count it.
    pub(crate) async fn release(&self, id: u64, term: u64, index: u64) {
        self.state.lock().note(id, term, index);
        self.progress.notify_waiters();
        loop {
            let progress = self.progress.notified();
            let Err(lease_end) = self.state.lock().try_release(term, index) else { return };
            _ = timeout_at(lease_end, progress).await;
        }
    }

    /// Whether to ask a member for a receipt for the entries up to `index`. Call it before they are sent.
    pub(crate) fn wants_receipt(&self, id: u64, term: u64, index: u64) -> bool {
        let mut state = self.state.lock();
        let is_current = state.term == term;
        let holder =
            state.members.get_mut(&id).filter(|member| is_current && member.running_lease().is_some());
        holder.map(|holder| holder.asked = holder.asked.max(index)).is_some()
    }

    /// Notes that the reads of a member allow for the entries up to `index`.
    pub(crate) fn note_receipt(&self, id: u64, term: u64, index: u64) {
        let mut state = self.state.lock();
        if state.enter(term) {
            state.members.entry(id).and_modify(|member| member.received = member.received.max(index));
        }
        drop(state);
        self.progress.notify_waiters();
    }

    pub(crate) fn is_holder(&self, id: u64) -> bool {
        self.state.lock().members.get(&id).is_some_and(|member| member.running_lease().is_some())
    }

    /// Stops granting leases, and waits until all have run out.
    pub(crate) async fn suspend(&self) -> Suspension<'_> {
        self.state.lock().suspensions += 1;
        let suspension = Suspension(self);
        let last_end = self.state.lock().members.values().filter_map(Member::running_lease).max();
        if let Some(end) = last_end {
            sleep_until(end).await;
        }
        debug_assert!(
            self.state.lock().members.values().all(|member| member.running_lease().is_none()),
            "no lease runs during a suspension"
        );
        suspension
    }
}

impl Drop for Suspension<'_> {
    fn drop(&mut self) {
        self.0.state.lock().suspensions -= 1;
    }
}

impl State {
    /// Returns false for a term that has ended.
    fn enter(&mut self, term: u64) -> bool {
        if term > self.term {
            self.term = term;
            self.released = 0;
            self.members.clear();
        }
        term == self.term
    }

    fn note(&mut self, id: u64, term: u64, index: u64) {
        if self.enter(term) {
            let member = self.members.entry(id).or_default();
            member.stored = member.stored.max(index);
        }
    }

    /// Fails with the end of a lease whose holder lacks the entry.
    fn try_release(&mut self, term: u64, index: u64) -> Result<(), Instant> {
        if term != self.term || index <= self.released {
            return Ok(());
        }
        let lagging = self.members.values().filter(|member| member.stored.max(member.received) < index);
        if let Some(end) = lagging.filter_map(Member::running_lease).min() {
            return Err(end);
        }
        self.released = index;
        Ok(())
    }
}

impl Member {
    fn running_lease(&self) -> Option<Instant> {
        self.lease_end.filter(|end| Instant::now() < *end)
    }

    /// Whether it knows all that the fastest member had at its last request.
    fn keeps_up(&mut self, newest: u64) -> bool {
        let now = Instant::now();
        let mark = self.mark.replace((now, newest)).filter(|(at, _)| now - *at < MAX_READ_LEASE);
        let is_behind = self.stored.max(self.received) < mark.map_or(newest, |(_, index)| index);
        if is_behind && self.running_lease().is_some() {
            self.pause_end = Some(now + SLOW_HOLDER_PAUSE);
        }
        !is_behind && self.pause_end.is_none_or(|end| end <= now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a holder restarts while its receipt is on the way. Its next lease covers the entry of that receipt.
    #[tokio::test(start_paused = true)]
    async fn a_lease_covers_the_receipts_that_may_still_arrive() {
        let grants = Grants::default();
        let grant = || grants.grant(2, 1, Instant::now() + MAX_READ_LEASE, || true);
        grants.release(2, 1, 5).await;
        assert!(!grants.wants_receipt(2, 1, 6));
        assert_eq!(grant(), Some(5));
        assert!(grants.wants_receipt(2, 1, 7));
        assert_eq!(grant(), Some(7));
    }
}
