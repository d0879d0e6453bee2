//! The state that all pages share.

use std::net::SocketAddr;
use std::sync::Arc;

use super::health::Pulse;
use super::slots::{Slot, Slots, Viewer};
use super::visit::Visit;
use crate::model::{Class, Key, Kind, Principal};
use crate::platform::text::UndoCommand;
use crate::service::{Consistency, Error, Gate, Kv};

/// The node's listener for Redis clients.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Redis {
    /// The address that it has bound.
    pub(crate) address: SocketAddr,
    /// Whether it speaks TLS only.
    pub(crate) is_encrypted: bool,
}

/// The node behind the pages.
pub(super) struct Context {
    pub(super) gate: Arc<Gate>,
    pub(super) pulse: Pulse,
    pub(super) redis: Option<Redis>,
    pub(super) undo: UndoCommand,
    /// Places for open pages that get events.
    pub(super) listeners: Arc<Slots>,
}

impl Context {
    /// The service, or [`Error::Unavailable`] while the node starts.
    pub(super) fn kv(&self) -> Result<&Kv, Error> {
        self.gate.kv()
    }

    /// Takes a place for a stream of events. [`Error::Overloaded`] if none is free.
    pub(super) fn slot(&self, visit: &Visit) -> Result<Slot, Error> {
        let anonymous = Viewer::Anonymous(visit.caller.origin.address);
        let viewer = self.kv()?.known_user(&visit.principal).map_or(anonymous, |user| Viewer::User(user.id));
        self.listeners.take(viewer).ok_or(Error::Overloaded)
    }

    /// Whether a page offers to write a key, or for `None` to create keys.
    pub(super) fn may_write(&self, visit: &Visit, key: Option<&[u8]>) -> bool {
        self.kv().is_ok_and(|kv| kv.access.may_write(&visit.principal, key))
    }

    /// The eviction class of a key, by this node's copy of the rules.
    pub(super) fn class_of(&self, key: &Key, kind: Kind, has_ttl: bool) -> Class {
        let rules = self.kv().map(|kv| kv.eviction.known_rules()).unwrap_or_default();
        rules.class(key.database(), key.as_bytes(), kind, has_ttl)
    }

    /// The best consistency of a page. Without a leader, it shows this node's own state and says so.
    pub(super) fn consistency(&self) -> Consistency {
        let stats = self.kv().and_then(|kv| kv.stats(&Principal::Node));
        let has_leader = stats.is_ok_and(|stats| stats.node.leader.is_some());
        if has_leader { Consistency::Linearizable } else { Consistency::Stale }
    }
}
