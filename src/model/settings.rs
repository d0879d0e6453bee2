//! Settings that the cluster agrees on: they live in the store and change through the log.

use std::fmt;
use std::str::FromStr;

use super::limits::DEFAULT_MAX_VALUE_BYTES;

/// The choice of the entry that makes room when the store is full.
#[expect(clippy::enum_variant_names, reason = "NoEviction is the name that users of Redis know")]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Eviction {
    /// The least recently used of all entries.
    #[default]
    Lru,
    /// The least recently used of the entries that have a deadline.
    VolatileLru,
    /// The entry whose deadline comes first.
    VolatileTtl,
    /// None: a write that needs room is refused.
    NoEviction,
    /// The entry that has been idle longest, where each use makes the time count less. From level 4 on.
    Lfu,
}

/// No eviction policy has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown eviction policy {0:?}: expected lru, lfu, volatile-lru, volatile-ttl or noeviction")]
pub struct UnknownEviction(pub String);

impl Eviction {
    /// Every policy, in the order of their codes in the log.
    pub const ALL: [Eviction; 5] =
        [Eviction::Lru, Eviction::VolatileLru, Eviction::VolatileTtl, Eviction::NoEviction, Eviction::Lfu];

    /// The name in configuration, API and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Eviction::Lru => "lru",
            Eviction::VolatileLru => "volatile-lru",
            Eviction::VolatileTtl => "volatile-ttl",
            Eviction::NoEviction => "noeviction",
            Eviction::Lfu => "lfu",
        }
    }
}

impl fmt::Display for Eviction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Eviction {
    type Err = UnknownEviction;

    fn from_str(name: &str) -> Result<Eviction, UnknownEviction> {
        Eviction::ALL.into_iter().find(|e| e.name() == name).ok_or_else(|| UnknownEviction(name.to_owned()))
    }
}

/// The replicated settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Most accounted bytes; 0 means no limit.
    pub max_bytes: u64,
    /// Most keys; 0 means no limit.
    pub max_keys: u64,
    /// Eviction policy. It is `Lru` under `allkeys-random`, and `VolatileLru` under `volatile-lfu` and `volatile-random`.
    pub eviction: Eviction,
    /// Longest value in bytes.
    pub max_value_bytes: u64,
    /// How many members vote; 0: the largest odd number of those that may. Since [`Level::VOTERS`].
    ///
    /// [`Level::VOTERS`]: super::Level::VOTERS
    pub voters: u64,
}

/// The settings of a store before its first log entry. Replay depends on them, so they are not those of a new cluster.
impl Default for Settings {
    fn default() -> Settings {
        Settings {
            max_bytes: 0,
            max_keys: 0,
            eviction: Eviction::Lru,
            max_value_bytes: DEFAULT_MAX_VALUE_BYTES,
            voters: 0,
        }
    }
}

/// New values for settings; `None` changes nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SettingsChange {
    /// See [`Settings::max_bytes`].
    pub max_bytes: Option<u64>,
    /// See [`Settings::max_keys`].
    pub max_keys: Option<u64>,
    /// See [`Settings::eviction`].
    pub eviction: Option<Eviction>,
    /// See [`Settings::max_value_bytes`].
    pub max_value_bytes: Option<u64>,
    /// See [`Settings::voters`].
    pub voters: Option<u64>,
}

impl fmt::Display for SettingsChange {
    /// Lists the new values, as in `max_keys=9 eviction=lru`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SettingsChange { max_bytes, max_keys, eviction, max_value_bytes, voters } = self;
        let number = |name, value: &Option<u64>| value.map(|value| format!("{name}={value}"));
        let parts = [
            number("max_bytes", max_bytes),
            number("max_keys", max_keys),
            eviction.map(|eviction| format!("eviction={eviction}")),
            number("max_value_bytes", max_value_bytes),
            number("voters", voters),
        ];
        f.write_str(&parts.into_iter().flatten().collect::<Vec<_>>().join(" "))
    }
}

impl SettingsChange {
    /// `settings` with this change made.
    pub fn applied_to(self, settings: Settings) -> Settings {
        Settings {
            max_bytes: self.max_bytes.unwrap_or(settings.max_bytes),
            max_keys: self.max_keys.unwrap_or(settings.max_keys),
            eviction: self.eviction.unwrap_or(settings.eviction),
            max_value_bytes: self.max_value_bytes.unwrap_or(settings.max_value_bytes),
            voters: self.voters.unwrap_or(settings.voters),
        }
    }
}

impl From<Settings> for SettingsChange {
    fn from(settings: Settings) -> SettingsChange {
        SettingsChange {
            max_bytes: Some(settings.max_bytes),
            max_keys: Some(settings.max_keys),
            eviction: Some(settings.eviction),
            max_value_bytes: Some(settings.max_value_bytes),
            voters: Some(settings.voters),
        }
    }
}
