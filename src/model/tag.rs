//! Tags: the names by which a node finds its own writes in the log. The store never sees them.

use bytes::Bytes;

/// Names one attempt of a transaction or a batch. No tag is sent twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tag {
    /// A random number that names the process of the client's node.
    pub(crate) sender: u64,
    pub(crate) sequence: u64,
    /// The only term in which the write may enter the log.
    pub(crate) term: u64,
}

/// After the entry with a fence, the log takes no tag of this sender up to this sequence in the same term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Fence {
    pub(crate) sender: u64,
    pub(crate) sequence: u64,
}

/// Consecutive tags of one sender, at consecutive positions of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TagRange {
    pub(crate) sender: u64,
    pub(crate) sequence: u64,
    /// The number of the first transaction or, in a round, of the first reply.
    pub(crate) position: u64,
    pub(crate) count: u64,
}

/// The tags of one log entry. Their term is that of the entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tags {
    /// Positions ascend.
    pub(crate) ranges: Vec<TagRange>,
    /// In a round: the replies to each tagged batch that has written. Empty bytes stand for replies that were too long.
    /// Otherwise: the reads within the transactions of other shards.
    pub(crate) replies: Vec<Bytes>,
    pub(crate) fences: Vec<Fence>,
}

/// The bit that marks a sender as a node of another shard. Every member keeps the outcomes of its writes.
pub(crate) const FOREIGN_SENDER: u64 = 1 << 63;

impl Tags {
    pub(crate) fn is_empty(&self) -> bool {
        self.ranges.is_empty() && self.fences.is_empty()
    }

    /// Adds the tag at a position after all earlier ones.
    pub(crate) fn push(&mut self, Tag { sender, sequence, .. }: Tag, position: usize) {
        let position = position as u64;
        match self.ranges.last_mut() {
            Some(last)
                if last.sender == sender
                    && last.sequence.checked_add(last.count) == Some(sequence)
                    && last.position + last.count == position =>
            {
                last.count += 1;
            }
            _ => self.ranges.push(TagRange { sender, sequence, position, count: 1 }),
        }
    }

    /// The position, the sender and the sequence of each tag of another shard.
    pub(crate) fn foreign(&self) -> impl Iterator<Item = (usize, (u64, u64))> {
        self.ranges.iter().filter(|range| range.sender & FOREIGN_SENDER != 0).flat_map(|range| {
            (0..range.count).map(|n| ((range.position + n) as usize, (range.sender, range.sequence + n)))
        })
    }

    /// The position and the sequence of each tag of a sender.
    pub(crate) fn of(&self, sender: u64) -> impl Iterator<Item = (usize, u64)> {
        let ranges = self.ranges.iter().filter(move |range| range.sender == sender);
        ranges.flat_map(|range| (0..range.count).map(|n| ((range.position + n) as usize, range.sequence + n)))
    }
}
