//! The settings of scheduled backups, and their state as one node knows it.

use std::time::Duration;

use crate::model::Timestamp;
use crate::storage::bucket::{Location, Retention};

/// The owner of a prefix rewrites `owner.json` this often, or once for each backup interval if shorter.
const MAX_RENEWAL_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct BackupSchedule {
    pub(crate) location: Location,
    pub(crate) interval: Duration,
    pub(crate) retention: Retention,
}

impl BackupSchedule {
    pub(super) fn renewal_interval(&self) -> Duration {
        self.interval.min(MAX_RENEWAL_INTERVAL)
    }

    /// It outlasts an election and some failed renewals.
    pub(super) fn owner_timeout_s(&self) -> u64 {
        4 * self.renewal_interval().as_secs() + 10
    }
}

/// The relation of this cluster to the prefix.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Standing {
    /// The prefix has no owner, or has not been read yet.
    #[default]
    Unclaimed,
    Owner,
    /// This cluster was restored from the line, and continues it if the owner stays silent.
    Waiting,
    Rejected(String),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct BackupStatus {
    pub(crate) location: Option<Location>,
    pub(crate) interval: Duration,
    pub(crate) standing: Standing,
    /// The newest backup has every write up to this time.
    pub(crate) current_at: Option<Timestamp>,
    pub(crate) error: Option<String>,
    /// The leader's [`BackupStatus::own_report`], if another node leads and responds.
    pub(super) leader_report: Option<String>,
}

impl BackupStatus {
    /// The reason why backups fail on this node. It is empty if they work, and `None` until the node knows.
    pub(crate) fn own_report(&self) -> Option<String> {
        match &self.standing {
            Standing::Rejected(reason) => Some(format!("{reason}: change backup.url")),
            Standing::Unclaimed => self.error.clone(),
            Standing::Owner | Standing::Waiting => Some(self.error.clone().unwrap_or_default()),
        }
    }

    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        // A time far ahead comes from a wrong clock.
        let is_old = |at: Timestamp| u128::from(now.0.abs_diff(at.0)) >= self.interval.as_millis();
        self.standing == Standing::Owner && self.current_at.is_none_or(is_old)
    }
}
