//! [`SettingsFile`]: the contents of `cluster.settings_file`.
//!
//! ```toml
//! max_bytes = "512MiB"
//! eviction = "lru"
//! keep_keys = true
//! ```

use std::path::Path;

use super::load::from_toml;
use super::read::{number, switch};
use super::store::{setting_of, value_of};
use crate::model::{Assignment, Setting, SettingType, SettingValue};
use crate::platform::text::redact;

#[derive(Default)]
pub(crate) struct SettingsFile {
    /// The prefixes for redelivery come last, because `redeliver_pops` clears them.
    pub(crate) assignments: Vec<Assignment>,
    /// Whether a change that a start finds must cost no key, unless it belongs to an upgrade of the same StatefulSet.
    pub(crate) keep_keys: bool,
    /// A change that costs keys waits until they are spread over this many shards.
    pub(crate) shards: u64,
    /// Whether a change that costs keys waits until the node's StatefulSet carries the same text.
    pub(crate) needs_stateful_set: bool,
    /// Whether the node ignores the file for now. Unlike an empty file, this takes no setting back.
    pub(crate) is_paused: bool,
}

impl SettingsFile {
    /// The error names the file and the key.
    pub(crate) fn parse(path: &Path, bytes: &[u8]) -> Result<SettingsFile, String> {
        let mut file = SettingsFile::default();
        for (name, value, _) in from_toml(path, bytes).map_err(|error| error.to_string())? {
            let key = name.strip_prefix("store.").unwrap_or(&name);
            let read = match (key, setting_of(key)) {
                ("keep_keys", _) => switch(&value).map(|is_on| file.keep_keys = is_on),
                ("needs_stateful_set", _) => switch(&value).map(|is_on| file.needs_stateful_set = is_on),
                ("paused", _) => switch(&value).map(|is_on| file.is_paused = is_on),
                ("shards", _) => number(&value, ..).map(|shards| file.shards = shards),
                (_, Some(setting)) => {
                    value_of(setting, &value).map(|value| file.assignments.push((setting, value)))
                }
                (_, None) => return Err(format!("{}: unknown key `{}`", path.display(), redact(&name))),
            };
            read.map_err(|error| format!("{}: `{name}`: {error}", path.display()))?;
        }
        file.assignments.retain(|(_, value)| *value != SettingValue::Unset && !file.is_paused);
        file.assignments.sort_by_key(|(setting, _)| setting.kind == SettingType::Prefixes);
        Ok(file)
    }

    /// Reads a value as [`SettingValue`] prints it.
    pub(crate) fn value(setting: &Setting, text: &str) -> Option<SettingValue> {
        value_of(setting, &text.into()).ok()
    }
}
