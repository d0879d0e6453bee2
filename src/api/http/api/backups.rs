//! Snapshots and backups.

use std::sync::Arc;

use poem_openapi::OpenApi;

use super::context::{ApiContext, Group};
use super::operations::{Failure, GetBackup, Snapshot};
use crate::api::http::codec::{Coding, Encoded, Octets, Param};
use crate::api::http::documents::{SnapshotBody, Streamed};
use crate::service::Requester;

/// Operations that make copies of the store.
pub(crate) struct Backups(pub(super) Arc<ApiContext>);

#[OpenApi]
impl Backups {
    /// Download a backup
    ///
    /// Streams a consistent snapshot of the whole store without blocking writes. It includes every write
    /// acknowledged before the request, or fails if the node cannot confirm that. `kvorum restore` creates a new
    /// cluster from it and `kvorum snapshot verify` checks it; both detect a corrupt or truncated file.
    ///
    /// The request has no timeout. A node streams at most two backups at a time, and aborts one if the client
    /// reads nothing for a minute.
    ///
    /// ```sh
    /// curl -s -OJ http://127.0.0.1:8080/v1/admin/backup
    /// ```
    #[oai(path = "/v1/admin/backup", method = "get", operation_id = "getBackup", tag = "Group::Node")]
    async fn get_backup(
        &self,
        caller: Requester,
        /// Save this node's own state, which may lack acknowledged writes and has no keys of other shards.
        local: Param<bool>,
        _accept: Octets,
    ) -> Result<Streamed, Failure<GetBackup>> {
        let kv = self.0.kv()?;
        Ok(Streamed(if local.0 {
            kv.backups.local_backup(&caller).await?
        } else {
            kv.backups.backup(&caller).await?
        }))
    }

    /// Take a snapshot
    ///
    /// Writes a snapshot to the data directory without compacting the log. Responds after the snapshot is on
    /// disk and verified. Writes nothing if the state has not changed since the last snapshot.
    ///
    /// ```sh
    /// curl -s -X POST http://127.0.0.1:8080/v1/admin/snapshot
    /// ```
    #[oai(path = "/v1/admin/snapshot", method = "post", operation_id = "snapshot", tag = "Group::Node")]
    async fn snapshot(
        &self,
        caller: Requester,
        coding: Coding,
    ) -> Result<Encoded<SnapshotBody>, Failure<Snapshot>> {
        let taken = self.0.kv()?.backups.snapshot(&caller).await?;
        Ok(Encoded(coding, taken.into()))
    }
}
