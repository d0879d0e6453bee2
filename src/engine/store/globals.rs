//! Replicated state beside the entries.

use super::accounts::AccountTotals;
use super::feature::Feature;
use super::hash::{StateHash, words};
use crate::model::{Level, Settings, Timestamp};

/// Everything replicated that is not an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Globals {
    /// Cluster time of the last entry.
    pub now: Timestamp,
    /// The last revision given.
    pub revision: u64,
    /// The last recency given.
    pub recency: u64,
    /// The level that governs apply.
    pub level: Level,
    /// Key of the index's hash.
    pub hash_seed: u128,
    /// Whether an `Initialize` was applied.
    pub initialized: bool,
    /// The settings.
    pub settings: Settings,
    /// Keys evicted since the cluster was created.
    pub evictions: u64,
    /// Keys expired since the cluster was created.
    pub expirations: u64,
    /// Entries, those expired but not yet removed included.
    pub keys: u64,
    /// Accounted bytes. With `keys` and the settings it gives the effective limits.
    pub bytes: u64,
    /// Totals of the accounts.
    pub accounts: AccountTotals,
    /// Hash of the state at this point.
    pub state_hash: StateHash,
}

impl Globals {
    /// A hash of all that a backup must keep. Reads and the passing of time do not change it.
    pub(crate) fn fingerprint(&self) -> u64 {
        words([self.state_hash.contents, Globals { now: Timestamp(0), recency: 0, ..*self }.hash()])
    }

    /// Hash of all but the state hash.
    pub(super) fn hash(&self) -> u64 {
        let Globals { settings, accounts, .. } = self;
        let first = [
            self.now.0,
            self.revision,
            self.recency,
            u64::from(self.level.0),
            self.hash_seed as u64,
            (self.hash_seed >> 64) as u64,
            u64::from(self.initialized),
            settings.max_bytes,
            settings.max_keys,
            settings.eviction as u64,
            settings.max_value_bytes,
            self.evictions,
            self.expirations,
            self.keys,
            self.bytes,
            settings.voters,
        ];
        if !self.level.has(Feature::Accounts) {
            return words(first);
        }
        let mut all = [0; 20];
        let (before, behind) = all.split_at_mut(first.len());
        before.copy_from_slice(&first);
        behind.copy_from_slice(&[accounts.last_id, accounts.users, accounts.credentials, accounts.hash]);
        words(all)
    }
}
