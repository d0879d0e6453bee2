//! [`Repeat`]: the conditions under which a write is sent again, after an attempt that certainly was not applied.
//!
//! The rule is the same on the way to this shard's leader and on the way to another shard.

use std::time::Duration;

use crate::model::limits::MAX_UNCHECKED_DELAY;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Repeat {
    /// Whether the shorter deadline of a failover applies.
    pub(crate) is_failover: bool,
    /// Whether the write is dropped if its client has gone.
    pub(crate) checks_client: bool,
}

impl Repeat {
    /// `is_same_term` says that the leader who has rejected the write still leads. The likely cause is then a round that did not
    /// apply. That round may have waited for slow disks, so its first repeat is no failover. If it was quick, a client that has
    /// sent its write and closed expects that write to apply, unless the write is for its reply alone.
    pub(super) fn decide(is_same_term: bool, is_first: bool, waited: Duration, needs_reply: bool) -> Repeat {
        Repeat {
            is_failover: !(is_same_term && is_first),
            checks_client: !is_same_term || waited >= MAX_UNCHECKED_DELAY || needs_reply,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_quick_repeat_under_the_same_leader_skips_the_checks() {
        let (quick, slow) = (Duration::ZERO, MAX_UNCHECKED_DELAY);
        for (case, is_same_term, is_first, waited, needs_reply, is_failover, checks_client) in [
            ("a round did not apply", true, true, quick, false, false, false),
            ("that round waited for slow disks", true, true, slow, false, false, true),
            ("it was a blocking pop", true, true, quick, true, false, true),
            ("a second round did not apply", true, false, quick, false, true, false),
            ("the leader has changed", false, true, quick, false, true, true),
            ("there is still no leader", false, false, slow, false, true, true),
        ] {
            assert_eq!(
                Repeat::decide(is_same_term, is_first, waited, needs_reply),
                Repeat { is_failover, checks_client },
                "{case}"
            );
        }
    }
}
