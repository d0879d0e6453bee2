//! [`Disclosure`]: decides whether a node may send the secret itself to an address that lacks the challenge.
//!
//! Any listener can pretend to be version 0.6. So the decision depends only on the level of this node's own cluster:
//!
//! ```text
//! none yet: the node is empty    only to its seeds, so that it can join a cluster of version 0.6
//! below Level::ACCESS            to any address, because members and other shards may run version 0.6
//! from Level::ACCESS on          never
//! ```
//!
//! The store may lag behind that level: after a start, and while a new member catches up. So the log and the messages of
//! members count too. A raise in the log that never commits thus ends the disclosure until the next start.

use std::sync::atomic::{AtomicU16, Ordering};
use std::sync::{Arc, OnceLock};

use crate::model::Level;

/// The highest level that this node knows its cluster to have.
#[derive(Default)]
pub(crate) struct Disclosure {
    seeds: Vec<String>,
    /// The level in force in the store.
    applied: OnceLock<Arc<AtomicU16>>,
    /// The highest level in the log at the start, or in a message of a member; 0 if there was none.
    noted: AtomicU16,
}

impl Disclosure {
    pub(super) fn new(seeds: Vec<String>) -> Disclosure {
        Disclosure { seeds, ..Disclosure::default() }
    }

    /// Follows the level of the store from now on. Only the first call counts.
    pub(crate) fn follow(&self, applied: Arc<AtomicU16>) {
        let _ = self.applied.set(applied);
    }

    /// Records that this node belongs to a cluster that has at least this level.
    pub(crate) fn note(&self, level: Level) {
        // An empty store has the first level too, so a cluster counts as at the floor.
        self.noted.fetch_max(level.max(Level::FLOOR).0, Ordering::AcqRel);
    }

    /// Whether `address` may get the secret.
    pub(super) fn allows(&self, address: &str) -> bool {
        let applied = self.applied.get().map_or(0, |applied| applied.load(Ordering::Acquire));
        let level = Level(applied.max(self.noted.load(Ordering::Acquire)));
        let is_empty = level < Level::FLOOR;
        if is_empty { self.seeds.iter().any(|seed| seed == address) } else { level < Level::ACCESS }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an empty node trusts only its seeds, and each source of the level ends the disclosure for good.
    #[test]
    fn the_level_of_the_own_cluster_decides() {
        let allowed = |disclosure: &Disclosure| ["seed:1", "other:1"].map(|to| disclosure.allows(to));
        let [applying, told] = [(); 2].map(|()| Disclosure::new(vec!["seed:1".into()]));
        let applied = Arc::new(AtomicU16::new(1));
        applying.follow(Arc::clone(&applied));
        assert_eq!(allowed(&applying), [true, false]);
        applied.store(Level::FLOOR.0, Ordering::Release);
        assert_eq!(allowed(&applying), [true, true]);
        applied.store(Level::ACCESS.0, Ordering::Release);
        assert_eq!(allowed(&applying), [false, false]);

        told.note(Level(1));
        assert_eq!(allowed(&told), [true, true]);
        told.note(Level::ACCESS);
        told.note(Level::FLOOR);
        assert_eq!(allowed(&told), [false, false]);
    }
}
