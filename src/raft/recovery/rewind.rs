//! [`Rewind`]: a start on files that may lack acknowledged writes, after a power cut or in a copy of the directory.
//!
//! The store must not give the versions and positions of those writes to others. From level 11 on, the leader sees to that with
//! its epoch (`raft/tasks/epochs.rs`). Below that level the log has no such entry. So a node that is the only member skips revisions
//! and log indexes in a snapshot, which version 0.7 opens too.

use std::sync::Arc;

use super::replay::Replay;
use crate::model::{Level, Timestamp, Version};
use crate::platform::system::random_id;
use crate::raft::OpenError;
use crate::storage::directory::Directory;
use crate::storage::snapshot::{self, Folder};
use crate::storage::wal::Identity;

/// The skipped log indexes exceed those of any lost writes. Their number is random, so that two starts from one copy differ too.
const MIN_SKIPPED_ENTRIES: u64 = 1 << 32;
const SKIPPED_ENTRIES_SPREAD: u64 = 1 << 42;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rewind {
    /// The start has noticed no loss.
    None,
    /// The revision must rise before the next write, if this node leads.
    Due,
    /// The revision has risen by this much.
    Done(u64),
}

impl Rewind {
    /// Call this before the node reads its files, and before it renews `running.json`. Blocks.
    pub(super) fn find(
        directory: &Directory,
        identity: &Identity,
        now: Timestamp,
    ) -> Result<Rewind, OpenError> {
        if directory.may_have_lost_writes()? {
            directory.mark_as_copy()?;
        } else if directory.is_copy() {
            tracing::warn!(
                "the data directory may have gone back in time: it is a copy, or its last start followed a power cut"
            );
        } else {
            return Ok(Rewind::None);
        }
        if has_epochs(directory) {
            return Ok(Rewind::Due);
        }
        // The start itself reports files that cannot be read.
        let Ok(mut replay) = Replay::of_history(directory, identity) else { return Ok(Rewind::Due) };
        let store = &replay.store;
        if store.level() >= Level::EPOCHS || !store.is_initialized() || !replay.is_alone(identity) {
            return Ok(Rewind::Due);
        }
        let revision = store.revision();
        let step = Version(revision).restore_step(now.0);
        replay.store.skip_to_revision(revision + step);
        let entries = MIN_SKIPPED_ENTRIES + random_id() as u64 % SKIPPED_ENTRIES_SPREAD;
        match replay.save_beyond_log(directory, identity.cluster, entries) {
            Ok(()) => Ok(Rewind::Done(step)),
            // A full disk must not keep the node from serving its reads and a flush.
            Err(OpenError::NoSpace(_)) => {
                tracing::warn!(
                    "the disk is too full to skip the versions of lost writes, so fencing tokens may repeat; free space and restart"
                );
                Ok(Rewind::Due)
            }
            Err(error) => Err(error),
        }
    }
}

/// Whether level 11 is certain without a replay, which would double the time of the start.
fn has_epochs(directory: &Directory) -> bool {
    let snapshots = Folder::for_reading(Arc::clone(directory.disk()), &directory.snapshots()).list();
    let newest = snapshots.unwrap_or_default().into_iter().next();
    let level = match newest {
        Some(found) => snapshot::level(&**directory.disk(), &found.path).ok(),
        None => directory.first_level().ok(),
    };
    level >= Some(Level::EPOCHS)
}
