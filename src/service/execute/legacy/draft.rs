//! The keys of a task: it reads and changes them before the node proposes anything.
//!
//! A draft is a view of one state of the store, for strings. [`Kv::edit`](crate::service::Kv::edit) proposes its changes with
//! the versions that the keys had, so the task is atomic whatever others write meanwhile.
//!
//! A task need not list its keys. The draft notes unknown keys, and the task runs again once they are read. A denied
//! access fails the whole edit, so the methods here return no errors.

use bytes::Bytes;

use crate::model::limits::MAX_READ_BYTES;
use crate::model::{Answer, Command, Expiry, Key, Outcome, Query, Timestamp};
use crate::raft::{Fault, View};

/// A value and its deadline.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Held {
    /// The value.
    pub value: Bytes,
    /// When it expires, if it does.
    pub deadline: Option<Timestamp>,
}

/// The keys of a task.
pub struct Draft {
    pub(crate) view: View<'static>,
    /// Whether the task has put a value that is too long.
    pub(crate) has_long_value: bool,
    /// The value that [`Draft::get`] lends.
    lent: Option<Held>,
}

impl Draft {
    pub(crate) fn new(view: View<'static>) -> Draft {
        Draft { view, has_long_value: false, lent: None }
    }

    /// Cluster time of the task.
    pub fn now(&self) -> Timestamp {
        self.view.now()
    }

    /// Longest value that the store takes.
    pub fn max_value_bytes(&self) -> u64 {
        self.view.max_value_bytes()
    }

    /// Counts bytes that the task has computed. The draft itself counts values that it takes or answers with.
    pub fn spend(&mut self, bytes: usize) {
        let _ = self.view.spend(bytes as u64);
    }

    /// Whether the task has passed [`MAX_READ_BYTES`]. It should stop then, because its result is void.
    pub fn is_overspent(&self) -> bool {
        self.view.spent_bytes() > MAX_READ_BYTES
    }

    /// A key's value, if it is a string.
    pub fn get(&mut self, key: &Key) -> Option<&Held> {
        let entry = self.view.get(key).ok().flatten();
        self.lent =
            entry.and_then(|entry| Some(Held { value: entry.string()?.clone(), deadline: entry.deadline }));
        self.lent.as_ref()
    }

    /// Writes a value. A past deadline removes the key at once.
    pub fn put(&mut self, key: &Key, value: Bytes, expiry: Expiry) {
        self.spend(value.len());
        self.has_long_value |= self.view.put(key, value, expiry) == Err(Fault::ValueTooLarge);
    }

    /// Sets another deadline, if the key is there. [`Expiry::Keep`] changes nothing.
    pub fn expire(&mut self, key: &Key, expiry: Expiry) {
        let _ = if expiry == Expiry::Keep {
            self.view.peek(key).map(drop)
        } else {
            self.view.expire(key, expiry)
        };
    }

    /// Removes a key and returns its value.
    pub fn remove(&mut self, key: &Key) -> Option<Held> {
        let held = self.get(key).cloned();
        let _ = self.view.delete(key);
        held
    }

    /// Answers a query as the store would. Pages of scans are always empty: a draft knows single keys only.
    pub fn answer(&mut self, query: &Query) -> Answer {
        if let Query::Many(queries) = query {
            return Answer::Many(queries.iter().map(|query| self.answer(query)).collect());
        }
        let answer = self.view.answer(query).unwrap_or(Answer::Value(None));
        if let Answer::Value(Some(found)) = &answer {
            self.spend(found.value.len());
        }
        answer
    }

    /// Carries out a command as the store would. Versions in the outcome mean nothing: there are none yet.
    pub fn carry_out(&mut self, command: &Command) -> Outcome {
        self.view.execute(command.clone()).unwrap_or(Outcome::Aborted)
    }
}
