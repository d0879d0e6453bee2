//! Decides which flags of `redis-server`, or which values of `store.*` or of a followed file, a node applies to the settings of its cluster.
//!
//! The members of a cluster share their settings, but each has its own flags. A member therefore applies only the flags
//! that have changed since its last start. Otherwise any restart would undo the change of an admin.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::setup::Setup;
use crate::model::{Assignment, SettingsChange, Storage};
use crate::platform::disk::Real;
use crate::storage::directory::{Applied, Notes};

/// Values by the labels of their settings.
pub(super) type Record = BTreeMap<String, String>;

/// The limits that the start of an existing node will apply.
pub(super) fn due_limits(setup: &Setup, all: &[Assignment]) -> SettingsChange {
    let applied = Notes::new(Arc::new(Real), &setup.config.data_dir)
        .applied(Applied::Flags)
        .unwrap_or_else(|| record(all.iter()));
    SettingsChange::of(&Vec::from_iter(all.iter().filter(|flag| is_due(setup, &applied, flag)).cloned())).0
}

pub(super) fn is_due(setup: &Setup, applied: &Record, flag: &Assignment) -> bool {
    setup.is_single_redis() || has_changed(applied, flag)
}

pub(super) fn has_changed(applied: &Record, (setting, value): &Assignment) -> bool {
    applied.get(setting.label()) != Some(&value.to_string())
}

/// Divides the assignments into those that are due, and the others.
pub(super) fn split_due(
    all: &[Assignment],
    has_changed: impl Fn(&Assignment) -> bool,
) -> (Vec<Assignment>, Vec<Assignment>) {
    // A change of `redeliver-pops` clears the prefixes.
    let clears_prefixes =
        all.iter().any(|flag| matches!(flag.0.storage, Storage::Redelivery) && has_changed(flag));
    all.iter().cloned().partition(|flag| {
        has_changed(flag) || clears_prefixes && matches!(flag.0.storage, Storage::RedeliveryPrefixes)
    })
}

pub(super) fn record<'a>(flags: impl Iterator<Item = &'a Assignment>) -> Record {
    flags.map(|(setting, value)| (setting.label().to_owned(), value.to_string())).collect()
}

/// The record of the followed files. Call this before the node opens: one that rejoins as a new member moves its files
/// aside. Blocks.
pub(super) fn last_record(setup: &Setup) -> Record {
    let notes = Notes::new(Arc::new(Real), &setup.config.data_dir);
    notes.applied(Applied::Flags).unwrap_or_default()
}
