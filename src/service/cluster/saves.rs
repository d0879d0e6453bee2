//! Snapshots and compactions in the background, as Redis clients ask for them.

use bytes::Bytes;
use tokio::sync::mpsc::Receiver;

use crate::raft::{Base, Saves};
use crate::service::backup::Backup;
use crate::service::caller::Caller;
use crate::service::error::{Error, administration};
use crate::service::kv::Kv;

impl Kv {
    /// The progress and the results of this node's snapshots.
    pub(crate) fn saves(&self) -> Saves {
        self.node.saves()
    }

    /// The oldest state that can be rebuilt from this node's files.
    pub(crate) fn oldest_state(&self) -> Option<Base> {
        self.node.oldest_state()
    }

    /// A backup of this node's own state, which may lack acknowledged writes.
    pub(crate) async fn local_backup(&self, caller: &Caller) -> Result<Backup, Error> {
        self.as_admin(caller, "backup", "local", Box::pin(self.backups.take_local())).await
    }

    /// An RDB file of all shards, in pieces. An empty piece follows the last one.
    pub(crate) async fn export(&self, caller: &Caller) -> Result<Receiver<Bytes>, Error> {
        Ok(self.backup(caller).await?.into_rdb(self.node.spare_bytes()))
    }

    /// Starts a snapshot of this node. [`Error::Conflict`] if one is running.
    pub(crate) async fn begin_snapshot(&self, caller: &Caller) -> Result<(), Error> {
        let begin = async { self.node.begin_snapshot().map_err(|error| administration("snapshot", error)) };
        self.as_admin(caller, "snapshot", "", begin).await
    }

    /// Starts a compaction of this node's log. [`Error::Conflict`] if one is running.
    pub(crate) async fn begin_compaction(&self, caller: &Caller) -> Result<(), Error> {
        let begin =
            async { self.node.begin_compaction().map_err(|error| administration("compaction", error)) };
        self.as_admin(caller, "compact", "", begin).await
    }
}
