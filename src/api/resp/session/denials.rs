//! The latest denied commands and failed logins of this node, for ACL LOG.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use parking_lot::Mutex;

use crate::model::Timestamp;

/// The default of `acllog-max-len` in Redis.
const MAX_ENTRIES: usize = 128;

/// An equal denial within this time counts toward the same entry.
const GROUPING_MS: u64 = 60_000;

/// A denial, in the words of Redis.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Denied {
    /// `auth`, `command`, `key` or `channel`.
    pub(crate) reason: &'static str,
    /// `toplevel`, `multi` or `lua`.
    pub(crate) context: &'static str,
    pub(crate) object: Vec<u8>,
    pub(crate) user: String,
}

/// Equal denials.
#[derive(Clone)]
pub(crate) struct Entry {
    pub(crate) id: u64,
    pub(crate) denied: Denied,
    pub(crate) count: u64,
    /// The line of CLIENT LIST of the latest client.
    pub(crate) client: String,
    pub(crate) created_at: Timestamp,
    pub(crate) updated_at: Timestamp,
}

#[derive(Default)]
pub(crate) struct Denials(Mutex<State>);

#[derive(Default)]
struct State {
    /// The latest comes first.
    entries: VecDeque<Entry>,
    next_id: u64,
    /// The number of denials by their reason.
    counts: BTreeMap<&'static str, u64>,
    /// The settings whose denial is in the log.
    settings: BTreeSet<String>,
}

impl Denials {
    pub(crate) fn add(&self, denied: Denied, client: String, now: Timestamp) {
        let mut state = self.0.lock();
        *state.counts.entry(denied.reason).or_default() += 1;
        let is_same =
            |entry: &Entry| entry.denied == denied && now.millis_since(entry.updated_at) < GROUPING_MS;
        let at = state.entries.iter().position(is_same);
        let entry = if let Some(same) = at.and_then(|at| state.entries.remove(at)) {
            Entry { count: same.count + 1, client, updated_at: now, ..same }
        } else {
            state.next_id += 1;
            Entry { id: state.next_id - 1, denied, count: 1, client, created_at: now, updated_at: now }
        };
        state.entries.push_front(entry);
        state.entries.truncate(MAX_ENTRIES);
    }

    /// Notes a denied change of a known setting, and returns whether it is the first.
    pub(crate) fn add_setting(&self, name: &str) -> bool {
        self.0.lock().settings.insert(name.to_owned())
    }

    pub(crate) fn latest(&self, count: usize) -> Vec<Entry> {
        self.0.lock().entries.iter().take(count).cloned().collect()
    }

    pub(crate) fn count(&self, reason: &str) -> u64 {
        self.0.lock().counts.get(reason).copied().unwrap_or(0)
    }

    pub(crate) fn reset_counts(&self) {
        self.0.lock().counts.clear();
    }

    pub(crate) fn clear(&self) {
        self.0.lock().entries.clear();
    }
}
