//! The subscriptions of a Sentinel client, and the `+switch-master` messages that it gets when a member is lost.
//!
//! The message names the master of the SENTINEL replies of this node. It does not go through the log or the
//! hub: each node has another text, and a client may subscribe without a login.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::clients::Labels;
use crate::engine::commands::Output;
use crate::model::{Scope, glob};
use crate::platform::net::Busy;

/// The channel on which Sentinel announces a new master.
pub(crate) const SWITCH_MASTER: &[u8] = b"+switch-master";

/// The state of a connection that has subscribed to [`SWITCH_MASTER`].
pub(crate) struct Sentinel {
    /// The subscriptions that cover the channel.
    matching: BTreeSet<(Scope, Bytes)>,
    /// The subscriptions that the client has no right to. They are not in the hub, and get no published message.
    pub(crate) unrouted: BTreeSet<(Scope, Bytes)>,
    /// Keeps the idle timeout away.
    _busy: Busy,
}

impl Sentinel {
    pub(super) fn new(busy: Busy) -> Sentinel {
        Sentinel { matching: BTreeSet::new(), unrouted: BTreeSet::new(), _busy: busy }
    }

    /// Whether a subscription covers the channel.
    pub(crate) fn covers(scope: Scope, name: &[u8]) -> bool {
        match scope {
            Scope::Channel => name == SWITCH_MASTER,
            Scope::Pattern => glob::matches(name, SWITCH_MASTER),
            Scope::Shard => false,
        }
    }

    pub(crate) fn subscribe(&mut self, scope: Scope, name: &[u8], is_routed: bool) {
        let subscription = (scope, Bytes::copy_from_slice(name));
        if Sentinel::covers(scope, name) {
            self.matching.insert(subscription.clone());
        }
        if is_routed {
            self.unrouted.remove(&subscription);
        } else {
            self.unrouted.insert(subscription);
        }
    }

    pub(crate) fn unsubscribe(&mut self, scope: Scope, name: &Bytes) {
        let subscription = (scope, name.clone());
        self.matching.remove(&subscription);
        self.unrouted.remove(&subscription);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.matching.is_empty() && self.unrouted.is_empty()
    }

    /// Writes one message for each subscription and each of the master `names`. `lost` has the host and port of the lost
    /// member, or is empty. `new` has those of the master.
    pub(super) fn write_switch(
        &self,
        names: &[String],
        labels: &Labels,
        lost: &[u8],
        new: &str,
        output: &mut Output,
    ) {
        // Lettuce subscribes to `*` on a connection that sends no SENTINEL. Versions before 6.3 send no library name.
        let may_be_sentinel_client = labels.master.is_some()
            || labels.library.is_empty()
            || labels.library.to_ascii_lowercase().starts_with("lettuce");
        let old = if lost.is_empty() { new.as_bytes() } else { lost };
        let masters: BTreeSet<_> = names.iter().chain(&labels.master).collect();
        for (scope, name) in &self.matching {
            if name.as_ref() == b"*" && !may_be_sentinel_client {
                continue;
            }
            for master in &masters {
                let payload = [master.as_bytes(), old, new.as_bytes()].join(&b' ');
                let elements: &[&[u8]] = match scope {
                    Scope::Pattern => &[b"pmessage", name, SWITCH_MASTER, &payload],
                    _ => &[b"message", SWITCH_MASTER, &payload],
                };
                output.push(elements.len());
                elements.iter().for_each(|element| output.bulk(element));
            }
        }
    }
}
