//! [`ElectionTimer`]: the events that postpone this node's next campaign. `node::elections` acts on them.

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::raft::types::Vote;

#[derive(Default)]
pub(crate) struct ElectionTimer {
    silence: Mutex<Silence>,
    /// When this node last granted a pre-vote to a member with a lower id.
    yielded_at: Mutex<Option<Instant>>,
}

/// The present time without a message of a leader.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Silence {
    /// The last message of a leader, or the end of the last vote. `None` before the first of them.
    pub(crate) since: Option<Instant>,
    /// The number of campaigns in which this node has voted since it had a leader.
    pub(crate) campaigns: u32,
    /// The raft core waits for the sync of a vote, and handles no message.
    pub(crate) is_saving: bool,
}

impl ElectionTimer {
    pub(crate) fn silence(&self) -> Silence {
        *self.silence.lock()
    }

    /// Notes a message of a leader that this node accepts.
    pub(crate) fn note_leader(&self) {
        let mut silence = self.silence.lock();
        silence.since = Some(Instant::now());
        silence.campaigns = 0;
    }

    pub(super) fn begin_vote(&self) {
        self.silence.lock().is_saving = true;
    }

    pub(super) fn end_vote(&self, vote: &Vote) {
        let mut silence = self.silence.lock();
        silence.is_saving = false;
        // The first campaign of a cluster has no pre-vote. It usually fails because the other founders are still starting.
        if vote.leader_id.term > 1 {
            silence.since = Some(Instant::now());
            silence.campaigns = if vote.committed { 0 } else { silence.campaigns + 1 };
        }
    }

    /// Notes a pre-vote that this node has granted to a member with a lower id.
    pub(crate) fn note_yield(&self) {
        *self.yielded_at.lock() = Some(Instant::now());
    }

    /// Whether such a pre-vote has crossed the one that this node began at `sent`. Both candidates would get a quorum, and
    /// then split the vote.
    pub(crate) fn has_yielded_since(&self, sent: Instant) -> bool {
        *self.yielded_at.lock() >= Some(sent)
    }
}
