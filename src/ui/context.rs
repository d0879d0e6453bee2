//! The state that all pages share.

use std::net::SocketAddr;
use std::sync::Arc;

use super::health::Pulse;
use super::slots::Slots;
use super::visit::Visit;
use crate::model::Principal;
use crate::service::{Consistency, Error, Gate, Kv};

/// The node's listener for Redis clients.
#[derive(Clone, Copy, Debug)]
pub struct Redis {
    /// The address that it has bound.
    pub address: SocketAddr,
    /// Whether it speaks TLS only.
    pub is_encrypted: bool,
}

/// The node behind the pages.
pub(super) struct Context {
    pub(super) gate: Arc<Gate>,
    pub(super) pulse: Pulse,
    pub(super) redis: Option<Redis>,
    /// Places for open pages that get events.
    pub(super) listeners: Arc<Slots>,
}

impl Context {
    /// The service, or [`Error::Unavailable`] while the node starts.
    pub(super) fn kv(&self) -> Result<&Kv, Error> {
        self.gate.kv()
    }

    /// Whether a page offers to write a key, or for `None` to create keys.
    pub(super) fn may_write(&self, visit: &Visit, key: Option<&[u8]>) -> bool {
        self.kv().is_ok_and(|kv| kv.may_write(&visit.principal, key))
    }

    /// The best consistency of a page. Without a leader, it shows this node's own state and says so.
    pub(super) fn consistency(&self) -> Consistency {
        let stats = self.kv().and_then(|kv| kv.stats(&Principal::Node));
        let has_leader = stats.is_ok_and(|stats| stats.node.leader.is_some());
        if has_leader { Consistency::Linearizable } else { Consistency::Stale }
    }
}
