//! Constants of level 1. Replicas must agree on them as on the state.
//!
//! A change of any of these is a new level; apply then picks by the level in state.

/// Bytes that an entry counts beyond its key and value: an accounting constant near the real overhead (record head,
/// slot, index, list and deadline shares), not a measurement.
pub(super) const ENTRY_COST: u64 = 64;

/// Most expired entries that the opening of one log entry removes. It exceeds the packing target of the
/// batcher (512 commands), so that clean-up keeps pace with writers whose every key expires.
pub(super) const SWEEP_STEPS: usize = 1_024;

/// Most expired fields that one log entry removes, and the bytes after which it removes no further one. From level 5 on.
pub(super) const FIELD_SWEEP_STEPS: usize = 2_048;
pub(super) const FIELD_SWEEP_BYTES: usize = 1 << 20;

/// Most evictions that the opening of one log entry makes on the way to a lowered limit.
pub(super) const LIMIT_STEPS: usize = 1_024;

/// Most evictions of one request to evict. The smallest keys then make room for a full parcel. From level 7 on.
pub(super) const EVICT_STEPS: usize = 4_096;

/// Slots that one purge of keys of other shards visits.
pub(super) const PURGE_SLOTS: u32 = 8_192;

/// Slots that one log entry reclassifies after a change of the eviction rules. From level 6 on.
pub(super) const RECLASSIFY_SLOTS: u32 = 4_096;

/// Under `lfu`, the weight of a use counts in these parts of 1.
pub(super) const WEIGHT_UNIT: u64 = 256;

/// The weight in a log entry that names none, and the maximum.
pub(super) const DEFAULT_WEIGHT: u64 = 8 * WEIGHT_UNIT;
pub(super) const MAX_WEIGHT: u64 = 32 * WEIGHT_UNIT;

/// Most keys under any settings: slots stay below 2^27.
pub(crate) const MAX_KEYS: u64 = 1 << 27;

/// Most users.
pub(super) const MAX_USERS: u64 = 100_000;

/// Most sessions of a user. A further one ends the longest unused session.
pub(super) const MAX_SESSIONS: usize = 64;

/// Most tokens of a user.
pub(super) const MAX_TOKENS: usize = 64;

/// Most ended sessions and tokens that the opening of one log entry removes.
pub(super) const CREDENTIAL_STEPS: usize = 64;

/// How long an offered secret is not replaced by another: the answer with it may be under way. In milliseconds.
pub(super) const OFFER_MS: u64 = 60_000;

/// An entry's share of `max_bytes`.
pub(crate) fn cost(key: usize, value: usize) -> u64 {
    key as u64 + value as u64 + ENTRY_COST
}
