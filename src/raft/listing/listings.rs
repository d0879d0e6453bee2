//! [`Listings`]: the parts and the indexes that all listings share.

use std::sync::Arc;

use super::indexes::Indexes;
use crate::raft::admission::Sizer;
use crate::raft::parts::Parts;
use crate::raft::read::Reads;
use crate::raft::replica::{EventFeed, Replica};
use crate::raft::time::ClusterTime;

/// Lists the keys of this shard.
pub(crate) struct Listings {
    pub(super) replica: Arc<Replica>,
    pub(super) feed: EventFeed,
    pub(super) time: Arc<ClusterTime>,
    pub(super) reads: Arc<Reads>,
    pub(super) sizer: Arc<Sizer>,
    pub(super) indexes: Indexes,
}

impl Listings {
    pub(crate) fn new(parts: &Parts) -> Listings {
        Listings {
            replica: parts.core.replica.clone(),
            feed: EventFeed::new(parts.core.replica.clone(), parts.identity.cluster),
            time: parts.core.time.clone(),
            reads: parts.reads.clone(),
            sizer: parts.sizer.clone(),
            indexes: Indexes::default(),
        }
    }

    /// Frees the indexes that no listing has used for a while.
    pub(crate) fn drop_idle_indexes(&self) {
        self.indexes.drop_idle();
    }
}
