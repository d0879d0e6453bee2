//! The subscriptions and the tracking of a connection, and the pushes that they cause.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use bytes::Bytes;

use super::listening::{Listening, Tracking, TrackingMode};
use super::relay::Relay;
use super::sentinel::Sentinel;
use super::state::Session;
use crate::engine::commands::{Call, Flags, Output, Protocol};
use crate::model::Scope;
use crate::service::{Error, Push, PushKind};

impl Session {
    /// Passes a read barrier, and joins the hub unless the connection has already.
    pub(crate) async fn listen(&mut self) -> Result<&mut Listening, Error> {
        self.shared.gate.kv()?.subscriptions.prepare_listening(&self.principal()).await?;
        self.join_hub()
    }

    /// As [`Session::listen`], after a read barrier of the caller.
    pub(crate) fn join_hub(&mut self) -> Result<&mut Listening, Error> {
        let (kv, principal) = (self.shared.gate.kv()?, self.principal());
        let (client, budget) = (&self.client, self.shared.gate.memory());
        let is_own_shard_only = self.shared.notifies_by_shard && self.is_on_cluster_port();
        Ok(self.listening.get_or_insert_with(|| {
            let listener = kv.subscriptions.listen(principal, Arc::clone(&client.mailbox), budget);
            if is_own_shard_only {
                listener.keep_to_own_shard();
            }
            Box::new(Listening { listener, tracking: None, relay: None, _busy: client.watch.begin(false) })
        }))
    }

    /// Passes a read barrier for a change of its subscriptions. The changes that have arrived together share one.
    pub(crate) async fn prepare_subscription(&mut self) -> Result<(), Error> {
        if !self.pipeline.has_barrier {
            self.shared.gate.kv()?.subscriptions.prepare_listening(&self.principal()).await?;
            self.pipeline.has_barrier = true;
        }
        Ok(())
    }

    /// Ends the changes that have shared a barrier, and lets the leader count them.
    pub(crate) async fn report_subscriptions(&mut self) {
        if std::mem::take(&mut self.pipeline.has_barrier)
            && let Ok(kv) = self.shared.gate.kv()
        {
            kv.subscriptions.report().await;
        }
    }

    /// Waits until the pushes that the client's own writes cause are queued. They then leave with the replies, so a
    /// client does not find its old value in its cache.
    pub(crate) async fn await_own_pushes(&self) {
        let (Ok(kv), Some(own)) = (self.shared.gate.kv(), &self.listening) else { return };
        // After a failure they come later, or the hub closes the connection.
        if kv.subscriptions.prepare_listening(&self.principal()).await.is_ok() {
            own.listener.catch_up().await;
        }
    }

    /// Queues the invalidations for the writes that this node has applied. A late one would end the tracking of the next read.
    pub(crate) async fn queue_invalidations(&self) {
        if let Some(own) = &self.listening {
            own.listener.catch_up().await;
        }
    }

    /// Makes the connection a Sentinel subscriber.
    pub(crate) fn follow_sentinel(&mut self) {
        self.sentinel.get_or_insert_with(|| Box::new(Sentinel::new(self.client.watch.begin(false))));
    }

    /// Publishes the state for CLIENT LIST, and leaves the hub if nothing is left.
    pub(crate) fn note_listening(&mut self) {
        self.sentinel.take_if(|sentinel| sentinel.is_empty());
        self.client.follows_sentinel.store(self.sentinel.is_some(), Relaxed);
        let counts = Scope::ALL.map(|scope| self.subscription_count(scope));
        self.client.subscriptions.iter().zip(counts).for_each(|(shown, count)| shown.store(count, Relaxed));
        let redirect = self.tracking().map_or(-1, |tracking| tracking.redirect.unwrap_or(0) as i64);
        self.client.redirect.store(redirect, Relaxed);
        if counts == [0; 3] && redirect < 0 && !self.client.is_monitor.load(Relaxed) {
            self.listening = None;
        }
    }

    /// Its subscriptions of one kind.
    pub(crate) fn subscriptions(&self, scope: Scope) -> impl Iterator<Item = &Bytes> {
        self.listening.iter().flat_map(move |own| own.listener.names(scope)).chain(self.unrouted(scope))
    }

    pub(crate) fn subscription_count(&self, scope: Scope) -> usize {
        self.listening.as_ref().map_or(0, |own| own.listener.names(scope).len())
            + self.unrouted(scope).count()
    }

    fn unrouted(&self, scope: Scope) -> impl Iterator<Item = &Bytes> {
        let all = self.sentinel.iter().flat_map(|sentinel| &sentinel.unrouted);
        all.filter(move |(kind, _)| *kind == scope).map(|(_, name)| name)
    }

    /// Whether the connection takes only the commands of subscribers.
    pub(crate) fn is_subscriber(&self) -> bool {
        (self.listening.is_some() || self.sentinel.is_some())
            && self.client.is_subscribed()
            && self.client.protocol.load(Relaxed) == 2
    }

    pub(crate) fn tracking(&self) -> Option<&Tracking> {
        self.listening.as_ref()?.tracking.as_ref()
    }

    pub(crate) fn tracking_mut(&mut self) -> Option<&mut Tracking> {
        self.listening.as_mut()?.tracking.as_mut()
    }

    /// The origin of its writes, or 0.
    pub(crate) fn origin_of_writes(&self) -> u64 {
        self.tracking().and_then(|tracking| tracking.origin).unwrap_or(0)
    }

    /// Tracks the declared keys that a command is about to read. Returns whether the client caches its reply.
    pub(crate) fn track(&mut self, call: &Call<'_>) -> bool {
        let Some(Listening { listener, tracking: Some(tracking), .. }) = self.listening.as_deref() else {
            return false;
        };
        let is_wanted = match tracking.mode {
            TrackingMode::Broadcast => false,
            mode => tracking.caching.unwrap_or(mode != TrackingMode::OptIn),
        };
        let is_tracked = is_wanted && (call.spec.flags.has(Flags::READ_ONLY) || call.spec.reads_other_keys());
        if is_tracked {
            listener.track(call.key_names());
            self.pipeline.tracks_other_keys |= call.spec.reads_other_keys();
        }
        is_tracked
    }

    /// Ends the effect of CLIENT CACHING.
    pub(crate) fn end_caching(&mut self) {
        if let Some(tracking) = self.tracking_mut() {
            tracking.caching = None;
        }
    }

    /// Writes the oldest pushes, until they have `max_bytes`. Call it only between two replies.
    pub(crate) fn write_pushes(&self, max_bytes: usize, output: &mut Output) {
        for push in self.client.mailbox.take(max_bytes) {
            self.write_push(push, output);
        }
    }

    /// Writes a push that was taken from the mailbox.
    pub(crate) fn write_push(&self, push: Push, output: &mut Output) {
        match (push.kind, self.tracking().and_then(|tracking| tracking.redirect)) {
            (PushKind::Message(elements), _) => {
                output.push(usize::from(elements));
                output.encoded(push.bytes().clone());
            }
            (PushKind::Command, _) => output.encoded(push.bytes().clone()),
            (PushKind::MemberLost, _) => self.write_switch(push.bytes(), output),
            (_, Some(target)) if !push.is_redirected => self.redirect(push, target, output),
            _ => self.write_invalidation(&push, output),
        }
    }

    fn write_switch(&self, lost: &[u8], output: &mut Output) {
        let shown: &[u8] = if self.is_stranger() { &[] } else { lost };
        if let Some(sentinel) = &self.sentinel
            && let Some((host, port)) = (self.shared.master_address)(self)
        {
            let new = format!("{host} {port}");
            sentinel.write_switch(
                &self.shared.sentinel_names,
                &self.client.labels.lock(),
                shown,
                &new,
                output,
            );
        }
    }

    /// Whether the client that gets its invalidations has gone.
    pub(crate) fn is_redirect_broken(&self, target: u64) -> bool {
        self.relay().map_or_else(|| self.shared.clients.get(target).is_none(), Relay::is_broken)
    }

    fn relay(&self) -> Option<&Relay> {
        self.listening.as_ref()?.relay.as_ref()
    }

    fn redirect(&self, mut push: Push, target: u64, output: &mut Output) {
        if let Some(relay) = self.relay().filter(|relay| !relay.is_broken()) {
            relay.push(push);
        } else if let Some(client) = self.shared.clients.get(target) {
            push.is_redirected = true;
            client.mailbox.push(push);
        } else if output.protocol == Protocol::Three {
            output.push(2);
            output.bulk(b"tracking-redir-broken");
            output.integer(target as i64);
        }
    }

    fn write_invalidation(&self, push: &Push, output: &mut Output) {
        match output.protocol {
            Protocol::Three => {
                output.push(2);
                output.bulk(b"invalidate");
            }
            Protocol::Two if push.is_redirected && self.is_subscriber() => {
                output.push(3);
                output.bulk(b"message");
                output.bulk(b"__redis__:invalidate");
            }
            // RESP2 has no other way to send it.
            Protocol::Two => return,
        }
        if push.kind == PushKind::Flush {
            return output.null();
        }
        output.array(1);
        output.bulk(push.bytes());
    }
}
