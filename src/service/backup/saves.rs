//! Backups, snapshots and compactions as admins ask for them. Each has an entry in the audit trail.

use bytes::Bytes;
use tokio::sync::mpsc::Receiver;

use super::stream::Backup;
use super::whole::Backups;
use crate::raft::{Compaction, Taken};
use crate::service::context::Requester;
use crate::service::error::{Error, administration};

impl Backups {
    /// A backup of this node's own state, which may lack acknowledged writes.
    pub(crate) async fn local_backup(&self, caller: &Requester) -> Result<Backup, Error> {
        self.audit.as_admin(caller, "backup", "local", self.take_local()).await
    }

    /// An RDB file of all shards, in pieces. An empty piece follows the last one.
    pub(crate) async fn export(&self, caller: &Requester) -> Result<Receiver<Bytes>, Error> {
        Ok(self
            .backup(caller)
            .await?
            .into_rdb(self.node.dumps().clock_offset(), self.node.memory().spare_bytes()))
    }

    /// Starts a snapshot of this node. [`Error::Conflict`] if one is running.
    pub(crate) async fn begin_snapshot(&self, caller: &Requester) -> Result<(), Error> {
        let begin = async {
            self.node.compactor().begin_snapshot().map_err(|error| administration("snapshot", error))
        };
        self.audit.as_admin(caller, "snapshot", "", begin).await
    }

    /// Starts a compaction of this node's log, which leaves what undo needs. [`Error::Conflict`] if one is running.
    pub(crate) async fn begin_compaction(&self, caller: &Requester) -> Result<(), Error> {
        let begin = async {
            self.node.compactor().begin_compaction(true).map_err(|error| administration("compaction", error))
        };
        self.audit.as_admin(caller, "compact", "", begin).await
    }

    /// Takes a snapshot and drops the log that it covers. Ignores the request's deadline: a large store takes long.
    pub(crate) async fn compact(&self, caller: &Requester) -> Result<Compaction, Error> {
        let compact =
            async { self.node.compact().await.map_err(|error| administration("compaction", error)) };
        self.audit.as_admin(caller, "compact", "", compact).await
    }

    /// Takes a snapshot and leaves the log as it is. Not bound to the request's deadline.
    pub(crate) async fn snapshot(&self, caller: &Requester) -> Result<Taken, Error> {
        let snapshot =
            async { self.node.snapshot().await.map_err(|error| administration("snapshot", error)) };
        self.audit.as_admin(caller, "snapshot", "", snapshot).await
    }

    /// Takes a snapshot of every shard to be read, while writes go on. Not bound to the request's deadline.
    pub(crate) async fn backup(&self, caller: &Requester) -> Result<Backup, Error> {
        // A backup has all keys, and hashes of passwords and tokens.
        self.audit.as_admin(caller, "backup", "", self.take()).await
    }
}
