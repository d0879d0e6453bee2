//! The results of an undo or of its preview.

use std::collections::BTreeMap;

use crate::engine::commands::Verdict;
use crate::engine::store::Entry;
use crate::model::{Key, Kind};
use crate::tools::client::{ErrorKind, ErrorReply, Value};

/// The keys that are named for each fate.
const EXAMPLES: usize = 10;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    Judged(Verdict),
    NoRoom,
    /// It is a queue, and one of its jobs is not back.
    HeldBack,
    Failed(String),
}

#[derive(Default)]
pub(crate) struct Count {
    pub(crate) keys: u64,
    pub(crate) bytes: u64,
    pub(crate) examples: Vec<(Key, Kind)>,
}

#[derive(Default)]
pub(crate) struct Tally(pub(crate) BTreeMap<Fate, Count>);

impl Fate {
    pub(super) fn of(reply: Value) -> Fate {
        match reply {
            Value::Int(code) if let Some(verdict) = Verdict::from_code(code) => Fate::Judged(verdict),
            _ if is_out_of_memory(&reply) => Fate::NoRoom,
            Value::Error(text) => Fate::Failed(text),
            _ => Fate::Failed("invalid reply".to_owned()),
        }
    }

    pub(crate) fn writes(&self) -> bool {
        matches!(self, Fate::Judged(verdict) if verdict.writes())
    }

    /// Whether the old value is missing from the cluster afterwards, though it has not expired.
    pub(crate) fn is_left(&self) -> bool {
        !matches!(self, Fate::Judged(verdict) if !verdict.is_conflict())
    }
}

impl Tally {
    pub(super) fn keys(&self) -> u64 {
        self.0.values().map(|count| count.keys).sum()
    }

    pub(super) fn add(&mut self, fate: Fate, key: &Key, entry: &Entry) {
        let count = self.0.entry(fate).or_default();
        count.keys += 1;
        count.bytes += entry.cost(key);
        if count.examples.len() < EXAMPLES {
            count.examples.push((key.clone(), entry.kind()));
        }
    }
}

pub(super) fn is_out_of_memory(reply: &Value) -> bool {
    matches!(reply, Value::Error(text) if ErrorReply::parse(text).kind == ErrorKind::OutOfMemory)
}
