//! Lets the blocked clients of this node take their elements before a later pop does.
//!
//! Redis serves a blocked client right after the push. Here the waiter runs its own command, so a pop has to wait for it.

use crate::boxed::boxed;
use crate::commands::Call;
use crate::model::Key;
use crate::resp::session::Session;

/// The pops of one pipeline.
#[derive(Default)]
pub(super) struct Precedence {
    /// The last key whose waiters have had their turn, unless a later command may have added elements.
    served: Option<Key>,
}

impl Precedence {
    /// Whether the next command of the pipeline has to [wait](yield_to_waiters).
    pub(super) fn must_yield(&mut self, session: &Session, call: &Call<'_>) -> bool {
        if !call.spec.pops() {
            self.served.take_if(|_| call.spec.may_write() || call.spec.control.is_some());
            return false;
        }
        let Ok(kv) = session.shared.gate.kv() else { return false };
        let mut awaited = call.keys().filter(|key| kv.blocked.has_waiters(key));
        let first = awaited.next();
        let must_yield = first.is_some() && (first != self.served || awaited.next().is_some());
        // A move adds elements too.
        self.served = first.filter(|_| !call.spec.joins_keys());
        must_yield
    }
}

/// Waits until the keys of the pops among `calls` have no elements for blocked clients.
pub(super) async fn yield_to_waiters(session: &Session, calls: &[Call<'_>]) {
    let Ok(kv) = session.shared.gate.kv() else { return };
    let popped = calls.iter().filter(|call| call.spec.pops()).flat_map(Call::keys);
    let awaited: Vec<_> = popped.filter(|key| kv.blocked.has_waiters(key)).collect();
    if !awaited.is_empty() {
        boxed(kv.blocked.serve_waiters(&session.principal(), &awaited)).await;
    }
}
