//! The advice that a full store gives, in the same words on every interface.

use crate::model::{Policy, StoreLimits};
use crate::platform::text::{grouped, readable_bytes};

const MAKE_A_CACHE: &str = "make it a cache with KVORUM_STORE__EVICTION=lru (with Helm, store.eviction=lru)";

impl StoreLimits {
    /// Names the limits, and the ways to get free space. `None` if there is no limit.
    pub(crate) fn advice(self) -> Option<String> {
        let bytes = format!("{} (store.max_bytes)", readable_bytes(self.max_bytes));
        let keys = format!("{} keys (store.max_keys)", grouped(self.max_keys));
        let limit = match (self.max_bytes, self.max_keys) {
            (0, 0) => return None,
            (_, 0) => bytes,
            (0, _) => keys,
            _ => format!("{bytes} and {keys}"),
        };
        Some(match self.policy {
            Policy::NoEviction => {
                format!("its limit is {limit}. Delete keys, raise the limit, or {MAKE_A_CACHE}")
            }
            policy => format!(
                "its limit is {limit}, and the policy {} may not evict enough. Delete keys, raise the limit, or \
                 review the rules in `kvorum evict list`",
                policy.name()
            ),
        })
    }
}
