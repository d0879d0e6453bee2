//! [`Space`]: predicts which keys of an undo fit into the live store. Clients that write meanwhile change the result.

use crate::engine::store::Limits;
use crate::model::Victims;

/// The limits of the live store, and the part of it that the undo cannot evict.
#[derive(Clone, Copy)]
pub(crate) struct Space {
    /// 0 is no limit.
    pub(crate) max_bytes: u64,
    pub(crate) max_keys: u64,
    pub(crate) bytes: u64,
    pub(crate) keys: u64,
}

impl Space {
    /// Counts a key that the store has and keeps.
    pub(super) fn hold(&mut self, key_bytes: u64) {
        self.bytes += key_bytes;
        self.keys += 1;
    }

    /// Counts a key that returns, unless it does not fit. Its record lowers the limit.
    pub(super) fn take(&mut self, key_bytes: u64, record_bytes: u64, victims: Victims) -> bool {
        let or_none = |limit| if limit == 0 { u64::MAX } else { limit };
        let max_bytes = or_none(self.max_bytes).saturating_sub(record_bytes);
        let limits = Limits { max_bytes, max_keys: or_none(self.max_keys) };
        let limits = if victims == Victims::Spare { limits.with_headroom() } else { limits };
        let fits = self.bytes + key_bytes <= limits.max_bytes && self.keys < limits.max_keys;
        if fits {
            self.max_bytes = max_bytes;
            self.hold(key_bytes);
        }
        fits
    }
}
