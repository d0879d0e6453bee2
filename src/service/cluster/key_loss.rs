//! The rule of `keep_keys`: which changes of the limits can cost keys. The command line and the nodes both ask it.

use crate::model::{Policy, StoreLimits};
use crate::platform::text::{grouped, readable_bytes};

impl StoreLimits {
    /// How a change to the `new` limits endangers a store of this size, if it does.
    pub(crate) fn loss(self, new: StoreLimits, bytes: u64, keys: u64) -> Option<String> {
        if new.policy == Policy::NoEviction {
            return None;
        }
        if self.policy == Policy::NoEviction {
            return Some(format!(
                "the cluster has the policy noeviction, and {} would let it evict",
                new.policy.name()
            ));
        }
        let check = |name: &str, old: u64, limit: u64, used: u64, shown: fn(u64) -> String| {
            // A store may stay above a limit that it has already.
            let is_new = limit != old || new.policy != self.policy;
            (is_new && limit > 0 && used > limit).then(|| {
                format!(
                    "a {name} of {} would evict keys, because the store has {}",
                    shown(limit),
                    shown(used)
                )
            })
        };
        check("max_bytes", self.max_bytes, new.max_bytes, bytes, readable_bytes)
            .or_else(|| check("max_keys", self.max_keys, new.max_keys, keys, grouped))
    }
}
