//! The epoch of a store, and the revisions that it skips after it has lost writes.
//!
//! A store that has gone back in time counts its terms and log indexes again. So each leader begins an epoch with a random id,
//! which no other history has.

use std::sync::Arc;

use super::state::Store;
use crate::model::{Level, Stamp};

impl Store {
    pub(super) fn begin_epoch(&mut self, id: u64, revision: u64) {
        Arc::make_mut(&mut self.registry).epoch = id;
        self.skip_to_revision(revision);
    }

    /// Raises the revision to at least this one. That counts as no write.
    pub(crate) fn skip_to_revision(&mut self, revision: u64) {
        let written = self.written_revision();
        self.revision = revision.max(self.revision);
        self.unwritten = written..self.revision;
    }

    /// The stamp of the entry of `term` that the store has just applied. The term tells apart the entries that come before the
    /// epoch of their leader.
    pub(crate) fn stamp(&self, term: u64) -> Stamp {
        Stamp(if self.level >= Level::EPOCHS { self.registry.epoch.wrapping_add(term) } else { 0 })
    }
}
