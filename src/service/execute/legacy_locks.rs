//! Order among the edits of one node.

use std::hash::{BuildHasher, RandomState};

use tokio::sync::{Mutex, MutexGuard};

use crate::model::Key;

/// Locks that edits of this node share.
const LOCKS: usize = 64;

/// Runs edits of the same keys on this node one after the other. An edit that loses a race begins anew, and in a crowd
/// nearly all lose.
pub(crate) struct EditLocks {
    hasher: RandomState,
    locks: [Mutex<()>; LOCKS],
}

impl Default for EditLocks {
    fn default() -> EditLocks {
        EditLocks { hasher: RandomState::new(), locks: std::array::from_fn(|_| Mutex::new(())) }
    }
}

impl EditLocks {
    /// Waits for the locks of `keys`. All edits take locks in one order, so none deadlock.
    pub(super) async fn hold(&self, keys: &[Key]) -> Vec<MutexGuard<'_, ()>> {
        let mut places: Vec<usize> =
            keys.iter().map(|key| self.hasher.hash_one(key) as usize % LOCKS).collect();
        places.sort_unstable();
        places.dedup();
        let mut held = Vec::with_capacity(places.len());
        for lock in places.into_iter().filter_map(|place| self.locks.get(place)) {
            held.push(lock.lock().await);
        }
        held
    }
}
