//! Requests of members to stop, and the permissions that a leader has granted.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use parking_lot::Mutex;
use tokio::time::Instant;

/// This node's request to stop.
#[derive(Debug, Default)]
pub(crate) struct StopRequest {
    /// The node has asked the leader.
    pub(crate) has_asked: AtomicBool,
    /// The leader has granted it.
    pub(crate) is_granted: AtomicBool,
    /// The node has work to do before it asks the leader.
    pub(crate) is_held: AtomicBool,
    /// The size of the store at the last request.
    pub(crate) store_bytes: Mutex<Option<u64>>,
    /// The last rejection in the log.
    pub(crate) logged_rejection: Mutex<String>,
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
