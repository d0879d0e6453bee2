//! The handle through which one connection subscribes and tracks keys.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;

use super::changes::Mark;
use super::hub::Hub;
use super::mailbox::Mailbox;
use super::monitor_line::monitor_line;
use super::routes::Client;
use super::streams::Interest;
use crate::engine::commands::Request;
use crate::model::{Principal, Scope};
use crate::raft::Node;
use crate::service::watchers::Registration;

/// The memory of a subscription or a prefix beside its name.
const NAME_BYTES: usize = 400;

/// Maximum keys that are tracked under one hold of the hub's lock.
const KEYS_A_LOCK: usize = 1_024;

/// A connection's place in the hub. Dropping it ends all its subscriptions and its tracking.
pub(crate) struct Listener {
    hub: Arc<Hub>,
    node: Arc<Node>,
    id: u64,
    names: [BTreeSet<Bytes>; Scope::ALL.len()],
    prefixes: Vec<Bytes>,
    bytes: usize,
}

impl Listener {
    /// Joins the hub. `monitor` is called if the hub has to start its task.
    pub(crate) fn new(
        (hub, node): (Arc<Hub>, Arc<Node>),
        (principal, mailbox): (Principal, Arc<Mailbox>),
        budget_bytes: u64,
        monitor: impl FnOnce() -> Registration,
    ) -> Listener {
        hub.fit(budget_bytes);
        let permit = node.known_accounts(|accounts, now| accounts.rights(&principal, now).permit());
        let client = Client { mailbox, principal, permit, tracking: None, is_own_shard_only: false };
        let id = hub.join(&node, client, monitor);
        Listener { hub, node, id, names: Default::default(), prefixes: Vec::new(), bytes: 0 }
    }

    pub(crate) fn names(&self, scope: Scope) -> &BTreeSet<Bytes> {
        &self.names[scope as usize]
    }

    pub(crate) fn prefixes(&self) -> &[Bytes] {
        &self.prefixes
    }

    /// The memory of its subscriptions and prefixes.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Delivers the messages of all entries that this node applies from now on.
    pub(crate) fn subscribe(&mut self, scope: Scope, name: &[u8]) {
        let name = Bytes::copy_from_slice(name);
        if self.names[scope as usize].insert(name.clone()) {
            self.bytes += NAME_BYTES + name.len();
            let mut state = self.hub.state.lock();
            // Under the lock, so that no later entry has been dispatched yet.
            let from_index = self.node.feed().end().index;
            state.routes.subscribe(self.id, (scope, &name), from_index);
        }
    }

    pub(crate) fn unsubscribe(&mut self, scope: Scope, name: &[u8]) {
        if let Some(name) = self.names[scope as usize].take(name) {
            self.bytes -= NAME_BYTES + name.len();
            self.hub.state.lock().routes.unsubscribe(self.id, (scope, &name));
        }
    }

    /// Leaves out the keyspace notifications of other shards.
    pub(crate) fn keep_to_own_shard(&self) {
        self.change(|client| client.is_own_shard_only = true);
    }

    /// Queues the pushes for all entries that this node has applied.
    pub(crate) async fn catch_up(&self) {
        self.hub.catch_up(&self.node).await;
    }

    /// Changes the login whose grants filter the pushes.
    pub(crate) fn act_as(&self, principal: Principal) {
        self.change(|client| {
            client.principal = principal;
            client.permit =
                self.node.known_accounts(|accounts, now| accounts.rights(&principal, now).permit());
        });
        self.hub.state.lock().routes.check_monitors();
    }

    /// Delivers a line for each command from now on.
    pub(crate) fn start_monitor(&self) {
        let routes = &mut self.hub.state.lock().routes;
        routes.monitors.insert(self.id);
        routes.check_monitors();
        let (hub, node) = (Arc::clone(&self.hub), self.node.clone());
        self.node.rounds().tap().set(Some(Arc::new(move |request: &Request<'_>| {
            hub.show_monitors(&node, monitor_line("lua", request, |_| false));
        })));
    }

    /// Turns tracking on, and adds prefixes. Writes with the origin `muted` invalidate nothing for this client.
    pub(crate) fn start_tracking(&mut self, prefixes: Vec<Bytes>, muted: Option<u64>) {
        self.change(|client| client.tracking = Some(muted));
        let mut state = self.hub.state.lock();
        self.hub.want(&mut state, Interest::Keys);
        for prefix in prefixes {
            state.routes.tracked.add_prefix(&prefix, self.id);
            self.bytes += NAME_BYTES + prefix.len();
            self.prefixes.push(prefix);
        }
    }

    pub(crate) fn stop_tracking(&mut self) {
        self.change(|client| client.tracking = None);
        let mut state = self.hub.state.lock();
        for prefix in self.prefixes.drain(..) {
            state.routes.tracked.remove_prefix(&prefix, self.id);
            self.bytes -= NAME_BYTES + prefix.len();
        }
    }

    /// Asks for one invalidation of each key. Call it before the keys are read.
    pub(crate) fn track<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let routes = &mut self.hub.state.lock().routes;
        keys.for_each(|key| routes.tracked.add_key(key, self.id));
        routes.shed_tracked_keys();
    }

    /// Call it before commands whose keys are known only afterwards.
    pub(crate) fn mark(&self) -> Mark {
        self.hub.state.lock().routes.changes.mark()
    }

    /// As [`Listener::track`], for keys that were read after `mark`. An empty name invalidates all keys.
    pub(crate) fn track_since(&self, keys: &[Bytes], mark: Mark) {
        // The hub dispatches between the parts.
        for part in keys.chunks(KEYS_A_LOCK) {
            let routes = &mut self.hub.state.lock().routes;
            part.iter().for_each(|key| routes.track_since(self.id, key, mark));
            routes.shed_tracked_keys();
        }
    }

    fn change(&self, change: impl FnOnce(&mut Client)) {
        self.hub.state.lock().routes.clients.get_mut(&self.id).map(change);
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.stop_tracking();
        let routes = &mut self.hub.state.lock().routes;
        routes.clients.remove(&self.id);
        if routes.monitors.remove(&self.id) && routes.monitors.is_empty() {
            self.node.rounds().tap().set(None);
        }
        for scope in Scope::ALL {
            self.names(scope).iter().for_each(|name| routes.unsubscribe(self.id, (scope, name)));
        }
        self.hub.changed.notify_one();
    }
}
