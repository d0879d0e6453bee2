//! Limits, and by how much totals exceed them.

use super::level::MAX_KEYS;
use crate::engine::store::keyspace::Totals;
use crate::model::Settings;

/// The reserve for draining a full store is this fraction of each limit. Only the leader reads it, so it needs no level.
const RESERVE_DIVISOR: u64 = 16;

/// Limits on the store as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Most accounted bytes.
    pub max_bytes: u64,
    /// Most keys.
    pub max_keys: u64,
}

impl Limits {
    /// The limits of the settings. Slots run out, so there is always a limit on keys.
    pub(super) fn targets(settings: &Settings) -> Limits {
        let or = |limit, without| if limit == 0 { without } else { limit };
        Limits {
            max_bytes: or(settings.max_bytes, u64::MAX),
            max_keys: or(settings.max_keys, MAX_KEYS).min(MAX_KEYS),
        }
    }

    /// The limits for commands that drain a store that cannot evict. Taking a job adds data before finishing it frees more.
    pub(super) fn with_reserve(self) -> Limits {
        let raise = |limit: u64| limit.saturating_add(limit.div_ceil(RESERVE_DIVISOR));
        Limits { max_bytes: raise(self.max_bytes), max_keys: raise(self.max_keys).min(MAX_KEYS) }
    }

    /// Nine tenths of each limit.
    pub(crate) fn with_headroom(self) -> Limits {
        let lower = |limit: u64| limit - limit / 10;
        Limits { max_bytes: lower(self.max_bytes), max_keys: lower(self.max_keys) }
    }

    /// Leaves `bytes` to other uses.
    pub(super) fn less(self, bytes: u64) -> Limits {
        Limits { max_bytes: self.max_bytes.saturating_sub(bytes), ..self }
    }

    /// Raises the limits to `totals`, so that a store above them may stay as large as it is.
    pub(super) fn at_least(self, totals: Totals) -> Limits {
        Limits { max_bytes: self.max_bytes.max(totals.bytes), max_keys: self.max_keys.max(totals.keys) }
    }
}

/// Bytes and keys that must go.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Need {
    pub(super) bytes: u64,
    pub(super) keys: u64,
}

impl Need {
    /// By how much `totals` exceed `limits`.
    pub(super) fn over(totals: Totals, limits: Limits) -> Need {
        Need {
            bytes: totals.bytes.saturating_sub(limits.max_bytes),
            keys: totals.keys.saturating_sub(limits.max_keys),
        }
    }

    pub(super) fn is_some(self) -> bool {
        self.bytes > 0 || self.keys > 0
    }

    /// Whether the keys of the class `last` exceed their half of a limit that is reached.
    pub(super) fn exposes(self, last: Totals, never: Totals, limits: Limits) -> bool {
        self.bytes > 0 && last.bytes > limits.max_bytes.saturating_sub(never.bytes) / 2
            || self.keys > 0 && last.keys > limits.max_keys.saturating_sub(never.keys) / 2
    }

    pub(super) fn is_within(self, available: Totals) -> bool {
        self.bytes <= available.bytes && self.keys <= available.keys
    }

    pub(super) fn less(self, freed: u64) -> Need {
        Need { bytes: self.bytes.saturating_sub(freed), keys: self.keys.saturating_sub(1) }
    }
}
