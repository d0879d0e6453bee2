//! The hub of a node: follows the event feed and reports to the leader, for as long as it has clients.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep, timeout_at};

use super::routes::{Client, PubSubStats, Routes};
use super::streams::Streams;
use crate::engine::commands::{REPORT_INTERVAL, Report};
use crate::engine::store::AccountTotals;
use crate::model::{Role, Scope};
use crate::platform::boxed::boxed;
use crate::raft::message::Subscribers;
use crate::raft::{Node, Wakeups};
use crate::service::client_options::OutputLimits;
use crate::service::shards::Shards;
use crate::service::watchers::Registration;

/// How often the hub looks for a new leader, which has no counts yet.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A report is given up after this time.
const REPORT_TIMEOUT: Duration = Duration::from_secs(1);

/// The subscribers and tracking clients of a node.
pub(crate) struct Hub {
    pub(super) shards: Arc<Shards>,
    pub(super) state: Mutex<State>,
    /// The sequence number of the next report; 0 if the leader may lack earlier ones.
    sequence: tokio::sync::Mutex<u64>,
    /// Notified when counts change and nobody reports them.
    pub(super) changed: Notify,
    /// The clients that are blocked on keys of other shards.
    pub(super) lines: Arc<Wakeups>,
    /// Notified when the clients need more events of other shards than before.
    pub(super) demanded: Notify,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) routes: Routes,
    /// The index of the next entry to dispatch; `None` while the task does not run.
    next_index: Option<u64>,
    pub(super) streams: Streams,
    /// The accounts from which the permits of the clients come.
    accounts: Option<AccountTotals>,
    last_id: u64,
}

impl Hub {
    pub(crate) fn new(shards: Arc<Shards>) -> Hub {
        Hub {
            shards,
            state: Mutex::default(),
            sequence: tokio::sync::Mutex::default(),
            changed: Notify::new(),
            lines: Arc::default(),
            demanded: Notify::new(),
        }
    }

    pub(crate) fn stats(&self) -> PubSubStats {
        self.state.lock().routes.stats()
    }

    /// Sizes the buffers for this memory budget of clients.
    pub(crate) fn fit(&self, budget_bytes: u64) {
        self.state.lock().routes.fit(budget_bytes);
    }

    pub(crate) fn set_output_limits(&self, limits: OutputLimits) {
        self.state.lock().routes.limits = limits;
    }

    /// Sets the further memory that a raised limit for subscribers may take.
    pub(crate) fn set_room(&self, bytes: u64) {
        self.state.lock().routes.room_bytes = bytes as usize;
    }

    /// Frees the tracked keys, if they take more than `bytes`. Their clients get one invalidation of all keys.
    pub(crate) fn forget_tracked_keys_above(&self, bytes: usize) {
        let routes = &mut self.state.lock().routes;
        if routes.tracked.bytes() > bytes {
            routes.flush();
        }
    }

    /// The names that have subscribers on this node.
    pub(crate) fn names(&self, scope: Scope) -> Vec<Bytes> {
        self.state.lock().routes.names(scope)
    }

    /// The number of subscribers of a name on this node.
    pub(crate) fn count(&self, scope: Scope, name: &[u8]) -> usize {
        self.state.lock().routes.count(scope, name)
    }

    /// Queues a line for the clients in MONITOR. None gets it after this node has applied its revocation.
    pub(crate) fn show_monitors(&self, node: &Node, line: Bytes) {
        let mut state = self.state.lock();
        state.refresh_permits(node);
        state.routes.show_monitors(line);
    }

    /// Adds a client that has just passed a barrier, and returns its ID.
    pub(super) fn join(
        self: &Arc<Hub>,
        node: &Arc<Node>,
        client: Client,
        monitor: impl FnOnce() -> Registration,
    ) -> u64 {
        let mut state = self.state.lock();
        if state.next_index.is_none() {
            state.next_index = Some(node.feed().end().index);
            tokio::spawn(boxed(Arc::clone(self).run(node.clone(), monitor())));
        }
        state.last_id += 1;
        let id = state.last_id;
        state.routes.clients.insert(id, client);
        id
    }

    /// Dispatches all entries that this node has applied. Returns the index of the next one.
    pub(super) async fn catch_up(&self, node: &Node) -> u64 {
        let end = node.feed().end().index;
        loop {
            match self.state.lock().dispatch_next(node) {
                Some(next) if next < end => {}
                next => return next.unwrap_or(end),
            }
            tokio::task::coop::consume_budget().await;
        }
    }

    /// Sends the changed counts to the leader. A heartbeat goes without any. A failure is made up for later.
    pub(crate) async fn report(&self, node: &Node, is_heartbeat: bool) {
        let deadline = Instant::now() + REPORT_TIMEOUT;
        let Ok(mut next) = timeout_at(deadline, self.sequence.lock()).await else { return };
        let mut is_due = is_heartbeat;
        loop {
            // It stays 0 if the report fails or is cancelled.
            let (sequence, counts) = {
                let routes = &mut self.state.lock().routes;
                if !is_due && !routes.has_unreported() {
                    return;
                }
                if *next == 0 {
                    routes.unreport_all();
                }
                (std::mem::take(&mut *next), routes.take_unreported())
            };
            let report = Subscribers::from(Report { sequence, counts });
            let (here, there) = tokio::join!(
                node.peers().report_subscribers(report.clone(), deadline),
                self.report_to_shards(node, report, deadline)
            );
            is_due = !(here && there);
            if !is_due {
                *next = sequence + 1;
            }
            if (is_due && sequence == 0) || Instant::now() >= deadline {
                return;
            }
        }
    }

    async fn run(self: Arc<Hub>, node: Arc<Node>, mut monitor: Registration) {
        tokio::select! {
            () = self.follow(&node, &mut monitor) => {}
            () = self.keep_reporting(&node) => {}
        }
    }

    /// Returns once the node has fallen behind.
    async fn follow(&self, node: &Node, monitor: &mut Registration) {
        while !monitor.is_behind() {
            let next = self.catch_up(node).await;
            tokio::select! {
                () = node.feed().reached(next) => {}
                () = monitor.changed() => {}
            }
        }
        let mut state = self.state.lock();
        state.routes.retain(|_| false);
        state.stop();
    }

    /// Returns once there are no clients, and the leader knows it.
    async fn keep_reporting(&self, node: &Node) {
        let (mut leader, mut reported) = (node.contact().leader(), Instant::now());
        loop {
            tokio::select! {
                () = self.changed.notified() => {}
                () = sleep(LEADER_CHECK_INTERVAL) => {}
            }
            let is_new = std::mem::replace(&mut leader, node.contact().leader()) != leader;
            // A leader that was just elected may reject the first report.
            let has_failed = self.sequence.try_lock().is_ok_and(|next| *next == 0);
            let is_due = is_new || has_failed || reported.elapsed() >= REPORT_INTERVAL;
            let is_heartbeat = is_due && self.state.lock().routes.has_subscriptions();
            self.report(node, is_heartbeat).await;
            if is_due {
                reported = Instant::now();
            }
            let mut state = self.state.lock();
            let routes = &state.routes;
            if routes.clients.is_empty() && !routes.has_subscriptions() && !routes.has_unreported() {
                return state.stop();
            }
        }
    }
}

impl State {
    /// Dispatches the next entry that has events, if there is one. Returns the index after it.
    fn dispatch_next(&mut self, node: &Node) -> Option<u64> {
        let mut index = self.next_index?;
        let found = node.feed().seek(&mut index);
        self.refresh_permits(node);
        match found {
            Ok(Some(events)) => {
                self.routes.dispatch(index, &events);
                index += 1;
            }
            Ok(None) => {}
            Err(_) => {
                tracing::warn!(
                    "this node has missed events, so it closes its subscribers and tracking clients"
                );
                self.routes.retain(|_| false);
                index = node.feed().end().index;
            }
        }
        self.next_index = Some(index);
        self.next_index
    }

    fn refresh_permits(&mut self, node: &Node) {
        if !node.has_users() && self.accounts.is_none() {
            return;
        }
        node.known_accounts(|accounts, now| {
            if self.accounts.replace(accounts.totals()) != Some(accounts.totals()) {
                let mut restricted = BTreeSet::new();
                for (id, client) in &mut self.routes.clients {
                    let rights = accounts.rights(&client.principal, now);
                    if rights.restrictions().is_some() && rights.user() != client.permit.rights().user() {
                        restricted.insert(*id);
                    }
                    client.permit = rights.permit();
                }
                self.routes.retain(|client| client.permit.rights().as_role(Role::Reader).is_ok());
                self.routes.check_subscriptions(&restricted);
                self.routes.check_monitors();
            }
        });
    }

    fn stop(&mut self) {
        self.routes.tracked.clear_keys();
        self.next_index = None;
    }
}
