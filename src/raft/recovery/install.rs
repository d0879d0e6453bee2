//! Finishes the install of a snapshot that a crash has interrupted.
//!
//! ```text
//! the file gets its name -> raft saves the vote, and truncates a conflicting log -> the store is replaced -> raft purges the log
//! ```
//!
//! A crash between these steps leaves the snapshot beside a log that ends earlier, or that has another entry at the
//! snapshot's index. openraft rejects some of these logs, and takes others for the continuation of the snapshot.
//!
//! Such a log has nothing to keep. The snapshot has all committed entries up to its index. A later entry follows an entry that
//! was never committed, so it cannot be committed either (Raft, sections 5.3 and 7).

use crate::raft::log::GroupLog;
use crate::raft::types::{GROUP, StoredMembership};
use crate::storage::wal::{Identity, LogId, Survey, Vote};

/// Whether the snapshot that ends at `last` and has this `membership` replaces the whole log.
///
/// It never replaces a log that is committed at its index. No install leaves that state.
pub(super) fn replaces_log(
    last: LogId,
    membership: &StoredMembership,
    survey: &Survey,
    identity: &Identity,
) -> bool {
    let has = |id: LogId| survey.log_id(GROUP.0, id.index).is_some_and(|own| own.term == id.term);
    let log = survey.state(GROUP.0);
    // Each entry of a sole voter is committed.
    let committed = if membership.voter_ids().eq([identity.node]) { log.last } else { log.committed };
    !has(last) && !committed.is_some_and(|id| id.index >= last.index && has(id))
}

/// Empties the log, so that it continues after the snapshot that ends at `last`.
///
/// This does not wait for the disk, which may be full. Later records become durable only after these, and the start after
/// another crash repeats the repair.
pub(super) fn replace_log(log: &GroupLog, last: LogId, identity: &Identity) {
    // With a lower term, the node would append the entries of a deposed leader to the snapshot.
    if log.state().vote.is_none_or(|vote| vote.term < last.term) {
        log.save_vote(Vote { term: last.term, node: identity.node, committed: false }, Box::new(drop));
    }
    if log.log_id(last.index).is_some() {
        tracing::warn!(
            index = last.index,
            "removing uncommitted entries that conflict with the leader's snapshot"
        );
        let before = last.index.checked_sub(1).and_then(|index| log.log_id(index));
        log.truncate_after(before, Box::new(drop));
    }
    log.purge_upto(last, Box::new(drop));
}
