//! The section `store`: the first values of the cluster settings, read by the rows of their table.

use std::fmt;

use serde::de::{DeserializeSeed, Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::size::Size;
use super::strict::whole;
use crate::model::{Policy, SETTINGS, Setting, SettingType, SettingValue, Settings, SettingsChange};

/// The checked settings of a new cluster.
#[derive(Debug)]
pub(super) struct Store {
    pub(super) settings: Settings,
    pub(super) policy: Policy,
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
        while let Some(name) = map.next_key::<String>()? {
            let key = format!("store.{name}");
            let setting = SETTINGS.iter().find(|setting| setting.seed.is_some_and(|seed| seed.key == key));
            let setting = setting.ok_or_else(|| Error::unknown_field(&name, &[]))?;
            assignments.push((setting, map.next_value_seed(ValueOf(setting))?));
        }
        let (change, policy) = SettingsChange::of(&assignments);
        let settings = change.applied_to(Settings::default());
        Ok(Store { settings, policy: policy.unwrap_or(settings.eviction.into()) })
    }
}

struct ValueOf(&'static Setting);

impl<'de> DeserializeSeed<'de> for ValueOf {
    type Value = SettingValue;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<SettingValue, D::Error> {
        let value = match self.0.kind {
            SettingType::Size => SettingValue::Number(Size::deserialize(deserializer)?.0.into()),
            SettingType::Integer => SettingValue::Number(whole(deserializer)?.into()),
            SettingType::Policy => SettingValue::Policy(
                Policy::parse(&String::deserialize(deserializer)?).map_err(Error::custom)?,
            ),
            SettingType::Events | SettingType::Switch => {
                return Err(Error::custom("only CONFIG SET changes this"));
            }
        };
        self.0.check(value).map_err(Error::custom)?;
        Ok(value)
    }
}
