//! Returns a setting that leaves the settings file to the value that it had before.
//!
//! ```text
//! earlier:LABEL   the cluster's value before this node applied the setting of its file
//! given:LABEL     the value that the file has last given
//! ```
//!
//! Only the node that has made a change knows the earlier value. Without one, or after the change of an admin, a setting stays.

use crate::model::{Assignment, Prefixes, SETTINGS, Setting, SettingType, SettingValue, Storage};
use crate::server::app::due_flags::Record;
use crate::server::config::SettingsFile;

/// Notes that the file has replaced the `old` values with `new` ones.
pub(super) fn note_changes(record: &mut Record, old: &[Assignment], new: &[Assignment]) {
    for ((setting, old), (_, new)) in old.iter().zip(new) {
        let (label, old) = (setting.label(), old.to_string());
        // The value that an earlier version of the file has given is nothing to return to.
        if record.get(label) != Some(&old) && record.get(&given(setting)) != Some(&old) {
            record.insert(earlier(setting), old);
        }
        record.insert(given(setting), new.to_string());
    }
}

/// Notes that the cluster has these values of the file, perhaps through another node.
pub(super) fn note_values(record: &mut Record, values: &[Assignment]) {
    for (setting, value) in values {
        record.entry(given(setting)).and_modify(|text| *text = value.to_string());
    }
}

/// The assignments with their side effect: `redeliver_pops` clears the prefixes for redelivery.
pub(super) fn with_effects(assignments: &[Assignment]) -> Vec<Assignment> {
    let clears = assignments.iter().any(|(setting, _)| matches!(setting.storage, Storage::Redelivery));
    let prefixes = SETTINGS.iter().filter(|setting| clears && setting.kind == SettingType::Prefixes);
    let cleared = prefixes.map(|setting| (setting, SettingValue::Prefixes(Prefixes::default())));
    assignments.iter().cloned().chain(cleared).collect()
}

/// The earlier values of the settings that have left the file. Forgets those that an admin has changed since.
pub(super) fn due(
    record: &mut Record,
    file: &SettingsFile,
    current: impl Fn(&Setting) -> SettingValue,
) -> Vec<Assignment> {
    let named = with_effects(&file.assignments);
    let mut due = Vec::new();
    for setting in
        SETTINGS.iter().filter(|setting| named.iter().all(|(one, _)| one.label() != setting.label()))
    {
        let is_untouched =
            record.get(&given(setting)).is_some_and(|text| *text == current(setting).to_string());
        let value = record.get(&earlier(setting)).and_then(|text| SettingsFile::value(setting, text));
        match value.filter(|_| is_untouched) {
            Some(value) => due.push((setting, value)),
            None => forget(record, setting),
        }
    }
    due
}

pub(super) fn forget(record: &mut Record, setting: &Setting) {
    record.remove(&earlier(setting));
    record.remove(&given(setting));
}

fn earlier(setting: &Setting) -> String {
    format!("earlier:{}", setting.label())
}

fn given(setting: &Setting) -> String {
    format!("given:{}", setting.label())
}
