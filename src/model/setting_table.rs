//! The table of cluster settings. The configuration, CONFIG, the HTTP API, the dashboard and the command line all read it.

use std::fmt;
use std::ops::RangeInclusive;

use super::limits::MAX_LONG_VALUE_BYTES;
use super::{Notifications, Parameter, Policy, Prefixes, RegistryChange, SettingsChange};

/// Maximum number of voters.
pub(crate) const MAX_VOTERS: u64 = 31;

/// All cluster settings.
pub(crate) const SETTINGS: &[Setting] = &[
    Setting {
        name: Some("max_bytes"),
        title: "Maximum memory",
        redis_names: &["maxmemory"],
        seed: Some(Seed { key: "store.max_bytes", default: "0" }),
        help: "Maximum accounted bytes of keys and values; 0 for no limit",
        ..row(SettingType::Size, Storage::Field(|all| &mut all.max_bytes))
    },
    Setting {
        name: Some("max_keys"),
        title: "Maximum keys",
        seed: Some(Seed { key: "store.max_keys", default: "0" }),
        help: "Maximum number of keys; 0 for no limit",
        ..row(SettingType::Integer, Storage::Field(|all| &mut all.max_keys))
    },
    Setting {
        name: Some("eviction"),
        title: "Eviction policy",
        redis_names: &["maxmemory-policy"],
        seed: Some(Seed { key: "store.eviction", default: "noeviction" }),
        help: "Eviction policy when a limit is reached: `lru`, `lfu`, `allkeys-random`, `volatile-lru`, `volatile-lfu`, \
               `volatile-random`, `volatile-ttl` or `noeviction`",
        ..row(SettingType::Policy, Storage::Policy)
    },
    Setting {
        name: Some("max_value_bytes"),
        title: "Maximum value size",
        redis_names: &["proto-max-bulk-len"],
        seed: Some(Seed { key: "store.max_value_bytes", default: "100MiB" }),
        help: "Maximum value size in bytes",
        range: 1..=MAX_LONG_VALUE_BYTES as i128,
        ..row(SettingType::Size, Storage::Field(|all| &mut all.max_value_bytes))
    },
    Setting {
        name: Some("voters"),
        title: "Voters",
        help: "Target number of voters (odd); 0 for the largest odd number of eligible members",
        range: 0..=MAX_VOTERS as i128,
        is_odd: true,
        ..row(SettingType::Integer, Storage::Field(|all| &mut all.voters))
    },
    Setting { redis_names: &["notify-keyspace-events"], ..row(SettingType::Events, Storage::Notifications) },
    Setting {
        name: Some("redeliver_pops"),
        title: "Redeliver all pops",
        redis_names: &["redeliver-pops"],
        seed: Some(Seed { key: "store.redeliver_pops", default: "false" }),
        help: "Return the elements of a blocking pop to their key if the reply does not reach the client",
        is_http_command: true,
        ..row(SettingType::Switch, Storage::Redelivery)
    },
    Setting {
        name: Some("redeliver_prefixes"),
        title: "Redeliver pops by prefix",
        redis_names: &["redeliver-prefixes"],
        seed: Some(Seed { key: "store.redeliver_prefixes", default: "" }),
        help: "Comma-separated prefixes of the keys whose blocking pops are redelivered; setting `redeliver_pops` clears them",
        is_http_command: true,
        ..row(SettingType::Prefixes, Storage::RedeliveryPrefixes)
    },
    Setting {
        redis_names: &["announce-cluster"],
        seed: Some(Seed { key: "store.announce_cluster", default: "" }),
        help: "Whether plain Redis ports serve `CLUSTER`; by default they do, unless the store begins with the files of a \
               standalone Redis",
        is_http_command: true,
        ..row(SettingType::Switch, Storage::Parameter(Parameter::AnnounceCluster))
    },
    parameter(&["slowlog-log-slower-than"], Parameter::SlowMicros),
    parameter(&["slowlog-max-len"], Parameter::SlowEntries),
    parameter(&["timeout"], Parameter::IdleSeconds),
    parameter(&["busy-reply-threshold", "lua-time-limit"], Parameter::ScriptMillis),
];

/// A setting that the members of a cluster agree on.
#[derive(Debug)]
pub(crate) struct Setting {
    /// Its field in the HTTP API and its flag on the command line, if it has those.
    pub(crate) name: Option<&'static str>,
    /// Its label in the dashboard, if it has a name.
    pub(crate) title: &'static str,
    /// Its name in CONFIG, and aliases.
    pub(crate) redis_names: &'static [&'static str],
    /// Whether `POST /v1/command` accepts its CONFIG SET.
    pub(crate) is_http_command: bool,
    pub(crate) seed: Option<Seed>,
    pub(crate) help: &'static str,
    pub(crate) kind: SettingType,
    /// The valid numbers. With `is_odd`, only the odd ones and 0.
    pub(crate) range: RangeInclusive<i128>,
    pub(crate) is_odd: bool,
    pub(crate) storage: Storage,
}

/// Its key in the configuration, which gives a new cluster its first value, and changes that later.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seed {
    pub(crate) key: &'static str,
    pub(crate) default: &'static str,
}

/// Each interface has its own syntax for these: the units of a size differ between Redis and the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SettingType {
    Size,
    Integer,
    Policy,
    Events,
    Switch,
    Prefixes,
}

/// The place of a value in the log and in snapshots. The first two belong to one shard. The others are in the registry,
/// and a change goes to all shards.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Storage {
    /// A number of `Settings`, whose stored form cannot grow.
    Field(fn(&mut SettingsChange) -> &mut Option<u64>),
    Policy,
    Notifications,
    Redelivery,
    RedeliveryPrefixes,
    Parameter(Parameter),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SettingValue {
    Number(i128),
    Policy(Policy),
    Events(Notifications),
    Switch(bool),
    Prefixes(Prefixes),
    /// A parameter without a value. Each node follows its own configuration.
    Unset,
}

/// A setting and its value.
pub(crate) type Assignment = (&'static Setting, SettingValue);

impl Setting {
    /// The settings of the HTTP API and the command line, with their names.
    pub(crate) fn named() -> impl Iterator<Item = (&'static str, &'static Setting)> {
        SETTINGS.iter().filter_map(|setting| Some((setting.name?, setting)))
    }

    pub(crate) fn in_redis(name: &[u8]) -> Option<&'static Setting> {
        let is_meant = |known: &&str| known.as_bytes().eq_ignore_ascii_case(name);
        SETTINGS.iter().find(|setting| setting.redis_names.iter().any(is_meant))
    }

    /// Its name in errors and in the audit trail.
    pub(crate) fn label(&self) -> &'static str {
        self.name.filter(|_| !self.is_in_registry()).or(self.redis_names.first().copied()).unwrap_or_default()
    }

    pub(crate) fn is_in_registry(&self) -> bool {
        !matches!(self.storage, Storage::Field(_) | Storage::Policy)
    }

    /// `None` if the value is not one for the registry.
    pub(crate) fn registry_change(&self, value: SettingValue) -> Option<RegistryChange> {
        Some(match (self.storage, value) {
            (Storage::Parameter(parameter), SettingValue::Number(number)) => {
                RegistryChange::Parameter(parameter, number.try_into().ok())
            }
            (Storage::Parameter(parameter), SettingValue::Switch(is_on)) => {
                RegistryChange::Parameter(parameter, Some(is_on.into()))
            }
            (Storage::Parameter(parameter), SettingValue::Unset) => {
                RegistryChange::Parameter(parameter, None)
            }
            (Storage::Notifications, SettingValue::Events(events)) => RegistryChange::Notifications(events),
            (Storage::Redelivery, SettingValue::Switch(is_on)) => RegistryChange::Redelivery(is_on),
            (Storage::RedeliveryPrefixes, SettingValue::Prefixes(prefixes)) => {
                RegistryChange::RedeliveryPrefixes(prefixes)
            }
            _ => return None,
        })
    }

    /// Checks a value. The error continues a sentence that begins with the setting's name.
    pub(crate) fn check(&self, value: &SettingValue) -> Result<(), String> {
        let SettingValue::Number(number) = *value else { return Ok(()) };
        let is_in_range = self.range.contains(&number);
        if self.is_odd && (!is_in_range || number > 0 && number % 2 == 0) {
            return Err(format!("must be an odd number up to {}, or 0 for automatic", self.range.end()));
        }
        if !is_in_range {
            return Err(format!("must be from {} to {}", self.range.start(), self.range.end()));
        }
        Ok(())
    }
}

impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SettingValue::Number(number) => number.fmt(f),
            SettingValue::Policy(policy) => f.write_str(policy.name()),
            SettingValue::Events(events) => events.fmt(f),
            SettingValue::Switch(is_on) => f.write_str(if *is_on { "yes" } else { "no" }),
            SettingValue::Prefixes(prefixes) => prefixes.fmt(f),
            SettingValue::Unset => f.write_str("default"),
        }
    }
}

impl SettingsChange {
    /// The part of checked assignments that `Settings` stores, and the full policy.
    pub(crate) fn of(assignments: &[Assignment]) -> (SettingsChange, Option<Policy>) {
        let mut change = SettingsChange::default();
        let mut policy = None;
        for (setting, value) in assignments {
            match (setting.storage, value.clone()) {
                (Storage::Field(field), SettingValue::Number(number)) => {
                    *field(&mut change) = number.try_into().ok()
                }
                (Storage::Policy, SettingValue::Policy(chosen)) => policy = Some(chosen),
                _ => {}
            }
        }
        (SettingsChange { eviction: policy.map(Policy::base), ..change }, policy)
    }

    /// The reverse of [`SettingsChange::of`].
    pub(crate) fn assignments(mut self, policy: Option<Policy>) -> Vec<Assignment> {
        let assignment = |setting: &'static Setting| match setting.storage {
            Storage::Field(field) => Some((setting, SettingValue::Number((*field(&mut self))?.into()))),
            Storage::Policy => Some((setting, SettingValue::Policy(policy?))),
            _ => None,
        };
        SETTINGS.iter().filter_map(assignment).collect()
    }
}

const fn row(kind: SettingType, storage: Storage) -> Setting {
    Setting {
        name: None,
        title: "",
        redis_names: &[],
        is_http_command: false,
        seed: None,
        help: "",
        kind,
        range: 0..=u64::MAX as i128,
        is_odd: false,
        storage,
    }
}

const fn parameter(redis_names: &'static [&'static str], parameter: Parameter) -> Setting {
    let range = *parameter.range().start() as i128..=*parameter.range().end() as i128;
    Setting { redis_names, range, ..row(SettingType::Integer, Storage::Parameter(parameter)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a new row cannot be out of reach, or hide another one.
    #[test]
    fn every_row_is_complete() {
        for setting in SETTINGS {
            assert_ne!(setting.label(), "");
            assert_eq!(
                setting.name.is_some() || setting.seed.is_some(),
                !setting.help.is_empty(),
                "{}",
                setting.label()
            );
            for name in setting.redis_names {
                assert_eq!(Setting::in_redis(name.as_bytes()).unwrap().label(), setting.label());
            }
        }
    }

    #[test]
    fn each_row_has_its_own_field() {
        let change = SettingsChange {
            max_bytes: Some(1),
            max_keys: Some(2),
            eviction: Some(Policy::Random.base()),
            max_value_bytes: Some(4),
            voters: Some(5),
        };
        let assignments = change.assignments(Some(Policy::Random));
        let text: Vec<_> =
            assignments.iter().map(|(setting, value)| format!("{}={value}", setting.label())).collect();
        assert_eq!(
            text.join(" "),
            "max_bytes=1 max_keys=2 eviction=allkeys-random max_value_bytes=4 voters=5"
        );
        assert_eq!(SettingsChange::of(&assignments), (change, Some(Policy::Random)));
    }
}
