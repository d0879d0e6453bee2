//! The section `store`: the cluster settings in the configuration, read by the rows of their table.

use std::fmt;

use serde::de::{DeserializeSeed, Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::size::Size;
use super::strict::{list, whole};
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

impl<'de> Deserialize<'de> for Store {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Store, D::Error> {
        deserializer.deserialize_map(StoreVisitor)
    }
}

struct StoreVisitor;

impl<'de> Visitor<'de> for StoreVisitor {
    type Value = Store;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a section")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Store, A::Error> {
        let mut assignments = Vec::new();
        let mut rules = EvictionRules::default();
        while let Some(name) = map.next_key::<String>()? {
            if name == "eviction_rules" {
                rules = map.next_value::<Rules>()?.0;
                continue;
            }
            let setting = setting_of(&name).ok_or_else(|| Error::unknown_field(&name, &[]))?;
            assignments.push((setting, map.next_value_seed(ValueOf(setting))?));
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

struct Rules(EvictionRules);

impl<'de> Deserialize<'de> for Rules {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Rules, D::Error> {
        EvictionRules::parse(&list(deserializer)?).map(Rules).map_err(Error::custom)
    }
}

pub(super) struct ValueOf(pub(super) &'static Setting);

impl<'de> DeserializeSeed<'de> for ValueOf {
    type Value = SettingValue;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<SettingValue, D::Error> {
        let value = match self.0.kind {
            SettingType::Size => SettingValue::Number(Size::deserialize(deserializer)?.0.into()),
            SettingType::Integer => SettingValue::Number(whole(deserializer)?.into()),
            SettingType::Policy => SettingValue::Policy(
                Policy::parse(&String::deserialize(deserializer)?).map_err(Error::custom)?,
            ),
            SettingType::Switch => match String::deserialize(deserializer)?.to_lowercase().as_str() {
                "" if self.0.seed.is_some_and(|seed| seed.default.is_empty()) => SettingValue::Unset,
                // The words of CONFIG SET work too.
                "true" | "yes" => SettingValue::Switch(true),
                "false" | "no" => SettingValue::Switch(false),
                _ => return Err(Error::custom("expected true or false")),
            },
            SettingType::Prefixes => SettingValue::Prefixes(
                Prefixes::parse(list(deserializer)?.as_bytes()).map_err(Error::custom)?,
            ),
            SettingType::Events => {
                let events = Notifications::parse(String::deserialize(deserializer)?.as_bytes());
                SettingValue::Events(events.ok_or_else(|| Error::custom("unknown class of events"))?)
            }
        };
        self.0.check(&value).map_err(Error::custom)?;
        Ok(value)
    }
}
