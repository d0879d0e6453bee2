//! [`Prefix`]: one node's access to the prefix of the schedule.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::model::Timestamp;
use crate::platform::boxed::spawn_blocking;
use crate::service::backup::status::{BackupSchedule, BackupStatus, Standing};
use crate::storage::bucket::{Folder, Owner};

pub(super) struct Prefix {
    pub(super) schedule: BackupSchedule,
    pub(super) cluster: u128,
    pub(super) status: Arc<Mutex<Option<BackupStatus>>>,
    /// Held from reading the owner to writing it.
    pub(super) turn: Mutex<()>,
    /// Kept for its connections and credentials. An error drops it, so that renewed certificates are read.
    folder: Mutex<Option<Folder>>,
    pub(super) warned_at: Mutex<Option<Instant>>,
}

impl Prefix {
    pub(super) fn new(
        schedule: BackupSchedule,
        cluster: u128,
        status: Arc<Mutex<Option<BackupStatus>>>,
    ) -> Prefix {
        Prefix {
            schedule,
            cluster,
            status,
            turn: Mutex::default(),
            folder: Mutex::default(),
            warned_at: Mutex::default(),
        }
    }

    /// Runs blocking requests off the runtime.
    pub(super) async fn with<T: Send + 'static>(
        self: &Arc<Prefix>,
        work: impl FnOnce(&Prefix, &Folder) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let prefix = Arc::clone(self);
        spawn_blocking(move || {
            let cached = prefix.folder.lock().clone();
            let folder = cached.map_or_else(|| Folder::open(&prefix.schedule.location), Ok)?;
            let result = work(&prefix, &folder);
            *prefix.folder.lock() = result.is_ok().then_some(folder);
            result
        })
        .await?
    }

    pub(super) fn cluster_text(&self) -> String {
        format!("{:032x}", self.cluster)
    }

    /// Changes the file of the owner, which must be this cluster. Blocks.
    pub(super) fn update(&self, folder: &Folder, change: impl FnOnce(&mut Owner)) -> io::Result<Owner> {
        let _turn = self.turn.lock();
        let owner = folder.owner()?.filter(|owner| owner.cluster == self.cluster_text());
        let mut owner = owner.ok_or_else(|| io::Error::other("this cluster no longer owns the prefix"))?;
        change(&mut owner);
        folder.renew(owner).inspect(|owner| self.note(Standing::Owner, owner))
    }

    pub(super) fn note(&self, standing: Standing, owner: &Owner) {
        self.change_status(|status| {
            let own = (standing == Standing::Owner).then_some(owner);
            status.current_at = own.and_then(|own| Some(Timestamp(own.saved.as_ref()?.current_at_ms)));
            status.error = own.and_then(|own| own.error.clone());
            status.standing = standing;
        });
    }

    pub(super) fn change_status(&self, change: impl FnOnce(&mut BackupStatus)) {
        let new = || BackupStatus {
            location: Some(self.schedule.location.clone()),
            interval: self.schedule.interval,
            ..BackupStatus::default()
        };
        change(self.status.lock().get_or_insert_with(new));
    }

    pub(super) fn status(&self) -> BackupStatus {
        self.status.lock().clone().unwrap_or_default()
    }
}
