//! [`LastState`]: everything that a stopped node has on its disk, for a backup. It only reads the data directory.

use std::path::Path;
use std::sync::{Arc, mpsc};

use super::replay::Replay;
use super::time_note::noted_offset;
use crate::model::ClockOffset;
use crate::platform::disk::Disk;
use crate::platform::system::spawn_thread;
use crate::raft::OpenError;
use crate::storage::directory::Directory;
use crate::storage::snapshot::{self, Progress, Sending};
use crate::storage::wal::Identity;

/// The store after the last entry of the log, which may not be committed.
pub(crate) struct LastState {
    directory: Directory,
    identity: Identity,
    replay: Replay,
}

impl LastState {
    /// `None` if the directory has no node, or if that is running.
    pub(crate) fn read(disk: Arc<dyn Disk>, data_dir: &Path) -> Result<Option<LastState>, OpenError> {
        let directory = Directory::new(disk, data_dir);
        // The lock is not kept, so that a backup never prevents a start. A read-only volume has no lock to give.
        if !directory.has_node().unwrap_or(false) || matches!(directory.lock(), Err(OpenError::Locked(_))) {
            return Ok(None);
        }
        let Some(identity) = directory.known()? else { return Ok(None) };
        let replay = Replay::of_history(&directory, &identity)?;
        Ok(Some(LastState { directory, identity, replay }))
    }

    /// Whether it has all acknowledged writes: the node is the only voter of the only shard.
    pub(crate) fn is_complete(&self) -> bool {
        self.replay.membership.voter_ids().eq([self.identity.node])
            && self.replay.store.shard().is_none_or(|shard| !shard.is_split())
    }

    /// The last offset of the voters' wall clocks that the node has noted.
    pub(crate) fn clock_offset(&self) -> ClockOffset {
        noted_offset(&self.directory, self.identity.cluster)
    }

    /// Streams it as a snapshot, from a thread that ends with its reader.
    pub(crate) fn send(self) -> Result<Sending, OpenError> {
        let LastState { directory, identity, replay } = self;
        let (store, globals, meta) = replay.into_cut(&directory, identity.cluster)?;
        let (sender, receiver) = mpsc::channel();
        let encode = move || {
            let ready = |sending| _ = sender.send(Ok(sending));
            if let Err(error) = snapshot::stream(&store, (globals, meta), 0, &Progress::default(), ready) {
                _ = sender.send(Err(error));
            }
        };
        spawn_thread("backup", encode).map_err(|error| OpenError::io(directory.root(), error))?;
        Ok(receiver.recv().expect("the thread does not panic")?)
    }
}
