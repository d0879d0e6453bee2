//! Limits the open pages that get live events, in all and for each viewer.

use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::model::UserId;

/// Maximum live pages of a node.
const MAX_PAGES: usize = 256;

/// Maximum live pages of one viewer.
const MAX_PAGES_PER_VIEWER: usize = 32;

/// The owner of a live page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Viewer {
    /// A user, with all sessions and tokens.
    User(UserId),
    /// A client address, while there are no accounts.
    Anonymous(Option<IpAddr>),
}

/// The viewer of each live page.
#[derive(Debug, Default)]
pub(super) struct Slots(Mutex<Vec<Viewer>>);

impl Slots {
    /// Takes a slot; `None` at either limit.
    pub(super) fn take(self: &Arc<Slots>, viewer: Viewer) -> Option<Slot> {
        let mut taken = self.0.lock();
        let own = taken.iter().filter(|other| **other == viewer).count();
        if taken.len() >= MAX_PAGES || own >= MAX_PAGES_PER_VIEWER {
            return None;
        }
        taken.push(viewer);
        Some(Slot { slots: Arc::clone(self), viewer })
    }
}

/// Counts a live page until it is dropped.
pub(super) struct Slot {
    slots: Arc<Slots>,
    viewer: Viewer,
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut taken = self.slots.0.lock();
        if let Some(at) = taken.iter().position(|viewer| *viewer == self.viewer) {
            taken.swap_remove(at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_viewers_together_are_limited() {
        let slots = Arc::new(Slots::default());
        let mut taken: Vec<_> = (0..300).filter_map(|id| slots.take(Viewer::User(UserId(id)))).collect();
        assert_eq!(taken.len(), 256);
        taken.pop();
        assert!(slots.take(Viewer::Anonymous(None)).is_some());
    }
}
