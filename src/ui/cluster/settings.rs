//! The form for the settings that all members share.

use super::amount::{parse, written};
use crate::model::{Policy, Settings, SettingsChange};
use crate::ui::fields::Fields;
use crate::ui::words::number;

/// Prefix of the hidden fields that hold the original values of the form.
pub(super) const SEEN: &str = "seen-";

/// The settings as texts in a form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SettingsForm {
    pub(super) max_bytes: String,
    pub(super) max_keys: String,
    pub(super) eviction: String,
    pub(super) max_value_bytes: String,
    pub(super) voters: String,
}

/// An eviction policy to choose.
pub(super) struct Choice {
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) is_chosen: bool,
}

impl SettingsForm {
    pub(super) fn of(settings: &Settings, policy: Policy) -> SettingsForm {
        let or_empty = |number: u64| if number == 0 { String::new() } else { number.to_string() };
        SettingsForm {
            max_bytes: written(settings.max_bytes),
            max_keys: match settings.max_keys {
                0 => String::new(),
                keys => number(keys),
            },
            eviction: policy.name().to_owned(),
            max_value_bytes: written(settings.max_value_bytes),
            voters: or_empty(settings.voters),
        }
    }

    /// Reads the fields whose names begin with `before`.
    pub(super) fn of_form(form: &Fields, before: &str) -> SettingsForm {
        let text = |name| form.text(&format!("{before}{name}")).unwrap_or_default().trim().to_owned();
        SettingsForm {
            max_bytes: text("max_bytes"),
            max_keys: text("max_keys"),
            eviction: text("eviction"),
            max_value_bytes: text("max_value_bytes"),
            voters: text("voters"),
        }
    }

    /// The settings that were edited since the form was filled with `seen`. The others keep changes that somebody else
    /// has made meanwhile. The error names the invalid field.
    pub(super) fn change(&self, seen: &SettingsForm) -> Result<(SettingsChange, Option<Policy>), String> {
        let change = SettingsChange {
            max_bytes: edited(&self.max_bytes, &seen.max_bytes, parse)?,
            max_keys: edited(&self.max_keys, &seen.max_keys, |text| whole(text, "Maximum keys"))?,
            eviction: None,
            max_value_bytes: edited(&self.max_value_bytes, &seen.max_value_bytes, parse)?,
            voters: edited(&self.voters, &seen.voters, |text| whole(text, "The number of voters"))?,
        };
        Ok((change, edited(&self.eviction, &seen.eviction, Policy::parse)?))
    }

    /// The fields with their names, for the hidden fields that remember them.
    pub(super) fn fields(&self) -> [(&'static str, &str); 5] {
        [
            ("max_bytes", &self.max_bytes),
            ("max_keys", &self.max_keys),
            ("eviction", &self.eviction),
            ("max_value_bytes", &self.max_value_bytes),
            ("voters", &self.voters),
        ]
    }

    pub(super) fn policies(&self) -> [Choice; Policy::ALL.len()] {
        Policy::ALL.map(|eviction| Choice {
            name: eviction.name(),
            title: match eviction {
                Policy::Lru => "least recently used key",
                Policy::VolatileLru => "least recently used key with a TTL",
                Policy::VolatileTtl => "key with the shortest TTL",
                Policy::NoEviction => "reject writes",
                Policy::Lfu => "least frequently used key",
                Policy::VolatileLfu => "least frequently used key with a TTL",
                Policy::VolatileRandom => "random key with a TTL",
                Policy::Random => "random key",
            },
            is_chosen: eviction.name() == self.eviction,
        })
    }
}

fn edited<T>(text: &str, seen: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<Option<T>, String> {
    if text == seen { Ok(None) } else { parse(text).map(Some) }
}

/// A whole number with or without commas; 0 for an empty text.
fn whole(text: &str, what: &str) -> Result<u64, String> {
    let digits = text.replace([',', ' '], "");
    match digits.as_str() {
        "" => Ok(0),
        digits => digits.parse().map_err(|_| format!("{what} must be an integer, or empty for no limit.")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_was_edited_changes() {
        let now = Settings { max_bytes: 1_000_000, max_keys: 5_000, ..Settings::default() };
        let seen = SettingsForm::of(&now, Policy::Lru);
        let mut form = seen.clone();
        assert_eq!(form.change(&seen), Ok((SettingsChange::default(), None)));
        (form.max_keys, form.eviction) = (String::new(), "noeviction".to_owned());
        let change = SettingsChange { max_keys: Some(0), ..SettingsChange::default() };
        assert_eq!(form.change(&seen), Ok((change, Some(Policy::NoEviction))));
        form.voters = "three".to_owned();
        assert!(form.change(&seen).is_err());
    }
}
