//! [`Policy`]: all eviction policies.
//!
//! [`Eviction`] is stored and hashed with the settings, so it cannot grow. A policy that it lacks is stored in two parts. The
//! settings have its base, which allows the same victims in another order. The registry has the policy itself, until the
//! settings get a policy again.

use super::Eviction;

/// An eviction policy. The numbers are part of the log and of snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    Lru = 0,
    VolatileLru = 1,
    VolatileTtl = 2,
    NoEviction = 3,
    Lfu = 4,
    /// As `Lfu`, among the entries that have a deadline.
    VolatileLfu = 5,
    /// Any entry that has a deadline.
    VolatileRandom = 6,
    /// Any entry.
    Random = 7,
}

/// The settings of a shard that decide about evictions. 0 is no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StoreLimits {
    pub(crate) max_bytes: u64,
    pub(crate) max_keys: u64,
    pub(crate) policy: Policy,
}

impl Policy {
    pub(crate) const ALL: [Policy; 8] = [
        Policy::Lru,
        Policy::VolatileLru,
        Policy::VolatileTtl,
        Policy::NoEviction,
        Policy::Lfu,
        Policy::VolatileLfu,
        Policy::VolatileRandom,
        Policy::Random,
    ];

    /// The name in configuration, API and metrics.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Policy::VolatileLfu => "volatile-lfu",
            Policy::VolatileRandom => "volatile-random",
            Policy::Random => "allkeys-random",
            _ => self.base().name(),
        }
    }

    /// The name in Redis.
    pub(crate) fn redis_name(self) -> &'static str {
        match self {
            Policy::Lru => "allkeys-lru",
            Policy::Lfu => "allkeys-lfu",
            _ => self.name(),
        }
    }

    /// The policy of this name, here or in Redis. The error lists all names.
    pub(crate) fn parse(name: &str) -> Result<Policy, String> {
        let found =
            Policy::ALL.into_iter().find(|policy| policy.name() == name || policy.redis_name() == name);
        found.ok_or_else(|| format!("unknown eviction policy {name:?}: expected one of {}", Policy::names()))
    }

    /// All names, separated by commas.
    pub(crate) fn names() -> String {
        Policy::ALL.map(Policy::name).join(", ")
    }

    /// Its part in the settings.
    pub(crate) fn base(self) -> Eviction {
        match self {
            Policy::Lru | Policy::Random => Eviction::Lru,
            Policy::VolatileLru | Policy::VolatileLfu | Policy::VolatileRandom => Eviction::VolatileLru,
            Policy::VolatileTtl => Eviction::VolatileTtl,
            Policy::NoEviction => Eviction::NoEviction,
            Policy::Lfu => Eviction::Lfu,
        }
    }

    /// Whether the uses of an entry are counted.
    pub(crate) fn counts_uses(self) -> bool {
        matches!(self, Policy::Lfu | Policy::VolatileLfu)
    }
}

impl From<Eviction> for Policy {
    fn from(eviction: Eviction) -> Policy {
        match eviction {
            Eviction::Lru => Policy::Lru,
            Eviction::VolatileLru => Policy::VolatileLru,
            Eviction::VolatileTtl => Policy::VolatileTtl,
            Eviction::NoEviction => Policy::NoEviction,
            Eviction::Lfu => Policy::Lfu,
        }
    }
}
