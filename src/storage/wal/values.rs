//! The plain values of the log: positions, votes, entries, and the state of a group.
//!
//! Rules for a [`GroupState`]: an entry follows the last one without a gap (the first entry of an empty log
//! may have any index), `purged` never falls, and `last` is never below `purged`. Handles, writer and
//! recovery all use the methods here, so they follow the same rules.

use bytes::Bytes;

/// The node that the log belongs to. Every segment's head has it, and a log with another identity is refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    /// The cluster.
    pub cluster: u128,
    /// The node's id in the cluster.
    pub node: u64,
    /// Random, drawn once for this data directory.
    pub incarnation: u128,
}

/// The position of an entry: its term, the leader that proposed it, and its index. Ordered by term, leader,
/// index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogId {
    /// The term of the leader that proposed the entry.
    pub term: u64,
    /// That leader.
    pub leader: u64,
    /// The index in the group's log.
    pub index: u64,
}

/// A vote: the node, the term, and whether a quorum granted it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Vote {
    /// The term.
    pub term: u64,
    /// The candidate or leader voted for.
    pub node: u64,
    /// Whether that node is known to be the leader.
    pub committed: bool,
}

/// An entry: its position and its payload, which the log does not interpret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Its position.
    pub id: LogId,
    /// Its content: at most `Entry::PAYLOAD_BYTES_MAX` bytes.
    pub payload: Bytes,
}

impl Entry {
    /// The longest payload that is accepted. The largest transaction is 16 MiB before encoding.
    pub(super) const PAYLOAD_BYTES_MAX: usize = 32 << 20;
}

/// The state of one group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct GroupState {
    /// The last vote.
    pub vote: Option<Vote>,
    /// The last entry, or the purged position if no entry follows it.
    pub last: Option<LogId>,
    /// The last commit position.
    pub committed: Option<LogId>,
    /// The last purged entry.
    pub purged: Option<LogId>,
}

impl GroupState {
    /// Whether an entry with this position may come next.
    pub(super) fn admits(&self, id: LogId) -> bool {
        self.last.is_none_or(|last| last.index.checked_add(1) == Some(id.index))
    }

    /// The index of the purged position, if there is one.
    pub(super) fn purged_index(&self) -> Option<u64> {
        self.purged.map(|id| id.index)
    }

    /// Whether a truncation to this position leaves at least what was purged.
    pub(super) fn admits_truncation(&self, to: Option<LogId>) -> bool {
        self.purged_index() <= to.map(|id| id.index)
    }

    /// Moves `purged` (never back), and `last` with it if it was below.
    pub(super) fn purge(&mut self, upto: LogId) {
        if self.purged_index() < Some(upto.index) {
            self.purged = Some(upto);
        }
        if self.last.is_none_or(|last| last.index < upto.index) {
            self.last = Some(upto);
        }
    }
}
