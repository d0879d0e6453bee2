//! The section `store`: the cluster settings in the configuration, read by the rows of their table.

use config::Value;

use super::error::Invalid;
use super::read::{self, Given, Read};
use crate::model::{
    EvictionRules, Notifications, Policy, Prefixes, RegistryChange, SETTINGS, Setting, SettingType,
    SettingValue, Settings, SettingsChange,
};

/// The checked settings of a new cluster.
#[derive(Debug)]
pub(super) struct Store {
    pub(super) settings: Settings,
    pub(super) policy: Policy,
    pub(super) registry: Vec<RegistryChange>,
}

impl Store {
    pub(super) fn read(given: &Given, rules: EvictionRules) -> Result<Store, Invalid> {
        let mut assignments = Vec::new();
        for setting in SETTINGS {
            let Some(seed) = setting.seed else { continue };
            assignments.push((setting, read::at(seed.key, value_of(setting, &given[seed.key].0))?));
        }
        let (change, policy) = SettingsChange::of(&assignments);
        let settings = change.applied_to(Settings::default());
        assignments.retain(|(_, value)| *value != SettingValue::Unset);
        let mut registry: Vec<_> = assignments
            .iter()
            .filter_map(|(setting, value)| setting.registry_change(value.clone()))
            .collect();
        // Redelivery is off in a new cluster anyway.
        let off =
            [RegistryChange::Redelivery(false), RegistryChange::RedeliveryPrefixes(Prefixes::default())];
        registry.retain(|change| !off.contains(change));
        if rules != EvictionRules::default() {
            registry.push(RegistryChange::EvictionRules { base: 0, rules: Box::new(rules) });
        }
        Ok(Store { registry, settings, policy: policy.unwrap_or(settings.eviction.into()) })
    }
}

/// The setting with this key in the section.
pub(super) fn setting_of(name: &str) -> Option<&'static Setting> {
    let key = format!("store.{name}");
    SETTINGS.iter().find(|setting| setting.seed.is_some_and(|seed| seed.key == key))
}

pub(super) fn value_of(setting: &Setting, value: &Value) -> Read<SettingValue> {
    let value = match setting.kind {
        SettingType::Size => SettingValue::Number(read::size(value, ..)?.into()),
        SettingType::Integer => SettingValue::Number(read::number(value, ..)?.into()),
        SettingType::Policy => SettingValue::Policy(read::parsed(value, Policy::parse)?),
        SettingType::Switch => match read::text(value)?.to_lowercase().as_str() {
            "" if setting.seed.is_some_and(|seed| seed.default.is_empty()) => SettingValue::Unset,
            // The words of CONFIG SET work too.
            "true" | "yes" => SettingValue::Switch(true),
            "false" | "no" => SettingValue::Switch(false),
            _ => return Err("expected true or false".to_owned()),
        },
        SettingType::Prefixes => {
            SettingValue::Prefixes(read::list(value, |list| Prefixes::parse(list.as_bytes()))?)
        }
        SettingType::Events => SettingValue::Events(
            Notifications::parse(read::text(value)?.as_bytes()).ok_or("unknown class of events")?,
        ),
    };
    setting.check(&value)?;
    Ok(value)
}
