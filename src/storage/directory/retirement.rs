//! Retirement: the directory of a node that is no longer a member has the mark `retired.json`.
//!
//! A node that has left joins as a new member at its next start. That start first moves the old files aside,
//! and deletes nothing. With `cluster.rejoin` a node that was removed does the same: where an orchestrator
//! gives a node its old volume back, nobody is there to empty it. Otherwise a node that was removed or replaced
//! does not start until an operator empties its directory.

use serde::{Deserialize, Serialize};

use super::error::{OpenError, Retired};
use super::identity::{ADMIN_SOCKET, Directory, FORMAT, NODE, REDIS_RECORD};
use crate::model::member::hex;
use crate::platform::disk::Ballast;
use crate::storage::wal;

const RETIRED: &str = "retired.json";

/// Files that stay where they are when the others move aside.
pub(crate) const KEPT_IN_PLACE: [&str; 5] = ["lock", "history", ADMIN_SOCKET, Ballast::NAME, REDIS_RECORD];

/// Prefix of the directory for the files of a node that has left.
const RETIRED_PREFIX: &str = "retired-";

/// Prefix of the directory for the files of a node that may have lost acknowledged writes.
pub(super) const UNCLEAN_PREFIX: &str = "unclean-";

/// Prefixes of all directories with old files.
const ALL_PREFIXES: [&str; 3] = [RETIRED_PREFIX, "lost-", UNCLEAN_PREFIX];

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RetiredFile {
    format: u32,
    reason: String,
    /// False while the node has asked to leave and has no answer yet.
    is_done: bool,
    cluster: String,
    node: u64,
}

impl Directory {
    /// Marks that the node is about to ask to leave. So the reason is known even if the answer is lost.
    pub(crate) fn begin_leaving(&self) -> Result<(), OpenError> {
        self.mark(Retired::Left, false)
    }

    /// Removes that mark: the node stays a member.
    pub(crate) fn cancel_leaving(&self) -> Result<(), OpenError> {
        let path = self.root().join(RETIRED);
        let removed = self.disk().remove(&path).and_then(|()| self.disk().sync_dir(self.root()));
        removed.map_err(|error| OpenError::io(path, error))
    }

    /// Whether the node has asked to leave.
    pub(crate) fn is_leaving(&self) -> Result<bool, OpenError> {
        Ok(self.read::<RetiredFile>(RETIRED)?.is_some_and(|mark| mark.reason == Retired::Left.name()))
    }

    /// Marks that the node is no longer a member.
    pub(crate) fn retire(&self, reason: Retired) -> Result<(), OpenError> {
        self.mark(reason, true)
    }

    fn mark(&self, retired: Retired, is_done: bool) -> Result<(), OpenError> {
        let identity = self.known()?.unwrap_or(wal::Identity { cluster: 0, node: 0, incarnation: 0 });
        let reason = retired.name().to_owned();
        let cluster = hex(identity.cluster);
        let node = identity.node;
        self.write(RETIRED, &RetiredFile { format: FORMAT, reason, is_done, cluster, node })
    }

    /// Moves the files of a node that has left aside, and with `rejoin` those of a node that was removed. Refuses
    /// the directory of any other retired node. Call this with the lock.
    pub(crate) fn check_retired(&self, rejoin: bool) -> Result<(), OpenError> {
        let Some(mark) = self.read::<RetiredFile>(RETIRED)?.filter(|mark| mark.is_done) else {
            return Ok(());
        };
        let reason = Retired::named(&mark.reason).ok_or_else(|| OpenError::Damaged {
            file: self.root().join(RETIRED),
            offset: 0,
            what: "unknown retirement reason".into(),
        })?;
        if reason != Retired::Left && !(rejoin && reason == Retired::Removed) {
            return Err(OpenError::Retired(self.root().to_owned(), reason));
        }
        let aside = format!("{RETIRED_PREFIX}{}-{}", mark.cluster, mark.node);
        self.set_aside(&aside, &KEPT_IN_PLACE)?;
        let reason = reason.name();
        tracing::info!(
            to = aside,
            reason,
            "this node is no longer a member: it has moved its old files aside"
        );
        Ok(())
    }

    /// Moves all files but `staying` and earlier old files into a directory below this one.
    ///
    /// `node.json` moves first: without it no start takes the rest for a node with an incomplete log. The
    /// mark of a retired node moves last: while it is here, a start continues the move. Can be repeated after
    /// it was cut off. A file that exists in both places stays, because it is newer than the move.
    pub(crate) fn set_aside(&self, name: &str, staying: &[&str]) -> Result<(), OpenError> {
        let aside = self.root().join(name);
        let io = |error| OpenError::io(&aside, error);
        self.disk().create_dir_all(&aside).map_err(io)?;
        let moved = self.names(&aside)?;
        let mut names = self.names(self.root())?;
        names.retain(|name| {
            let stays = staying.contains(&name.as_str()) || moved.contains(name);
            !stays && !ALL_PREFIXES.iter().any(|aside| name.starts_with(aside))
        });
        let is_first = |name: &&String| *name == NODE;
        let is_last = |name: &&String| *name == RETIRED;
        let others = names.iter().filter(|name| !is_first(name) && !is_last(name)).collect();
        let steps: [Vec<&String>; 3] =
            [names.iter().filter(is_first).collect(), others, names.iter().filter(is_last).collect()];
        for step in steps {
            self.disk().sync_dir(&aside).and_then(|()| self.disk().sync_dir(self.root())).map_err(io)?;
            for name in step {
                self.disk().rename(&self.root().join(name), &aside.join(name)).map_err(io)?;
            }
        }
        self.disk().sync_dir(&aside).and_then(|()| self.disk().sync_dir(self.root())).map_err(io)
    }

    /// Reverses [`Directory::set_aside`], and removes the files that have taken the names since. `node.json` moves last,
    /// so either move can follow one that was cut off. Nothing moves into a directory that has a node.
    pub(crate) fn put_back(&self, name: &str) -> Result<(), OpenError> {
        let (disk, aside) = (self.disk(), self.root().join(name));
        let io = |error| OpenError::io(&aside, error);
        if !disk.exists(&aside).map_err(io)? {
            return Ok(());
        }
        let sync = || disk.sync_dir(self.root()).and_then(|()| disk.sync_dir(&aside)).map_err(io);
        let mut names = if self.has_node()? { Vec::new() } else { self.names(&aside)? };
        names.sort_by_key(|name| name == NODE);
        for name in names {
            let to = self.root().join(&name);
            if disk.exists(&to).map_err(io)? {
                disk.remove_dir_all(&to).map_err(io)?;
            }
            sync()?;
            disk.rename(&aside.join(name), &to).map_err(io)?;
        }
        sync()?;
        if self.names(&aside)?.is_empty() { disk.remove_dir_all(&aside).map_err(io) } else { Ok(()) }
    }
}
