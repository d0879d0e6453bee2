//! The clients of this node with their subscriptions, and the dispatch of one entry's events to them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;

use super::changes::{Changes, Mark};
use super::mailbox::{Mailbox, Push, PushKind};
use super::tracking::Tracked;
use crate::engine::commands::{Output, Protocol, may_monitor};
use crate::engine::store::{Events, Permit};
use crate::model::{Access, Message, Principal, Scope, glob};
use crate::service::client_options::OutputLimits;

/// A report ends with the name at which it reaches this size.
const REPORT_BYTES: usize = 256 << 10;

/// A connection that subscribes or tracks.
pub(super) struct Client {
    pub(super) mailbox: Arc<Mailbox>,
    pub(super) principal: Principal,
    pub(super) permit: Permit,
    /// `Some` while it tracks keys, with the origin of its own writes if it wants no invalidations for them.
    pub(super) tracking: Option<Option<u64>>,
    /// Whether it gets no keyspace notifications of other shards.
    pub(super) is_own_shard_only: bool,
}

/// Counts of this node.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PubSubStats {
    /// Names that have subscribers, by [`Scope`].
    pub(crate) names: [usize; Scope::ALL.len()],
    pub(crate) subscribers: usize,
    pub(crate) trackers: usize,
    pub(crate) tracked_keys: usize,
    /// Pairs of a tracked key and a client.
    pub(crate) tracked_items: usize,
    pub(crate) tracked_prefixes: usize,
    pub(crate) tracked_bytes: u64,
    /// Messages and invalidations that were queued for a client.
    pub(crate) pushes: u64,
    /// Clients that were closed because they read too slowly.
    pub(crate) slow_clients: u64,
    /// The memory of the pushes that wait for clients.
    pub(crate) queued_bytes: u64,
}

/// The subscribers of a name, each with the log index from which it gets messages.
type Subscribers = BTreeMap<u64, u64>;

/// Everything that decides who gets a push.
#[derive(Default)]
pub(super) struct Routes {
    pub(super) clients: HashMap<u64, Client>,
    /// The clients in MONITOR.
    pub(super) monitors: BTreeSet<u64>,
    pub(super) tracked: Tracked,
    pub(super) changes: Changes,
    subscriptions: [HashMap<Bytes, Subscribers>; Scope::ALL.len()],
    /// The number of subscriptions of each client that has any.
    subscription_counts: HashMap<u64, usize>,
    /// The names whose counts the leader does not have.
    unreported: BTreeSet<(Scope, Bytes)>,
    queued_bytes: Arc<AtomicUsize>,
    /// Memory for the pushes of all clients, and as much again for tracked keys. Beyond it, the client with the largest
    /// backlog is closed, or keys are invalidated although they have not changed.
    max_bytes: usize,
    pub(super) limits: OutputLimits,
    /// The memory up to which `limits` can raise that for pushes.
    pub(super) room_bytes: usize,
    pushes: u64,
    slow_clients: u64,
}

impl Routes {
    pub(super) fn subscribe(&mut self, client: u64, (scope, name): (Scope, &Bytes), from_index: u64) {
        let subscribers = self.subscriptions[scope as usize].entry(name.clone()).or_default();
        if subscribers.insert(client, from_index).is_none() {
            *self.subscription_counts.entry(client).or_default() += 1;
        }
        self.unreported.insert((scope, name.clone()));
    }

    pub(super) fn unsubscribe(&mut self, client: u64, (scope, name): (Scope, &Bytes)) {
        let names = &mut self.subscriptions[scope as usize];
        let Some(subscribers) = names.get_mut(name) else { return };
        if subscribers.remove(&client).is_some()
            && let Some(count) = self.subscription_counts.get_mut(&client)
        {
            *count -= 1;
            if *count == 0 {
                self.subscription_counts.remove(&client);
            }
        }
        if subscribers.is_empty() {
            names.remove(name);
        }
        self.unreported.insert((scope, name.clone()));
    }

    pub(super) fn names(&self, scope: Scope) -> Vec<Bytes> {
        self.subscriptions[scope as usize].keys().cloned().collect()
    }

    pub(super) fn count(&self, scope: Scope, name: &[u8]) -> usize {
        self.subscriptions[scope as usize].get(name).map_or(0, Subscribers::len)
    }

    pub(super) fn has_subscriptions(&self) -> bool {
        self.subscriptions.iter().any(|names| !names.is_empty())
    }

    pub(super) fn has_unreported(&self) -> bool {
        !self.unreported.is_empty()
    }

    /// Starts the reports anew.
    pub(super) fn unreport_all(&mut self) {
        let names =
            |scope: Scope| self.subscriptions[scope as usize].keys().map(move |name| (scope, name.clone()));
        self.unreported = Scope::ALL.into_iter().flat_map(names).collect();
    }

    /// The counts for the next report.
    pub(super) fn take_unreported(&mut self) -> Vec<(Scope, Bytes, u64)> {
        let (mut counts, mut bytes) = (Vec::new(), 0);
        while bytes < REPORT_BYTES
            && let Some((scope, name)) = self.unreported.pop_first()
        {
            bytes += name.len() + size_of::<(Scope, Bytes, u64)>();
            let count = self.count(scope, &name);
            counts.push((scope, name, count as u64));
        }
        counts
    }

    pub(super) fn stats(&self) -> PubSubStats {
        PubSubStats {
            names: self.subscriptions.each_ref().map(HashMap::len),
            subscribers: self.subscription_counts.len(),
            trackers: self.clients.values().filter(|client| client.tracking.is_some()).count(),
            tracked_keys: self.tracked.key_count(),
            tracked_items: self.tracked.item_count,
            tracked_prefixes: self.tracked.prefix_count(),
            tracked_bytes: self.tracked.bytes() as u64,
            pushes: self.pushes,
            slow_clients: self.slow_clients,
            queued_bytes: self.queued_bytes.load(Ordering::Relaxed) as u64,
        }
    }

    /// Closes the clients for which `is_kept` is false. They get no further push.
    pub(super) fn retain(&mut self, mut is_kept: impl FnMut(&mut Client) -> bool) {
        self.clients.extract_if(|_, client| !is_kept(client)).for_each(|(_, client)| client.mailbox.close());
    }

    /// Closes those of these clients that have a subscription which their rights no longer allow.
    pub(super) fn check_subscriptions(&mut self, ids: &BTreeSet<u64>) {
        for scope in Scope::ALL.into_iter().filter(|_| !ids.is_empty()) {
            for (name, subscribers) in &self.subscriptions[scope as usize] {
                for id in subscribers.keys().filter(|id| ids.contains(id)) {
                    let is_denied =
                        |client: &Client| client.permit.rights().on_subscription(scope, name).is_err();
                    if self.clients.get(id).is_some_and(is_denied) {
                        self.clients.remove(id).into_iter().for_each(|client| client.mailbox.close());
                    }
                }
            }
        }
    }

    /// Closes the clients in MONITOR that have lost the right to it.
    pub(super) fn check_monitors(&mut self) {
        for id in &self.monitors {
            if self.clients.get(id).is_some_and(|client| !may_monitor(client.permit.rights())) {
                self.clients.remove(id).into_iter().for_each(|client| client.mailbox.close());
            }
        }
    }

    pub(super) fn show_monitors(&mut self, line: Bytes) {
        let ids: Vec<_> = self.monitors.iter().copied().collect();
        self.send((PushKind::Command, line), &ids, |_| true);
    }

    pub(super) fn close_subscribers(&mut self) {
        let closed = self.clients.extract_if(|id, _| self.subscription_counts.contains_key(id));
        closed.for_each(|(_, client)| client.mailbox.close());
    }

    /// Invalidates the tracked keys whose changes this node cannot see now. If `is_new`, the clients that track
    /// prefixes lose all keys, because the node does not know which ones they have.
    pub(super) fn lose_keys(&mut self, is_lost: impl Fn(&[u8]) -> bool, is_new: bool) {
        for key in self.tracked.keys().filter(|key| is_lost(key)).cloned().collect::<Vec<_>>() {
            let clients = self.tracked.take_key(&key);
            self.invalidate(&key, &clients, 0);
        }
        if is_new {
            let ids = Vec::from_iter(self.tracked.broadcast_clients());
            self.send((PushKind::Flush, Bytes::new()), &ids, |_| true);
        }
    }

    /// Queues the pushes for the entry at `index`.
    pub(super) fn dispatch(&mut self, index: u64, events: &Events) {
        let headers = events.headers().iter().enumerate();
        self.change_all(headers.map(|(number, header)| (events.key(header), events.origin(number))));
        for (message, key) in events.messages() {
            self.publish(index, message, key.as_deref(), false);
        }
    }

    /// Queues the invalidations for the changed keys of one entry, each with its origin. An empty key stands for all keys.
    /// No client reads between these changes, so it needs each invalidation only once.
    pub(super) fn change_all<'a>(&mut self, changes: impl Iterator<Item = (&'a [u8], u64)>) {
        let mut has_flushed = false;
        let mut broadcast = BTreeSet::new();
        for (key, origin) in changes {
            if key.is_empty() {
                if !std::mem::replace(&mut has_flushed, true) {
                    self.flush();
                }
            } else if self.tracked.prefix_count() == 0 || broadcast.insert((key, origin)) {
                self.change(key, origin);
            }
        }
    }

    fn change(&mut self, key: &[u8], origin: u64) {
        self.changes.record(key, origin);
        let mut clients = self.tracked.take_key(key);
        // The writer gets no invalidation, so it keeps the key in its cache.
        let is_muted =
            |id: &&u64| self.clients.get(*id).is_some_and(|client| client.tracking == Some(Some(origin)));
        clients.iter().filter(is_muted).for_each(|id| self.tracked.add_key(key, *id));
        clients.extend(self.tracked.broadcast(key));
        self.invalidate(key, &clients, origin);
    }

    /// Tracks a key that a client has read after `mark`, or invalidates it if it may have changed since. An empty name
    /// stands for all keys.
    pub(super) fn track_since(&mut self, id: u64, key: &[u8], mark: Mark) {
        let Some(muted) = self.clients.get(&id).and_then(|client| client.tracking) else { return };
        if key.is_empty() {
            self.send((PushKind::Flush, Bytes::new()), &[id], |_| true);
        } else if self.changes.has_changed(key, mark, muted) {
            self.tracked.remove_client(key, id);
            self.invalidate(key, &BTreeSet::from([id]), 0);
        } else {
            self.tracked.add_key(key, id);
        }
    }

    pub(super) fn has_trackers(&self) -> bool {
        self.clients.values().any(|client| client.tracking.is_some())
    }

    /// Takes the memory budget of clients. Pushes and tracked keys get half of that size each.
    pub(super) fn fit(&mut self, budget_bytes: u64) {
        self.max_bytes = (budget_bytes / 2) as usize;
        if self.tracked.bytes() > self.max_bytes {
            self.flush();
        }
    }

    /// Invalidates keys until the others fit into their memory.
    pub(super) fn shed_tracked_keys(&mut self) {
        while let Some(key) = self.tracked.excess(self.max_bytes) {
            let clients = self.tracked.take_key(&key);
            self.invalidate(&key, &clients, 0);
        }
    }

    fn invalidate(&mut self, key: &[u8], clients: &BTreeSet<u64>, origin: u64) {
        if !clients.is_empty() {
            let wants = |client: &Client| {
                client.tracking.is_some_and(|own| own != Some(origin)) && client.may_read(key)
            };
            let ids: Vec<_> = clients.iter().copied().collect();
            self.send((PushKind::Invalidation, Bytes::copy_from_slice(key)), &ids, wants);
        }
    }

    pub(super) fn flush(&mut self) {
        self.tracked.clear_keys();
        self.changes.record_flush();
        let ids: Vec<_> = self.clients.keys().copied().collect();
        self.send((PushKind::Flush, Bytes::new()), &ids, |client| client.tracking.is_some());
    }

    /// A keyspace notification has a `key`. `is_foreign` marks a message of another shard.
    pub(super) fn publish(&mut self, index: u64, message: &Message, key: Option<&[u8]>, is_foreign: bool) {
        let Message { is_sharded, channel, payload } = message;
        let due = |subscribers: &Subscribers| -> Vec<u64> {
            subscribers.iter().filter(|(_, from)| **from <= index).map(|(id, _)| *id).collect()
        };
        let (scope, kind) =
            if *is_sharded { (Scope::Shard, "smessage") } else { (Scope::Channel, "message") };
        let direct = self.subscriptions[scope as usize].get(channel);
        let mut groups = Vec::from_iter(direct.map(|subscribers| (None, due(subscribers))));
        if !is_sharded {
            let patterns = self.subscriptions[Scope::Pattern as usize].iter();
            let matching = patterns.filter(|(pattern, _)| glob::matches(pattern, channel));
            groups.extend(matching.map(|(pattern, subscribers)| (Some(pattern.clone()), due(subscribers))));
        }
        for (pattern, ids) in groups {
            let content = match &pattern {
                Some(pattern) => encode(&[b"pmessage", pattern, channel, payload]),
                None => encode(&[kind.as_bytes(), channel, payload]),
            };
            self.send(content, &ids, |client| match key {
                Some(key) => {
                    client.may_be_notified(channel, key) && !(is_foreign && client.is_own_shard_only)
                }
                None => client.permit.rights().on_channel(Access::Read, channel).is_ok(),
            });
        }
    }

    fn send(&mut self, (kind, bytes): (PushKind, Bytes), ids: &[u64], wants: impl Fn(&Client) -> bool) {
        let push = Push::new(kind, bytes, ids.len(), &self.queued_bytes);
        for id in ids {
            let Some(client) = self.clients.get(id).filter(|client| wants(client)) else { continue };
            self.pushes += 1;
            let limit = if self.subscription_counts.contains_key(id) {
                self.limits.pubsub
            } else {
                self.limits.normal
            };
            if !client.mailbox.push_within(push.clone(), Some(limit)) {
                self.close_slow(*id);
            }
        }
        drop(push);
        // Beyond the default, a limit for subscribers takes memory beside the budget.
        let raised =
            self.limits.subscriber_bytes().saturating_sub(OutputLimits::default().subscriber_bytes());
        while self.queued_bytes.load(Ordering::Relaxed)
            > self.max_bytes.saturating_add(raised.min(self.room_bytes))
        {
            let backlogs = self.clients.iter().map(|(id, client)| (client.mailbox.backlog(), *id));
            let Some((1.., slowest)) = backlogs.max() else { break };
            self.close_slow(slowest);
        }
    }

    fn close_slow(&mut self, id: u64) {
        self.clients.remove(&id).into_iter().for_each(|client| client.mailbox.close());
        self.slow_clients += 1;
    }
}

impl Client {
    /// Grants cover a notification by its key alone. A user with patterns also needs its channel.
    fn may_be_notified(&self, channel: &[u8], key: &[u8]) -> bool {
        self.may_read(key) && self.permit.rights().on_subscription(Scope::Channel, channel).is_ok()
    }

    fn may_read(&self, name: &[u8]) -> bool {
        self.permit.rights().on_key(Access::Read, name).is_ok()
    }
}

/// Encodes the elements of a message. They are the same in both protocols.
fn encode(elements: &[&[u8]]) -> (PushKind, Bytes) {
    let mut output = Output::new(Protocol::Two);
    elements.iter().for_each(|element| output.bulk(element));
    (PushKind::Message(elements.len() as u8), output.into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a client counts once, from its first subscription until its last one ends.
    #[test]
    fn subscribers_are_counted_once() {
        let (mut routes, name) = (Routes::default(), Bytes::from("news"));
        for (client, scope) in
            [(1, Scope::Channel), (1, Scope::Channel), (1, Scope::Pattern), (2, Scope::Channel)]
        {
            routes.subscribe(client, (scope, &name), 0);
        }
        let leaving = [
            (3, Scope::Channel),
            (1, Scope::Channel),
            (1, Scope::Channel),
            (1, Scope::Pattern),
            (2, Scope::Channel),
        ];
        let counts = leaving.map(|(client, scope)| {
            routes.unsubscribe(client, (scope, &name));
            routes.stats().subscribers
        });
        assert_eq!(counts, [2, 2, 2, 1, 0]);
    }
}
