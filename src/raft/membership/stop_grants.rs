//! Requests of members to stop, and the permissions that a leader has granted.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::time::Instant;

/// This node's request to stop.
#[derive(Debug, Default)]
pub(crate) struct StopRequest {
    /// The node has asked the leader.
    has_asked: AtomicBool,
    /// The leader has granted it.
    is_granted: AtomicBool,
    /// The node has work to do before it asks the leader.
    is_held: AtomicBool,
    /// The size of the store at the last request.
    store_bytes: Mutex<Option<u64>>,
    /// The last rejection in the log.
    logged_rejection: Mutex<String>,
}

impl StopRequest {
    pub(crate) fn note_asked(&self) {
        self.has_asked.store(true, Relaxed);
    }

    pub(crate) fn has_asked(&self) -> bool {
        self.has_asked.load(Relaxed)
    }

    pub(crate) fn note_granted(&self) {
        self.is_granted.store(true, Relaxed);
    }

    pub(super) fn is_granted(&self) -> bool {
        self.is_granted.load(Relaxed)
    }

    /// While this is set, a request to stop is rejected.
    pub(crate) fn hold(&self, is_held: bool) {
        self.is_held.store(is_held, Relaxed);
    }

    pub(crate) fn is_held(&self) -> bool {
        self.is_held.load(Relaxed)
    }

    /// Takes the size of the store. Returns whether it has shrunk since the last request, or this is the first one.
    pub(crate) fn is_shrinking(&self, bytes: u64) -> bool {
        self.store_bytes.lock().replace(bytes).is_none_or(|before| bytes < before)
    }

    /// Logs a rejection, unless it repeats the last one.
    pub(crate) fn log_rejection(&self, reason: &str) {
        if std::mem::replace(&mut *self.logged_rejection.lock(), reason.to_owned()) != reason {
            tracing::info!(reason, "this node may not stop yet");
        }
    }
}

/// The members that this leader has allowed to stop.
#[derive(Default)]
pub(super) struct StopGrants(pub(super) Mutex<BTreeMap<u64, StopGrant>>);

/// The permission of one member.
pub(super) struct StopGrant {
    /// The process that asked.
    pub(super) boot: u128,
    pub(super) at: Instant,
}
