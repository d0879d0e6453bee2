//! The feature level in the files of a node, which may be ahead of its store.
//!
//! A node records late which entries are committed. After a crash, a raise that it has applied may lie beyond the entries that
//! its start replays.

use super::replay::{LOG_READ_BYTES, Replay};
use crate::directory::Directory;
use crate::model::Level;
use crate::raft::OpenError;
use crate::raft::apply::{Replica, level_of_entry};
use crate::raft::log::GroupLog;
use crate::wal::Identity;

/// The highest level in the store and in the entries that it has not applied. `None` if the node has never had an entry.
pub(crate) fn logged_level(log: &GroupLog, replica: &Replica) -> Result<Option<Level>, OpenError> {
    let state = log.state();
    let Some(last) = state.last else { return Ok(None) };
    let mut level = replica.level();
    let mut next = replica.applied_index().max(state.purged.map_or(0, |purged| purged.index)) + 1;
    while next <= last.index && level < Level::LATEST {
        let entries = log.read(next..last.index + 1, LOG_READ_BYTES)?;
        level = entries.iter().filter_map(|entry| level_of_entry(&entry.payload)).fold(level, Level::max);
        next = entries.last().map_or(last.index, |entry| entry.id.index) + 1;
    }
    Ok(Some(level))
}

/// The level after all entries of a node that does not open its log. It changes no file, and blocks.
pub(crate) fn last_level(directory: &Directory, identity: &Identity) -> Result<Level, OpenError> {
    Ok(Replay::of_history(directory, identity)?.store.level())
}
