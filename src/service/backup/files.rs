//! Lists the backups in the prefix of the schedule.

use std::cmp::Reverse;
use std::io;

use tokio::sync::Semaphore;

use super::whole::Backups;
use crate::model::Timestamp;
use crate::platform::boxed::spawn_blocking;
use crate::storage::bucket::{Folder, Name};

/// A listing outlives a caller that times out, so a bucket that hangs must not take a thread for each.
static LISTING: Semaphore = Semaphore::const_new(1);

pub(crate) struct BackupFile {
    pub(crate) name: String,
    pub(crate) taken_at: Timestamp,
    pub(crate) bytes: u64,
}

impl Backups {
    /// The newest first. Empty without a schedule. It checks no permission.
    pub(crate) async fn files(&self) -> io::Result<Vec<BackupFile>> {
        let Some(location) = self.scheduled().and_then(|status| status.location) else {
            return Ok(Vec::new());
        };
        let permit = LISTING.acquire().await;
        let listing = spawn_blocking(move || {
            let _permit = permit;
            Folder::open(&location)?.files()
        });
        let files = listing.await??.into_iter();
        let mut backups: Vec<_> = files
            .filter_map(|(name, bytes)| {
                Some(BackupFile { taken_at: Name::parse(&name)?.time(), name, bytes })
            })
            .collect();
        backups.sort_by_key(|backup| Reverse(backup.taken_at));
        Ok(backups)
    }
}
