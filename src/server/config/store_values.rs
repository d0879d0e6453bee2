//! [`StoreValues`]: the part of the section `store` that a user has given. Only that can change a running cluster.

use config::Value;

use super::load::Loaded;
use super::origin::Origin;
use super::store::value_of;
use crate::model::{Assignment, SETTINGS, Setting, SettingValue, Storage};

/// The values of the section that a file, a variable or a flag gives.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoreValues {
    pub(crate) assignments: Vec<Assignment>,
    /// The text of `store.eviction_rules`.
    pub(crate) rules: Option<String>,
}

impl StoreValues {
    pub(crate) fn of(loaded: &Loaded) -> StoreValues {
        let given = |key: &str| {
            let found = loaded.settings.iter().find(|setting| setting.key.name == key)?;
            (found.origin != Origin::Default).then(|| found.value.clone())
        };
        let value = |setting: &'static Setting| {
            let text = match setting.storage {
                // `redeliver_pops` stands in place of the prefixes, also if it is off already.
                Storage::RedeliveryPrefixes => {
                    given(setting.seed?.key).or(given("store.redeliver_pops").map(|_| String::new()))
                }
                _ => given(setting.seed?.key),
            };
            let value = value_of(setting, &Value::from(text?)).expect("`load` has read the same value");
            (value != SettingValue::Unset).then_some((setting, value))
        };
        StoreValues {
            assignments: SETTINGS.iter().filter_map(value).collect(),
            rules: given("store.eviction_rules"),
        }
    }
}
