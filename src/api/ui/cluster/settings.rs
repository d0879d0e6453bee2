//! The form for the settings that all members share. It has a field for each named row of their table.

use super::amount;
use crate::api::ui::fields::Fields;
use crate::api::ui::words::number;
use crate::model::{Assignment, Notifications, Policy, Prefixes, Setting, SettingType, SettingValue};
use crate::service::Kv;

pub(super) struct SettingsForm {
    pub(super) fields: Vec<Field>,
}

pub(super) struct Field {
    pub(super) name: &'static str,
    pub(super) setting: &'static Setting,
    pub(super) text: String,
    /// The text that the form was filled with.
    pub(super) seen: String,
}

/// An option of a selector.
pub(super) struct Choice {
    pub(super) value: String,
    pub(super) title: String,
}

impl SettingsForm {
    pub(super) fn current(kv: &Kv) -> SettingsForm {
        let fields = Setting::named().map(|(name, setting)| {
            let text = match kv.settings.value(setting) {
                SettingValue::Number(0) => String::new(),
                SettingValue::Number(bytes) if setting.kind == SettingType::Size => {
                    amount::written(bytes as u64)
                }
                SettingValue::Number(count) => number(count as u64),
                value => value.to_string(),
            };
            Field { name, setting, seen: text.clone(), text }
        });
        SettingsForm { fields: fields.collect() }
    }

    pub(super) fn submitted(form: &Fields) -> SettingsForm {
        let fields = Setting::named().map(|(name, setting)| Field {
            name,
            setting,
            text: form.shown(name).trim().to_owned(),
            seen: form.shown(&format!("seen-{name}")).trim().to_owned(),
        });
        SettingsForm { fields: fields.collect() }
    }

    /// The edited settings. The others keep the changes that somebody else has made meanwhile.
    pub(super) fn assignments(&self) -> Result<Vec<Assignment>, String> {
        let edited = self.fields.iter().filter(|field| field.text != field.seen);
        edited
            .map(|field| {
                let value = field.parse().map_err(|reason| format!("{}: {reason}", field.setting.title))?;
                Ok((field.setting, value))
            })
            .collect()
    }
}

impl Field {
    /// Empty for a text field.
    pub(super) fn choices(&self) -> Vec<Choice> {
        match self.setting.kind {
            SettingType::Policy => Vec::from(Policy::ALL.map(|policy| Choice {
                value: policy.name().to_owned(),
                title: format!("{}: {}", policy.name(), describe(policy)),
            })),
            SettingType::Switch => {
                Vec::from(["no", "yes"].map(|word| Choice { value: word.to_owned(), title: word.to_owned() }))
            }
            _ => Vec::new(),
        }
    }

    /// The meaning of an empty field.
    pub(super) fn placeholder(&self) -> &'static str {
        match self.setting.kind {
            _ if self.setting.is_odd => "automatic",
            _ if !self.setting.range.contains(&0) => "",
            SettingType::Size | SettingType::Integer => "no limit",
            _ => "none",
        }
    }

    pub(super) fn help(&self) -> String {
        self.setting.help.replace('`', "")
    }

    fn parse(&self) -> Result<SettingValue, String> {
        let text = self.text.as_str();
        Ok(match self.setting.kind {
            SettingType::Size => SettingValue::Number(amount::parse(text)?.into()),
            SettingType::Integer if text.is_empty() => SettingValue::Number(0),
            SettingType::Integer => {
                let count = text.replace([',', ' '], "").parse();
                SettingValue::Number(count.map_err(|_| format!("“{text}” is not an integer"))?)
            }
            SettingType::Policy => SettingValue::Policy(Policy::parse(text)?),
            SettingType::Switch if matches!(text, "yes" | "no") => SettingValue::Switch(text == "yes"),
            SettingType::Switch => return Err("expected yes or no".to_owned()),
            SettingType::Prefixes => SettingValue::Prefixes(Prefixes::parse(text.as_bytes())?),
            SettingType::Events => {
                SettingValue::Events(Notifications::parse(text.as_bytes()).ok_or("unknown class of events")?)
            }
        })
    }
}

fn describe(policy: Policy) -> &'static str {
    match policy {
        Policy::Lru => "least recently used key",
        Policy::VolatileLru => "least recently used key with a TTL",
        Policy::VolatileTtl => "key with the shortest TTL",
        Policy::NoEviction => "reject writes",
        Policy::Lfu => "least frequently used key",
        Policy::VolatileLfu => "least frequently used key with a TTL",
        Policy::VolatileRandom => "random key with a TTL",
        Policy::Random => "random key",
    }
}
