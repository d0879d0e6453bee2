//! [`Key`]: the name, the default and the description of a setting.

use crate::model::SETTINGS;

/// One setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Key {
    /// Section and key, joined by a dot.
    pub name: &'static str,
    /// The default, as it would stand in the environment.
    pub default: &'static str,
    /// The description of the setting, with unit and range.
    pub doc: &'static str,
    /// Whether it applies only to a new cluster.
    pub seeds: bool,
    /// Whether its value must not be shown.
    pub secret: bool,
    /// Whether an empty environment variable is a value of this key. For every other key it is as if the variable were not
    /// there: Compose and shells write `NAME=` for what nobody has set.
    pub takes_empty: bool,
}

impl Key {
    pub(super) const fn new(name: &'static str, default: &'static str, doc: &'static str) -> Key {
        Key { name, default, doc, seeds: false, secret: false, takes_empty: false }
    }

    /// The environment variable of this setting.
    pub fn variable(&self) -> String {
        format!("KVORUM_{}", self.name.replacen('.', "__", 1).to_uppercase())
    }
}

/// Puts the keys of the cluster settings before `store.eviction_rules`. Returns all keys and their number.
pub(super) const fn with_cluster_settings<const N: usize>(mut rows: &[Key]) -> ([Key; N], usize) {
    let mut all = [Key::new("", "", ""); N];
    let mut count = 0;
    while let [row, later_rows @ ..] = rows {
        let mut settings =
            if matches!(row.name.as_bytes(), b"store.eviction_rules") { SETTINGS } else { &[] };
        while let [setting, later_settings @ ..] = settings {
            if let Some(seed) = setting.seed {
                all[count] = Key::new(seed.key, seed.default, setting.help);
                count += 1;
            }
            settings = later_settings;
        }
        all[count] = *row;
        count += 1;
        rows = later_rows;
    }
    (all, count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_join_section_and_key() {
        let key = Key::new("wal.segment_bytes", "", "");
        assert_eq!(key.variable(), "KVORUM_WAL__SEGMENT_BYTES");
    }
}
