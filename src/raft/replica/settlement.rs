//! [`Settlements`]: finds the outcomes of this node's writes in the log, so that a lost response is no error.
//!
//! ```text
//! this node applies                              the write        then
//! an entry with its tag                          was applied      the reply comes from that entry
//! an entry of a later term, or a fence for it    never will be    it is sent again, with a new tag
//! a snapshot                                     may be in it     only the leader's response can tell
//! ```
//!
//! This holds because a leader proposes a tag only in the tag's term, and never after its fence.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use super::transactions::Awaited;
use crate::model::{FOREIGN_SENDER, Fence, Query, Tag, Tags};
use crate::platform::system::random_id;
use crate::raft::Reply;

/// The outcome of a write, according to the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Settlement {
    Transacted(Reply),
    /// The encoded replies to a batch.
    Evaluated(Bytes),
    NotApplied,
}

/// The writes of this node's clients that have no outcome yet.
pub(crate) struct Settlements {
    sender: u64,
    state: Mutex<State>,
    /// Notified when a write has lost its response.
    lost: Notify,
}

#[derive(Default)]
struct State {
    last_sequence: u64,
    /// The term of the last entry whose apply has begun.
    term: u64,
    /// By sequence.
    writes: BTreeMap<u64, Unsettled>,
    /// Nothing more will be applied.
    is_closed: bool,
}

/// A write that waits for its outcome. Dropping it tells the caller that the log will not give one.
struct Unsettled {
    term: u64,
    /// The queries within its transaction.
    reads: Vec<(usize, Query)>,
    is_response_lost: bool,
    caller: oneshot::Sender<Settlement>,
}

/// The writes of this node in one entry, each with its position there.
pub(super) struct OwnWrites(Vec<(usize, Unsettled)>);

/// The caller's side of a write. Dropping it gives the write up.
pub(crate) struct Tagged {
    settlements: Arc<Settlements>,
    pub(crate) tag: Tag,
    receiver: Option<oneshot::Receiver<Settlement>>,
}

impl Unsettled {
    fn settle(self, settlement: Settlement) {
        // The caller may have the leader's response already.
        let _ = self.caller.send(settlement);
    }
}

impl OwnWrites {
    pub(super) fn awaited(&self) -> impl Iterator<Item = Awaited<'_>> {
        self.0.iter().map(|(position, write)| (*position, &write.reads[..]))
    }

    /// `replies` has one for each of [`OwnWrites::awaited`].
    pub(super) fn settle_transactions(self, replies: Vec<Reply>) {
        for ((_, write), reply) in self.0.into_iter().zip(replies) {
            write.settle(Settlement::Transacted(reply));
        }
    }

    /// `replies` are those in the entry; `None` if its round did not apply.
    pub(super) fn settle_round(self, replies: Option<&Vec<Bytes>>) {
        for (position, write) in self.0 {
            write.settle(match replies {
                Some(replies) => Settlement::Evaluated(replies.get(position).cloned().unwrap_or_default()),
                None => Settlement::NotApplied,
            });
        }
    }
}

impl Default for Settlements {
    fn default() -> Settlements {
        Settlements {
            sender: random_id() as u64 & !FOREIGN_SENDER,
            state: Mutex::default(),
            lost: Notify::new(),
        }
    }
}

impl Settlements {
    /// Tags a write that is about to be sent to the leader of `term`.
    pub(crate) fn tag(self: &Arc<Self>, term: u64, reads: Vec<(usize, Query)>) -> Tagged {
        let (caller, receiver) = oneshot::channel();
        let write = Unsettled { term, reads, is_response_lost: false, caller };
        let mut state = self.state.lock();
        state.last_sequence += 1;
        let sequence = state.last_sequence;
        if term < state.term {
            write.settle(Settlement::NotApplied);
        } else if !state.is_closed {
            state.writes.insert(sequence, write);
        }
        Tagged {
            settlements: Arc::clone(self),
            tag: Tag { sender: self.sender, sequence, term },
            receiver: Some(receiver),
        }
    }

    /// Begins a committed entry. Settles the writes that it rules out, and returns those in it.
    pub(super) fn begin_entry(&self, term: u64, tags: &Tags) -> OwnWrites {
        let mut state = self.state.lock();
        if term > state.term {
            state.term = term;
            state.rule_out(u64::MAX, term - 1);
        }
        for fence in tags.fences.iter().filter(|fence| fence.sender == self.sender) {
            state.rule_out(fence.sequence, term);
        }
        let take = |(position, sequence)| Some((position, state.writes.remove(&sequence)?));
        OwnWrites(tags.of(self.sender).filter_map(take).collect())
    }

    /// Takes the leader's late response to a parked batch. Returns whether its caller still waits.
    pub(crate) fn settle_parked(&self, sender: u64, sequence: u64, replies: Bytes) -> bool {
        let write = (sender == self.sender).then(|| self.state.lock().writes.remove(&sequence)).flatten();
        write.map(|write| write.settle(Settlement::Evaluated(replies))).is_some()
    }

    /// Gives up the writes that a snapshot up to an entry of `term` may contain.
    pub(super) fn skip_to(&self, term: u64) {
        let mut state = self.state.lock();
        state.term = state.term.max(term);
        state.writes.retain(|_, write| write.term > term);
    }

    /// Gives up all writes, because nothing more will be applied.
    pub(crate) fn close(&self) {
        let mut state = self.state.lock();
        state.is_closed = true;
        state.writes.clear();
    }

    /// Waits until a write has lost its response. Returns the fence that settles all such writes.
    pub(crate) async fn wanted_fence(&self) -> Fence {
        loop {
            let latest =
                self.state.lock().writes.iter().rfind(|(_, write)| write.is_response_lost).map(|(n, _)| *n);
            if let Some(sequence) = latest {
                return Fence { sender: self.sender, sequence };
            }
            self.lost.notified().await;
        }
    }
}

impl State {
    /// Settles the writes up to this sequence and this term as not applied.
    fn rule_out(&mut self, sequence: u64, term: u64) {
        let ruled_out = self.writes.extract_if(..=sequence, |_, write| write.term <= term);
        ruled_out.for_each(|(_, write)| write.settle(Settlement::NotApplied));
    }
}

impl Tagged {
    /// Waits for the outcome. `None` if the log will not give it. Cancel safe.
    pub(crate) async fn settlement(&mut self) -> Option<Settlement> {
        let settlement = self.receiver.as_mut()?.await.ok();
        self.receiver = None;
        settlement
    }

    /// Asks for a fence: without the leader's response, nothing else settles the write while the term lasts.
    pub(crate) fn note_lost_response(&self) {
        if let Some(write) = self.settlements.state.lock().writes.get_mut(&self.tag.sequence) {
            write.is_response_lost = true;
            self.settlements.lost.notify_one();
        }
    }
}

impl Drop for Tagged {
    fn drop(&mut self) {
        if self.receiver.is_some() {
            self.settlements.state.lock().writes.remove(&self.tag.sequence);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    /// `None` while the write waits.
    fn outcome(write: &mut Tagged) -> Option<Option<Settlement>> {
        write.settlement().now_or_never()
    }

    const NOT_APPLIED: Option<Option<Settlement>> = Some(Some(Settlement::NotApplied));

    /// Goal: of a message that is split over two entries, only the part in the committed entry counts as applied. The
    /// same sequence of another process does not count.
    #[test]
    fn a_later_term_rules_out_what_the_log_lacks() {
        let settlements = Arc::<Settlements>::default();
        let [mut first, mut second, mut later] = [5, 5, 6].map(|term| settlements.tag(term, Vec::new()));
        let mut tags = Tags::default();
        tags.push(Tag { sender: first.tag.sender ^ 1, ..second.tag }, 0);
        tags.push(first.tag, 1);
        let found = settlements.begin_entry(5, &tags);
        assert_eq!(Vec::from_iter(found.awaited().map(|(position, _)| position)), [1]);
        assert_eq!(outcome(&mut second), None);

        settlements.begin_entry(6, &Tags::default());
        assert_eq!([&mut first, &mut second, &mut later].map(outcome), [None, NOT_APPLIED, None]);
        assert_eq!(outcome(&mut settlements.tag(5, Vec::new())), NOT_APPLIED, "its term is over");
    }

    /// Goal: a fence rules out only the writes of its sender, up to its sequence and up to the term of its entry.
    #[test]
    fn a_fence_rules_out_the_writes_before_it() {
        let settlements = Arc::<Settlements>::default();
        let mut writes = [5, 6, 5, 5].map(|term| settlements.tag(term, Vec::new()));
        assert_eq!(settlements.wanted_fence().now_or_never(), None);
        writes[0].note_lost_response();
        writes[2].note_lost_response();
        let fence = settlements.wanted_fence().now_or_never().expect("a response is lost");
        let foreign = Fence { sender: fence.sender ^ 1, sequence: u64::MAX };
        settlements.begin_entry(5, &Tags { fences: vec![foreign, fence], ..Tags::default() });
        assert_eq!(writes.each_mut().map(outcome), [NOT_APPLIED, None, NOT_APPLIED, None]);
        assert_eq!(settlements.wanted_fence().now_or_never(), None);
    }
}
