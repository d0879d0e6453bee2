//! [`Waiter`]: a blocked client, whose keys may belong to any shards.
//!
//! A shard only reports that a key has changed. The client's own node then runs the command, so no pop starts for a
//! client that has gone.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::own_pops::OwnPops;
use super::patrol::{Conditions, Patrol};
use crate::commands::{Call, Crossing, Requests, Terms, Turn};
use crate::model::{Demand, Key, Placement, Principal, Timestamp};
use crate::raft::{self, Node};
use crate::service::failover::Failover;
use crate::service::pubsub::{Hub, Place};
use crate::service::shards::Shards;
use crate::service::watch::Subscriptions;

/// A waiter that sees others take the elements makes an attempt this often, because the leader may not know of it.
const REMINDER_INTERVAL: Duration = Duration::from_millis(100);

/// How long a pop waits for blocked clients, which may be paused or slow, and how often it looks at them.
const SERVE_TIME: Duration = Duration::from_secs(1);
const SERVE_INTERVAL: Duration = Duration::from_millis(1);

/// A place in the lines of some keys.
pub(crate) struct Waiter<'a> {
    clients: &'a BlockedClients,
    demands: Vec<(Key, Demand)>,
    /// Its places for the keys of this shard, and for those of others.
    here: Option<raft::Waiter>,
    elsewhere: Option<Place>,
    /// The layout of the map by which it has taken them.
    layout: u64,
    turn: Turn,
    last_attempt: Instant,
}

/// A blocked client's link to the patrol of its node.
pub(crate) struct Lookout<'a> {
    clients: &'a BlockedClients,
    seen: watch::Receiver<Conditions>,
}

impl Lookout<'_> {
    /// Waits until the accounts, the shard map or the quorum change. Misses no change since its creation. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        let clients = self.clients;
        let check = || Conditions {
            accounts: clients.node.known_accounts(|accounts, _| accounts.totals()),
            map: clients.shards.known().map(|map| map.version()),
            is_cut_off: clients.failover.check_quorum().is_err(),
        };
        clients.patrol.changed(&mut self.seen, check).await;
    }
}

/// The clients of this node that wait for elements.
pub(crate) struct BlockedClients {
    pub(in crate::service) node: Node,
    pub(in crate::service) failover: Arc<Failover>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) hub: Arc<Hub>,
    pub(in crate::service) subscriptions: Arc<Subscriptions>,
    pub(in crate::service) own_pops: Arc<OwnPops>,
    pub(in crate::service) patrol: Patrol,
    /// Each blocked client holds a clone.
    pub(in crate::service) count: Arc<()>,
}

impl BlockedClients {
    pub(crate) fn lookout(&self) -> Lookout<'_> {
        Lookout { clients: self, seen: self.patrol.subscribe() }
    }

    /// Lines `client` up for elements of these keys, behind the clients that already wait for them.
    pub(crate) fn waiter(
        &self,
        demands: Vec<(Key, Demand)>,
        client: u64,
        timeout: Option<Duration>,
    ) -> Waiter<'_> {
        let since = self.node.waiters().arrival();
        let timeout_ms = timeout.map_or(u64::MAX, |timeout| timeout.as_millis() as u64);
        let until = Timestamp(since.0.saturating_add(timeout_ms));
        let turn = Turn { since, boot: self.node.boot_id(), client, until };
        let (layout, last_attempt) = (self.shards.layout(), Instant::now());
        let mut waiter =
            Waiter { clients: self, demands, here: None, elsewhere: None, layout, turn, last_attempt };
        waiter.line_up();
        waiter
    }

    /// Whether clients of this node wait for a list or a sorted set with this key.
    pub(crate) fn has_waiters(&self, key: &Key) -> bool {
        self.node.waiters().has_waiters(key) || self.node.is_sharded() && self.hub.has_waiters(key)
    }

    /// Waits until those clients have taken the elements that the keys have now, at most for [`SERVE_TIME`].
    pub(crate) async fn serve_waiters(&self, principal: &Principal, keys: &[Key]) {
        // The command that follows reports the error.
        if self.subscriptions.prepare_listening(principal).await.is_err() {
            return;
        }
        let end = Instant::now() + SERVE_TIME;
        let is_due = |key| self.node.waiters().has_due_waiters(key) || self.hub.has_due_waiters(key);
        while keys.iter().any(is_due) && Instant::now() < end {
            sleep(SERVE_INTERVAL).await;
        }
    }

    /// A blocking pop for each of its keys, in their order, if a `split` rule lets them belong to several shards.
    pub(crate) fn divide_pop(&self, call @ Call { spec, request }: &Call<'_>) -> Vec<Requests> {
        let Some(keys) =
            spec.declared_keys().next().filter(|_| spec.is_blocking_pop() && self.shards.is_split())
        else {
            return Vec::new();
        };
        let rules = self.shards.rules();
        let is_split =
            call.placed_keys().all(|(database, key)| rules.placement(database, key) == Placement::Split);
        if !is_split || Crossing::of(&rules, &[*call], &Terms::default()).is_none() {
            return Vec::new();
        }
        let positions: Vec<_> = keys.positions(request).collect();
        let (first, end) = (keys.first as usize, positions[positions.len() - 1] + 1);
        // BLMPOP and BZMPOP have the number of their keys before them.
        let before: Vec<_> =
            request.words(0).take(first).chain(keys.last.is_none().then_some(&b"1"[..])).collect();
        let part =
            |at| Vec::from_iter(before.iter().copied().chain([request.word(at)]).chain(request.words(end)));
        positions.into_iter().map(|at| Requests::of(&part(at))).collect()
    }

    /// Counts a client as blocked while the result lives.
    pub(crate) fn count_blocked(&self) -> impl Send + use<> {
        Arc::clone(&self.count)
    }
}

impl Waiter<'_> {
    fn line_up(&mut self) {
        let (clients, since) = (self.clients, self.turn.since);
        let map = clients.node.is_sharded().then(|| clients.shards.known()).flatten();
        let is_here = |(key, _): &(Key, Demand)| {
            map.as_ref().is_none_or(|map| clients.shards.is_own(map.owner_of(key)))
        };
        let (here, elsewhere): (Vec<_>, Vec<_>) = self.demands.iter().cloned().partition(is_here);
        self.here =
            (!here.is_empty() || elsewhere.is_empty()).then(|| clients.node.waiters().waiter(here, since));
        self.elsewhere = map
            .filter(|_| !elsewhere.is_empty())
            .map(|map| clients.hub.wait_elsewhere(&map, &elsewhere, since));
    }

    /// Whether earlier clients wait in this node for one of its keys of this shard.
    pub(crate) fn has_predecessors(&self) -> bool {
        self.here.as_ref().is_some_and(raft::Waiter::has_predecessors)
    }

    /// Whether its command should run now. It follows its keys to another shard.
    pub(crate) fn is_due(&mut self) -> bool {
        let layout = self.clients.shards.layout();
        if std::mem::replace(&mut self.layout, layout) != layout {
            self.line_up();
        }
        let is_due_elsewhere = self.elsewhere.as_mut().is_some_and(Place::is_due);
        let is_due_here = self.here.as_ref().is_some_and(|waiter| {
            let saw_change = waiter.take_change();
            waiter.is_due() || saw_change && self.needs_reminder()
        });
        is_due_here || is_due_elsewhere
    }

    /// Whether only [`Waiter::changed`] or a new shard map can make it due.
    pub(crate) fn is_dormant(&self) -> bool {
        self.here.as_ref().is_none_or(raft::Waiter::is_behind)
            && self.elsewhere.as_ref().is_none_or(Place::is_dormant)
    }

    fn needs_reminder(&self) -> bool {
        let competes = !matches!(self.demands.first(), Some((_, Demand::After(_))));
        competes && self.last_attempt.elapsed() >= REMINDER_INTERVAL
    }

    /// Returns the turn that the attempt carries to the leader.
    pub(crate) fn begin_attempt(&mut self) -> Turn {
        self.last_attempt = Instant::now();
        self.turn
    }

    /// Keeps its place after an attempt that has yielded. It stays due while its keys have elements.
    pub(crate) fn note_yield(&mut self) {
        self.here.iter_mut().for_each(raft::Waiter::park);
    }

    /// Takes its place in the lines, after its command has found nothing or was not due.
    pub(crate) fn park(&mut self) {
        self.here.iter_mut().for_each(raft::Waiter::park);
        self.elsewhere.iter_mut().for_each(Place::park);
    }

    /// Waits until [`Waiter::is_due`] may have changed. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        match (&self.here, &self.elsewhere) {
            (Some(here), Some(elsewhere)) => tokio::select! {
                () = here.changed() => {}
                () = elsewhere.changed() => {}
            },
            (Some(here), None) => here.changed().await,
            (None, Some(elsewhere)) => elsewhere.changed().await,
            (None, None) => pending().await,
        }
    }
}
