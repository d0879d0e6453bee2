//! [`Cut`]: reads one state of the running store, in short holds of its lock.

use parking_lot::{RwLock, RwLockReadGuard};

use super::error::Error;
use super::pace::Pace;
use crate::engine::store::{Effects, Held, RecordRef, Side, Store, Walk};

/// Most slots and bytes of keys and values copied under one hold of the lock.
const CHUNK_SLOTS: usize = 256;
const CHUNK_BYTES: usize = 64 << 10;

/// Displaced records are taken from the store once they have this size.
const DRAIN_BYTES: usize = 128 << 10;

/// The cut in the store. Dropping this abandons the cut if it still exists.
pub(super) struct Cut<'a> {
    pub(super) store: &'a RwLock<Store>,
    /// False once this cut has ended. Another cut in the store belongs to the next snapshot.
    is_mine: bool,
    /// The size of the displaced records at the last chunk.
    side_bytes: usize,
}

impl<'a> Cut<'a> {
    /// Takes over the cut that `store` has begun.
    pub(super) fn new(store: &'a RwLock<Store>) -> Cut<'a> {
        Cut { store, is_mine: true, side_bytes: 0 }
    }

    /// Copies the next chunk.
    pub(super) fn walk(
        &mut self,
        pace: &mut Pace,
        visit: &mut dyn FnMut(RecordRef<'_>, Option<Held>),
    ) -> Result<Walk, Error> {
        let store = self.store.read();
        let walk = pace.work(|| store.walk_all(CHUNK_SLOTS, CHUNK_BYTES, visit));
        self.side_bytes = store.side_bytes();
        RwLockReadGuard::unlock_fair(store);
        self.is_mine = walk != Walk::Abandoned;
        if self.is_mine { Ok(walk) } else { Err(Error::Abandoned) }
    }

    pub(super) fn is_side_due(&self) -> bool {
        self.side_bytes >= DRAIN_BYTES
    }

    /// Takes the records that writes have displaced so far.
    pub(super) fn side(&mut self) -> Result<Side, Error> {
        let side = self.store.write().drain_side();
        self.is_mine = side.is_some();
        side.ok_or(Error::Abandoned)
    }

    /// Ends the cut, and takes the remaining displaced records.
    pub(super) fn end(&mut self) -> Result<Side, Error> {
        let mut effects = Effects::new();
        // A separate statement frees the lock before `effects`, which is large, is dropped.
        let side = self.store.write().end_cut(&mut effects);
        self.is_mine = false;
        side.ok_or(Error::Abandoned)
    }
}

impl Drop for Cut<'_> {
    fn drop(&mut self) {
        if self.is_mine {
            let mut effects = Effects::new();
            self.store.write().abandon_cut(&mut effects);
        }
    }
}
