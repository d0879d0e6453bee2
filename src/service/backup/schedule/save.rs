//! Takes one scheduled backup.
//!
//! ```text
//! changed? -> snapshots -> upload -> still the owner? -> complete -> read back -> owner.json -> delete old ones
//! ```

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::prefix::Prefix;
use crate::model::{BackupLine, Operation, Phase, RegistryChange};
use crate::platform::boxed::try_join_all;
use crate::service::backup::whole::Backups;
use crate::service::error::Error;
use crate::service::message::StatusRequest;
use crate::storage::bucket::{Folder, Name, Saved, Upload};
use crate::storage::snapshot;

/// The limit for a request to the cluster.
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

impl Backups {
    /// Dropping the future aborts the upload.
    pub(super) async fn save(&self, prefix: &Arc<Prefix>) -> io::Result<()> {
        let owner = prefix.with(|prefix, folder| prefix.update(folder, |_| {})).await?;
        let now = self.node.wall_time();
        // The previous leader may have saved since the last look.
        if !prefix.status().is_due(now) {
            return Ok(());
        }
        self.record_line(BackupLine { id: owner.line, cluster: prefix.cluster }).await?;
        let fingerprints = self.fingerprints().await.map_err(io::Error::other)?;
        let names = prefix.with(|_, folder| folder.backups()).await?;
        let current = owner.saved.filter(|saved| saved.fingerprints == fingerprints);
        let name = match current
            .and_then(|saved| Name::parse(&saved.name))
            .filter(|name| names.first() == Some(name))
        {
            Some(name) => name,
            None => self.upload(prefix, Name::new(now, Some(owner.line), names.first())).await?,
        };
        let saved = Saved { name: name.to_string(), fingerprints, current_at_ms: now.0 };
        let finish = move |prefix: &Prefix, folder: &Folder| {
            prefix.update(folder, |owner| {
                owner.saved = Some(saved);
                owner.error = None;
            })?;
            let deleted = folder.delete(&prefix.schedule.retention.obsolete(&names, name));
            deleted.map_err(|error| io::Error::other(format!("cannot delete old backups: {error}")))
        };
        prefix.with(finish).await
    }

    /// On a full disk the record waits for a later look, so that the backup is still taken.
    pub(super) async fn record_line(&self, record: BackupLine) -> io::Result<()> {
        if self.node.registry().backup_line != Some(record) {
            let change = Operation::Registry(RegistryChange::BackupLine(Box::new(record)));
            match self.shards.change_here(change, Instant::now() + TIMEOUT).await {
                Ok(_) | Err(Error::OutOfDisk) => {}
                Err(error) => return Err(io::Error::other(error)),
            }
        }
        Ok(())
    }

    async fn fingerprints(&self) -> Result<Vec<u64>, Error> {
        let request = || StatusRequest { is_confirmed: true, is_detailed: false };
        let deadline = Instant::now() + TIMEOUT;
        let Some(map) = self.shards.known() else {
            return Ok(vec![self.shards.status_here(request(), deadline).await?.fingerprint]);
        };
        let shards = map.catalog.shards.iter().filter(|shard| shard.phase != Phase::Joining);
        let statuses =
            try_join_all(shards.map(|shard| self.shards.status(shard, request(), deadline))).await?;
        Ok(statuses.iter().map(|status| status.fingerprint).collect())
    }

    async fn upload(&self, prefix: &Arc<Prefix>, name: Name) -> io::Result<Name> {
        let started = Instant::now();
        let mut backup = self.take().await.map_err(io::Error::other)?;
        let bytes = backup.taken().bytes;
        let (sender, pieces) = mpsc::channel(1);
        let feed = async move {
            while let Some(Ok(piece)) = backup.next().await
                && sender.send(piece).await.is_ok()
            {}
        };
        tokio::join!(feed, prefix.with(move |prefix, folder| store(prefix, folder, name, bytes, pieces))).1?;
        let file = prefix.schedule.location.join(&name.to_string());
        let duration_ms = started.elapsed().as_millis() as u64;
        tracing::info!(file = %file.display(), bytes, duration_ms, "a backup is saved and verified");
        Ok(name)
    }
}

fn store(
    prefix: &Prefix,
    folder: &Folder,
    name: Name,
    bytes: u64,
    mut pieces: mpsc::Receiver<Bytes>,
) -> io::Result<()> {
    folder.delete_unfinished(name)?;
    let mut upload = Upload::begin(folder, &name.to_string(), bytes)?;
    while let Some(piece) = pieces.blocking_recv() {
        upload.write(piece)?;
    }
    prefix.update(folder, |_| {})?;
    upload.finish()?;
    snapshot::verify_upload(folder, &name.to_string()).map(drop).map_err(|error| match error {
        snapshot::Error::Io { source, .. } => {
            io::Error::other(format!("cannot read the backup back: {source}"))
        }
        error => io::Error::other(error),
    })
}
