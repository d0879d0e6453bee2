//! Applies the transactions of a log entry, and collects the replies that this node needs.

use std::mem::take;

use parking_lot::RwLockWriteGuard;

use crate::engine::store::{Effects, Store};
use crate::model::{LogEntry, Query};
use crate::raft::feed::{Noted, Removals};
use crate::raft::{Pause, Reply, YieldPolicy};

/// A transaction whose reply this node needs: its position in the entry, and the queries within it.
pub(super) type Awaited<'a> = (usize, &'a [(usize, Query)]);

/// Progress within one entry.
pub(super) struct Progress<'a> {
    pub(super) entry: &'a LogEntry,
    /// Positions ascend.
    awaited: Vec<Awaited<'a>>,
    is_open: bool,
    /// Number of transactions that were applied.
    done: usize,
    /// Number of transactions whose keys were prefetched.
    prefetched: usize,
    /// One reply for each awaited transaction that was applied.
    pub(super) replies: Vec<Reply>,
    pub(super) noted: Noted,
}

impl<'a> Progress<'a> {
    pub(super) fn new(entry: &'a LogEntry, awaited: Vec<Awaited<'a>>) -> Progress<'a> {
        let replies = Vec::with_capacity(awaited.len());
        Progress { entry, awaited, is_open: false, done: 0, prefetched: 0, replies, noted: Noted::default() }
    }

    /// Applies transactions until the next pause, and returns that pause. `None` once the entry is done.
    pub(super) fn advance(
        &mut self,
        store: &mut RwLockWriteGuard<'_, Store>,
        removals: &Removals,
        effects: &mut Effects,
        (yield_policy, commands): (&dyn YieldPolicy, &mut usize),
    ) -> Option<Pause> {
        let LogEntry { at, touches, transactions, .. } = self.entry;
        if !std::mem::replace(&mut self.is_open, true) {
            store.open_entry(*at, touches, effects);
            effects.events().end_transaction();
        }
        while let Some(transaction) = transactions.get(self.done) {
            if self.done >= self.prefetched {
                self.prefetched = self.done + store.warm(&transactions[self.done..]);
            }
            let caller = self.awaited.get(self.replies.len()).filter(|(position, _)| *position == self.done);
            effects.begin(effects.position(), caller.is_some());
            store.transact(transaction, caller.map_or(&[][..], |(_, reads)| reads), effects);
            effects.events().end_transaction();
            if caller.is_some() {
                self.replies.push(Reply {
                    outcomes: take(&mut effects.outcomes),
                    answers: take(&mut effects.answers),
                    failed_check: take(&mut effects.failed_check),
                    now: store.now(),
                });
            }
            self.done += 1;
            removals.note(effects, &mut self.noted, store);
            *commands += transaction.commands.len();
            if let Some(pause) = yield_policy.pause(*commands) {
                *commands = 0;
                return Some(pause);
            }
            RwLockWriteGuard::bump(store);
        }
        None
    }
}
