//! Decides which flags of `redis-server` a start applies to the settings of its cluster.
//!
//! The members of a cluster share their settings, but each has its own flags. A member therefore applies only the flags
//! that have changed since its last start. Otherwise any restart would undo the change of an admin.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::setup::Setup;
use crate::disk::Real;
use crate::model::{Assignment, SettingsChange};
use crate::raft::Notes;

/// Values by the labels of their settings.
pub(super) type Record = BTreeMap<String, String>;

/// The limits that the start of an existing node will apply.
pub(super) fn due_limits(setup: &Setup, all: &[Assignment]) -> SettingsChange {
    let applied =
        Notes::new(Arc::new(Real), &setup.config.data_dir).flags().unwrap_or_else(|| record(all.iter()));
    SettingsChange::of(&Vec::from_iter(all.iter().filter(|flag| is_due(setup, &applied, flag)).cloned())).0
}

pub(super) fn is_due(setup: &Setup, applied: &Record, (setting, value): &Assignment) -> bool {
    setup.is_single_redis() || applied.get(setting.label()) != Some(&value.to_string())
}

pub(super) fn record<'a>(flags: impl Iterator<Item = &'a Assignment>) -> Record {
    flags.map(|(setting, value)| (setting.label().to_owned(), value.to_string())).collect()
}
