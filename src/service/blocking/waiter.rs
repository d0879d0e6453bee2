//! [`Waiter`]: a blocked client between its attempts.
//!
//! The leader of its shard parks an attempt that finds nothing, and later serves or calls it. Without that, the client watches
//! its keys, and makes a new attempt after each change.
//!
//! Invariants:
//!
//! * An attempt that this node has parked is withdrawn, or its outcome is awaited. So no timeout hides its pop.
//! * Another node serves only a held pop. If the client does not wait for that outcome, the pop is returned.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::runtime::Handle;
use tokio::time::timeout;

use super::clients::{BlockedClients, send};
use super::own_pops::OpenPop;
use crate::engine::commands::{Parking, Replies, Terms, Turn, Wait};
use crate::model::{Demand, Key, Principal, Shard};
use crate::platform::boxed::boxed;
use crate::raft::{Parked, Sleeper, Unparked};
use crate::service::context::Seat;

/// After this time, the leader has to find out by itself that a client has left.
const LEAVE_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) struct Waiter<'a> {
    clients: &'a BlockedClients,
    demands: Vec<(Key, Demand)>,
    turn: Turn,
    /// Whether it takes elements away, and whether time alone can give it some.
    competes: bool,
    polls: bool,
    /// The layout of the map by which it has found `shards`.
    layout: u64,
    /// The owners of its keys. `None` stands for this node's shard.
    shards: Vec<Option<Shard>>,
    /// Whether their leaders may have a place for it.
    has_place: bool,
    parked: Option<Parked>,
    /// The pop of its last parked attempt, until the outcome of that is known.
    pop: Option<OpenPop>,
    /// Set while it watches the keys of this shard, and those of others.
    here: Option<Sleeper>,
    elsewhere: Option<Sleeper>,
    has_attempted: bool,
}

/// The reason why a waiter wakes.
pub(crate) enum Woken {
    /// The leader has run its attempt.
    Served(Box<Replies>, Option<OpenPop>),
    /// The leader may have run it, and no store holds the elements.
    Lost,
    /// It may be [due](Waiter::is_due).
    Changed,
}

impl<'a> Waiter<'a> {
    /// `competes` tells whether its command takes elements away.
    pub(crate) fn new(clients: &'a BlockedClients, wait: Wait, competes: bool) -> Waiter<'a> {
        let mut waiter = Waiter {
            clients,
            demands: wait.demands,
            turn: clients.node.waiters().next_turn(wait.timeout),
            competes,
            polls: wait.poll_interval.is_some(),
            layout: 0,
            shards: Vec::new(),
            has_place: false,
            parked: None,
            pop: None,
            here: None,
            elsewhere: None,
            has_attempted: false,
        };
        waiter.find_shards();
        waiter
    }

    /// Whether its keys may belong to other shards now. It then has to [leave](Waiter::leave), and to find them again.
    pub(crate) fn has_moved(&self) -> bool {
        self.layout != self.clients.shards.layout()
    }

    /// Finds the owners of its keys, and watches the keys unless it can be parked. It is due afterwards.
    pub(crate) fn find_shards(&mut self) {
        let BlockedClients { node, shards, hub, .. } = self.clients;
        (self.layout, self.has_attempted) = (shards.layout(), false);
        (self.shards, self.here, self.elsewhere) = (vec![None], None, None);
        let mut here = &self.demands[..];
        let divided: (Vec<_>, Vec<_>);
        if let Some(map) = node.is_sharded().then(|| shards.known()).flatten() {
            divided = here.iter().cloned().partition(|(key, _)| shards.is_own(map.owner_of(key)));
            here = &divided.0;
            self.shards.truncate(here.len());
            for owner in divided.1.iter().map(|(key, _)| map.owner_of(key)) {
                if !self.shards.iter().flatten().any(|known| known.id == owner.id) {
                    self.shards.push(Some(owner.clone()));
                }
            }
            self.elsewhere =
                (!divided.1.is_empty()).then(|| hub.wait_elsewhere(&map, &divided.1, self.turn.serial));
        }
        if !here.is_empty() && !self.may_park() {
            self.here = Some(node.waiters().watch(here, self.turn.serial));
        }
    }

    fn may_park(&self) -> bool {
        self.competes && !self.polls && self.elsewhere.is_none()
    }

    pub(crate) fn is_parked(&self) -> bool {
        self.parked.is_some()
    }

    /// Whether its command should run now.
    pub(crate) fn is_due(&mut self) -> bool {
        if self.here.is_none() && self.elsewhere.is_none() {
            return !self.is_parked();
        }
        let is_due_elsewhere = self.elsewhere.as_mut().is_some_and(Sleeper::is_due);
        if !self.here.as_mut().is_some_and(Sleeper::is_due) {
            return is_due_elsewhere;
        }
        // A reader is not woken by the writes of consumer groups.
        let has_supply = |demand| self.clients.node.waiters().has_supply(demand);
        let is_due_here = self.competes || !self.has_attempted || self.demands.iter().any(has_supply);
        self.here.iter_mut().filter(|_| !is_due_here).for_each(Sleeper::park);
        is_due_here || is_due_elsewhere
    }

    /// Completes the terms of an attempt. Returns the seat that its requester needs, if the leader may park it.
    pub(crate) fn begin_attempt(&mut self, terms: &mut Terms, is_last: bool, is_whole: bool) -> Option<Seat> {
        self.has_place |= self.competes;
        terms.turn = self.competes.then_some(self.turn);
        terms.parking = if is_last { Parking::Nothing } else { Parking::Place };
        (self.may_park() && is_whole && !is_last).then(Seat::default)
    }

    /// Takes the replies to an attempt, and its pop if the leader has parked it.
    pub(crate) fn end_attempt(
        &mut self,
        replies: &Replies,
        is_last: bool,
        seat: Option<Seat>,
        pop: &mut Option<OpenPop>,
    ) {
        settle(self.pop.take(), replies.had_place);
        self.has_place &= self.shards.len() > 1 || replies.len() == 0 || replies.is_null() && !is_last;
        self.parked = seat.and_then(|seat| seat.lock().take());
        if self.is_parked() {
            self.here = None;
            self.pop = pop.take().inspect(OpenPop::suspend);
        }
    }

    /// Waits for the next change, after its command has found nothing. If it has not watched its keys so far, it begins that now,
    /// and is due once more.
    pub(crate) fn rest(&mut self) {
        self.has_attempted = true;
        self.here.iter_mut().chain(&mut self.elsewhere).for_each(Sleeper::park);
        if !self.is_parked() && self.here.is_none() && self.elsewhere.is_none() {
            self.here = Some(self.clients.node.waiters().watch(&self.demands, self.turn.serial));
        }
    }

    /// Cancel safe.
    pub(crate) async fn woken(&mut self) -> Woken {
        if let Some(parked) = &mut self.parked {
            let outcome = parked.outcome().await;
            return self.take(outcome);
        }
        match (&self.here, &self.elsewhere) {
            (Some(here), Some(elsewhere)) => tokio::select! {
                () = here.changed() => {}
                () = elsewhere.changed() => {}
            },
            (Some(only), None) | (None, Some(only)) => only.changed().await,
            (None, None) => pending().await,
        }
        Woken::Changed
    }

    fn take(&mut self, outcome: Unparked) -> Woken {
        let was_here = self.parked.take().is_some_and(|parked| parked.is_here());
        match outcome {
            Unparked::Served(replies) if !replies.is_null() => {
                self.has_place = false;
                self.clients.counters.evaluated(&replies.counts);
                return Woken::Served(replies, self.pop.take().map(OpenPop::resume));
            }
            Unparked::Served(_) | Unparked::Called => self.pop = None,
            Unparked::Unknown if was_here && self.pop.is_none() => return Woken::Lost,
            // The next attempt, or the leave, returns a held pop.
            Unparked::Unknown => {}
        }
        Woken::Changed
    }

    /// Stops waiting for its parked attempt. The place of another node stays until the next attempt, or the leave.
    pub(crate) async fn unpark(&mut self) -> Woken {
        let Some(parked) = &mut self.parked else { return Woken::Changed };
        let outcome = if parked.withdraw() {
            self.has_place = false;
            Some(Unparked::Called)
        } else if parked.is_here() && self.clients.failover.check_quorum().is_ok() {
            timeout(self.clients.config.request_timeout, parked.outcome()).await.ok()
        } else {
            parked.outcome().now_or_never()
        };
        self.take(outcome.unwrap_or(Unparked::Unknown))
    }

    /// As [`Waiter::unpark`], and ends the place of a parked attempt.
    pub(crate) async fn leave(&mut self) -> Woken {
        let was_parked = self.is_parked();
        let woken = self.unpark().await;
        match self.withdrawal() {
            Some(withdrawal) if was_parked && self.clients.failover.has_leader() => withdrawal.await,
            Some(withdrawal) => drop(tokio::spawn(withdrawal)),
            None => {}
        }
        woken
    }

    /// Ends its places at the leaders of its keys, if it may have any.
    fn withdrawal(&mut self) -> Option<impl Future<Output = ()> + Send + use<>> {
        if !std::mem::take(&mut self.has_place) {
            return None;
        }
        let (node, shards) = (self.clients.node.clone(), Arc::clone(&self.clients.shards));
        let (owners, mut pop) = (self.shards.clone(), self.pop.take());
        let terms = Terms { principal: Principal::Node, turn: Some(self.turn), ..Terms::default() };
        Some(boxed(async move {
            for owner in &owners {
                let replies = send(&node, &shards, owner.as_ref(), terms.clone(), LEAVE_TIMEOUT).await;
                settle(pop.take(), replies.is_ok_and(|replies| replies.had_place));
            }
        }))
    }
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        if let Some((withdrawal, runtime)) = self.withdrawal().zip(Handle::try_current().ok()) {
            runtime.spawn(withdrawal);
        }
    }
}

/// Returns the pop of a parked attempt whose outcome was not awaited, unless the leader still had its place.
fn settle(pop: Option<OpenPop>, had_place: bool) {
    drop(pop.filter(|_| !had_place).map(OpenPop::resume));
}
