//! Finds out whether a schedule can succeed, without a node. It changes neither the owner nor a backup.

use std::io;
use std::sync::Arc;

use super::claim::Claim;
use super::prefix::Prefix;
use crate::service::backup::status::{BackupSchedule, Standing};
use crate::storage::bucket::Folder;

impl BackupSchedule {
    /// `original` is the id of the cluster, if it is known to continue the line of no other. Blocks.
    pub(crate) fn check(&self, original: Option<u128>) -> io::Result<()> {
        let folder = Folder::open(&self.location)?;
        folder.probe(getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?)?;
        let Some(cluster) = original else {
            if let Some(owner) = folder.owner()? {
                tracing::warn!(
                    "only cluster {}, or one restored from its backups, can back up to {}",
                    owner.cluster,
                    self.location
                );
            }
            return Ok(());
        };
        let prefix = Prefix::new(self.clone(), cluster, Arc::default());
        Claim::default().look(&prefix, &folder)?;
        match prefix.status().standing {
            Standing::Rejected(reason) => Err(io::Error::other(reason)),
            _ => Ok(()),
        }
    }
}
