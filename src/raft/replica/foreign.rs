//! [`ForeignWrites`]: the outcomes of the recent writes of other shards, so that their nodes can ask any member.
//!
//! Such a node does not apply this log. So every member keeps what [`Settlements`](super::settlement) finds for its own
//! clients. One request may use its tag twice, if its first entry changed nothing; the last entry is its outcome.
//!
//! Invariant: a write counts as not applied only if its tag can no longer enter the log, and this member has seen and
//! kept every entry that could have had it.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use parking_lot::Mutex;

use super::settlement::Settlement;
use super::transactions::Awaited;
use crate::model::{Answer, FOREIGN_SENDER, Outcome, Query, Tag, Tags};
use crate::raft::Reply;
use crate::raft::peer::message::decode_reads;

/// The memory of all outcomes, and of one. A larger one is unknown.
const MAX_BYTES: usize = 16 << 20;
const MAX_OUTCOME_BYTES: usize = 1 << 20;

/// The memory of an outcome beside its content.
const OUTCOME_BYTES: usize = 192;

/// With more senders than this, all are forgotten.
const MAX_SENDERS: usize = 4_096;

/// A sender and a sequence.
type Name = (u64, u64);

#[derive(Default)]
pub(crate) struct ForeignWrites(Mutex<State>);

#[derive(Default)]
struct State {
    /// The first entry of those that this member has seen without a gap.
    first_index: Option<u64>,
    term: u64,
    /// The oldest first, each with its memory.
    outcomes: VecDeque<(Name, Option<Settlement>, usize)>,
    bytes: usize,
    senders: BTreeMap<u64, Sender>,
}

#[derive(Default)]
struct Sender {
    /// The term and the sequence of its last fence.
    fence: (u64, u64),
    /// The highest sequence whose outcome was dropped.
    dropped: u64,
}

/// The writes of other shards in one entry, by their positions, with their reads.
pub(super) struct EntryWrites(BTreeMap<usize, (Name, Vec<(usize, Query)>)>);

impl EntryWrites {
    pub(super) fn awaited(&self) -> impl Iterator<Item = Awaited<'_>> {
        self.0.iter().map(|(position, (_, reads))| (*position, &reads[..]))
    }

    pub(super) fn has(&self, position: usize) -> bool {
        self.0.contains_key(&position)
    }
}

impl ForeignWrites {
    /// Begins a committed entry, and returns its writes. Those of the entry before must be kept already.
    pub(super) fn begin_entry(&self, index: u64, term: u64, tags: &Tags, has_round: bool) -> EntryWrites {
        let mut state = self.0.lock();
        if state.senders.len() > MAX_SENDERS {
            *state = State::default();
        }
        debug_assert!(term >= state.term, "a tag that a later term has closed stays closed");
        state.first_index.get_or_insert(index);
        state.term = term;
        for fence in tags.fences.iter().filter(|fence| fence.sender & FOREIGN_SENDER != 0) {
            state.senders.entry(fence.sender).or_default().fence = (term, fence.sequence);
        }
        drop(state);
        let mut writes: BTreeMap<_, _> = tags.foreign().map(|(at, name)| (at, (name, Vec::new()))).collect();
        for (position, reads) in tags.replies.iter().filter(|_| !has_round).filter_map(decode_reads) {
            writes.entry(position).and_modify(|write| write.1 = reads);
        }
        EntryWrites(writes)
    }

    /// Keeps the replies that belong to `writes`, among these with their positions.
    pub(super) fn keep_transactions<'a>(
        &self,
        writes: &EntryWrites,
        replies: impl Iterator<Item = (&'a usize, &'a Reply)>,
    ) {
        for (position, reply) in replies {
            let Some((name, _)) = writes.0.get(position) else { continue };
            let bytes =
                reply.outcomes.len() * size_of::<Outcome>() + reply.answers.iter().map(size).sum::<usize>();
            self.0.lock().keep(*name, bytes, || Settlement::Transacted(reply.clone()));
        }
    }

    /// Keeps the replies in the entry of a round that has applied.
    pub(super) fn keep_round(&self, writes: &EntryWrites, replies: &[Bytes]) {
        for (position, (name, _)) in &writes.0 {
            let reply = replies.get(*position).map_or(&[][..], |reply| reply);
            // A copy, because the reply shares the memory of the whole entry.
            self.0.lock().keep(*name, reply.len(), || Settlement::Evaluated(Bytes::copy_from_slice(reply)));
        }
    }

    /// Forgets everything, because a snapshot has replaced some entries.
    pub(super) fn skip(&self) {
        *self.0.lock() = State::default();
    }

    /// Whether the log takes this tag no more.
    pub(crate) fn is_closed(&self, tag: Tag) -> bool {
        self.0.lock().is_closed(tag)
    }

    /// The outcome of a write that was sent after the entry at `after_index` had applied. `None` if it is unknown here.
    pub(crate) fn find(&self, tag: Tag, after_index: u64) -> Option<Settlement> {
        let state = Some(self.0.lock()).filter(|state| state.is_closed(tag))?;
        if let Some((_, outcome, _)) =
            state.outcomes.iter().rfind(|(name, ..)| *name == (tag.sender, tag.sequence))
        {
            return outcome.clone();
        }
        let is_kept = state.senders.get(&tag.sender).is_none_or(|sender| sender.dropped < tag.sequence);
        (is_kept && state.first_index? <= after_index + 1).then_some(Settlement::NotApplied)
    }
}

impl State {
    fn is_closed(&self, tag: Tag) -> bool {
        let (term, sequence) = self.senders.get(&tag.sender).map_or((0, 0), |sender| sender.fence);
        self.term > tag.term || term == tag.term && sequence >= tag.sequence
    }

    fn keep(&mut self, name: Name, bytes: usize, outcome: impl FnOnce() -> Settlement) {
        let outcome = (bytes <= MAX_OUTCOME_BYTES).then(outcome);
        let bytes = OUTCOME_BYTES + if outcome.is_some() { bytes } else { 0 };
        self.outcomes.push_back((name, outcome, bytes));
        self.bytes += bytes;
        while self.bytes > MAX_BYTES
            && let Some(((sender, sequence), _, bytes)) = self.outcomes.pop_front()
        {
            self.bytes -= bytes;
            let sender = self.senders.entry(sender).or_default();
            sender.dropped = sequence.max(sender.dropped);
        }
    }
}

fn size(answer: &Answer) -> usize {
    let content = match answer {
        Answer::Value(found) => found.as_ref().map_or(0, |found| found.value.len()),
        Answer::Item(item) => item.as_ref().map_or(0, |item| item.key.as_bytes().len()),
        Answer::Many(answers) => answers.iter().map(size).sum(),
        Answer::Page(_) => MAX_OUTCOME_BYTES,
        Answer::Collection(_) | Answer::Denied(_) => 0,
    };
    size_of::<Answer>() + content
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Fence;

    fn tag(sequence: u64) -> Tag {
        Tag { sender: FOREIGN_SENDER | 7, sequence, term: 5 }
    }

    fn apply(writes: &ForeignWrites, index: u64, sequence: u64, reply: Bytes) {
        let mut tags = Tags { replies: vec![reply], ..Tags::default() };
        tags.push(tag(sequence), 0);
        writes.keep_round(&writes.begin_entry(index, 5, &tags, true), &tags.replies);
    }

    /// Goal: a write has no outcome while its tag can still enter the log, and then that of its last entry.
    #[test]
    fn a_fence_or_a_later_term_decides() {
        let writes = ForeignWrites::default();
        apply(&writes, 10, 1, "first".into());
        apply(&writes, 11, 1, "last".into());
        let found = || [1, 2, 3].map(|sequence| writes.find(tag(sequence), 9));
        assert_eq!(found(), [None, None, None]);
        let fences = vec![Fence { sender: tag(2).sender, sequence: 2 }];
        writes.begin_entry(12, 5, &Tags { fences, ..Tags::default() }, false);
        assert_eq!(found(), [Some(Settlement::Evaluated("last".into())), Some(Settlement::NotApplied), None]);
        writes.begin_entry(13, 6, &Tags::default(), false);
        assert_eq!(found()[2], Some(Settlement::NotApplied));
    }

    /// Goal: a write that may be in a snapshot, or whose outcome was dropped, never counts as not applied.
    #[test]
    fn a_forgotten_write_is_unknown() {
        let writes = ForeignWrites::default();
        (1..=20).for_each(|n| apply(&writes, n, n, vec![0; MAX_OUTCOME_BYTES].into()));
        writes.begin_entry(21, 6, &Tags::default(), false);
        assert_eq!([1, 21].map(|n| writes.find(tag(n), 0)), [None, Some(Settlement::NotApplied)]);
        writes.skip();
        writes.begin_entry(31, 6, &Tags::default(), false);
        assert_eq!([29, 30].map(|after| writes.find(tag(21), after)), [None, Some(Settlement::NotApplied)]);
    }
}
