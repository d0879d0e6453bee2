//! The memory that the clients of a node hold: its sum, its limit, and the part that they lose under pressure.
//!
//! The estimate of a container's capacity leaves this memory out, so it evicts no key. Anything that a connection can
//! keep alive must therefore be counted and bounded here.

use std::sync::atomic::Ordering;

use super::phase::Gate;
use crate::service::client_options::ClientOptions;
use crate::service::memory::{CONNECTION_BYTES, Pressure};

/// A smaller table of tracked keys is not worth the caches of its clients.
const NEGLIGIBLE_TRACKED_BYTES: usize = 1 << 20;

impl Gate {
    /// The budgets, old versions of collections, messages for subscribers, tracked keys, and the connections themselves.
    pub(crate) fn client_bytes(&self) -> u64 {
        let connections: u64 = self.traffic.lock().iter().map(|traffic| traffic.connections()).sum();
        let pubsub = self.kv().map(|kv| kv.subscriptions.pubsub_stats()).unwrap_or_default();
        self.memory().held_bytes()
            + self.memory().pinned_bytes()
            + self.login_memory().held_bytes()
            + pubsub.queued_bytes
            + pubsub.tracked_bytes
            + connections * CONNECTION_BYTES
    }

    pub(crate) fn client_options(&self) -> ClientOptions {
        *self.client_options.lock()
    }

    pub(crate) fn set_client_options(&self, options: ClientOptions) {
        *self.client_options.lock() = options;
        if let Ok(kv) = self.kv() {
            kv.subscriptions.hub.set_output_limits(options.output);
        }
    }

    /// Sets the memory budget of clients, and the further memory that a raised limit for subscribers may take.
    pub(crate) fn fit_clients(&self, budget_bytes: u64, backlog_bytes: u64) {
        self.memory().fit(budget_bytes);
        self.login_memory().fit(budget_bytes);
        self.backlog_bytes.store(backlog_bytes, Ordering::Relaxed);
        if let Ok(kv) = self.kv() {
            kv.subscriptions.hub.fit(budget_bytes);
            kv.subscriptions.hub.set_room(backlog_bytes);
        }
    }

    /// Takes memory back from clients, as far as the pressure demands.
    pub(crate) fn set_pressure(&self, pressure: Pressure) {
        self.memory().set_pressure(pressure);
        if pressure == Pressure::Severe
            && let Ok(kv) = self.kv()
        {
            kv.subscriptions.hub.forget_tracked_keys_above(NEGLIGIBLE_TRACKED_BYTES);
        }
    }
}
