//! [`Removals`]: notes the removals of each entry, and says why a key is gone.

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU32;
use std::sync::Arc;

use parking_lot::Mutex;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::authors::Authors;
use super::table::{CAPACITY, Record, Table};
use crate::engine::store::{Circumstances, Effects, Garbage, Store};
use crate::model::{Class, Database, HashSlot, Key, Reason, ShardState, Timestamp};
use crate::platform::system::random_id;

/// Most FLUSHALLs that may be partly noted at the same time.
const MAX_PARTIAL_FLUSHES: usize = 16;

/// Hashes that are noted under one hold of the table's lock. Apply waits for the table no longer than that
/// takes.
const HASHES_PER_LOCK: usize = 256;

/// The latest keys that stay tracked for the clients of other shards. This node does not learn when those are done.
pub(super) const REMOTE_KEYS: usize = 1 << 14;

/// Why and when a key was removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gone {
    /// The reason.
    pub reason: Reason,
    /// Index of the log entry that removed it.
    pub index: u64,
    /// Cluster time of that entry.
    pub at: Timestamp,
    /// The class that an evicted key had.
    pub(crate) class: Option<Class>,
    /// The user and the token of a deletion or a flush.
    pub(crate) by: Option<Arc<str>>,
}

/// The recent removals of a replica.
pub(crate) struct Removals {
    pub(super) state: Mutex<State>,
    seed: u64,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) table: Table,
    authors: Authors,
    /// For the FLUSHALL at each index the number of keys that are not noted yet.
    partial_flushes: BTreeMap<u64, u64>,
    /// Records of entries before this index are not returned.
    floor: u64,
    /// The index of the last swap of each database.
    swaps: [u64; Database::COUNT],
    /// The index of the snapshot from which the node has started. The table may lack removals up to there.
    start: u64,
    /// The index at which each hash slot has last come from another shard.
    arrivals: BTreeMap<HashSlot, u64>,
    /// The hashes that are tracked for other shards, oldest first.
    remote: VecDeque<u64>,
}

/// The removals up to some index, for the next start.
#[derive(Default)]
pub(crate) struct SavedRemovals {
    pub(crate) seed: u64,
    pub(crate) records: Vec<Record>,
    pub(crate) authors: Vec<(NonZeroU32, Arc<str>)>,
    pub(crate) swaps: [u64; Database::COUNT],
}

/// Keeps the last removal of a key in the table until it is dropped.
pub(crate) struct TrackedKey {
    removals: Arc<Removals>,
    hash: u64,
}

impl Drop for TrackedKey {
    fn drop(&mut self) {
        self.removals.state.lock().table.release(self.hash);
    }
}

/// How much of an entry's effects is noted already.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Noted {
    removals: usize,
    garbage: usize,
    unlisted_keys: u64,
}

impl Removals {
    /// The table of a store that has applied the entries up to `start`. It takes at most `max_bytes`.
    pub(crate) fn new(start: u64, max_bytes: u64, saved: Option<SavedRemovals>) -> Removals {
        let SavedRemovals { seed, mut records, authors, swaps } =
            saved.unwrap_or_else(|| SavedRemovals { seed: random_id() as u64, ..SavedRemovals::default() });
        let mut table = Table::within(max_bytes);
        records.sort_by_key(|record| record.index);
        records.into_iter().for_each(|record| table.put(record));
        let state = State { table, authors: Authors::of_names(authors), swaps, start, ..State::default() };
        Removals { state: Mutex::new(state), seed }
    }

    /// The certain removals up to the entry at `index`. A replay of the later entries adds the others.
    pub(crate) fn save(&self, index: u64) -> SavedRemovals {
        let state = self.state.lock();
        // A hash does not tell the hash slot of its key.
        let from = state.arrivals.values().fold(state.certain_from(), |from, arrival| from.max(arrival + 1));
        let records = state.table.records().filter(|record| (from..=index).contains(&record.index));
        SavedRemovals {
            seed: self.seed,
            records: records.copied().collect(),
            authors: state.authors.names().collect(),
            swaps: state.swaps.map(|swap| swap.min(index)),
        }
    }

    /// Notes the removals of an entry that are not in `noted` yet. Costs nothing if there are none.
    pub(crate) fn note(&self, effects: &Effects, noted: &mut Noted, store: &Store) {
        for database in effects.swapped() {
            self.state.lock().swaps[database.index()] = effects.position();
        }
        let removals = effects.removals_after(noted.removals);
        if removals.len() == 0 {
            return;
        }
        let (index, at) = (effects.position(), store.now());
        let mut state = self.state.lock();
        if effects.unlisted_keys > noted.unlisted_keys {
            state.begin_flush(index, effects.unlisted_keys - noted.unlisted_keys);
            for (_, author) in effects.garbage.iter().skip(noted.garbage).filter_map(Garbage::clear) {
                state.authors.enter(author, store.accounts());
            }
        }
        noted.removals += removals.len();
        noted.garbage = effects.garbage.len();
        noted.unlisted_keys = effects.unlisted_keys;
        for (removal, Circumstances { database, class, author }) in
            removals.filter(|(removal, _)| !removal.key.is_empty())
        {
            let has_author = matches!(removal.reason, Reason::Deleted | Reason::Cleared);
            let author = has_author.then(|| state.authors.enter(author, store.accounts())).flatten();
            let hash = self.hash(database, removal.key);
            state.table.put(Record {
                hash,
                index: removal.position,
                at,
                reason: removal.reason,
                class,
                author,
            });
        }
    }

    /// Notes the keys of a keyspace that the flush at `index` has replaced. The time grows with their number.
    pub(crate) fn note_cleared(&self, garbage: &Garbage, index: u64, at: Timestamp) {
        let mut hashes = Vec::new();
        let Some((database, author)) = garbage.clear() else { return };
        garbage.visit_keys(CAPACITY / 2, &mut |key, class| hashes.push((self.hash(database, key), class)));
        for hashes in hashes.chunks(HASHES_PER_LOCK) {
            let mut state = self.state.lock();
            let author = state.authors.number(&author);
            for &(hash, class) in hashes {
                state.table.put(Record { hash, index, at, reason: Reason::Cleared, class, author });
            }
            state.note_flushed(index, hashes.len() as u64);
        }
    }

    pub(super) fn hash(&self, database: Database, key: &[u8]) -> u64 {
        xxh3_64_with_seed(key, self.seed.wrapping_add(database.index() as u64))
    }

    /// The last removal of a key, if the table remembers it.
    pub(crate) fn find(&self, key: &Key) -> Option<Gone> {
        let hash = self.hash(key.database(), key.as_bytes());
        let state = self.state.lock();
        let &Record { reason, index, at, class, author, .. } = state.table.get(hash)?;
        (index >= state.certain_from() && index > state.last_exchange(key)).then(|| Gone {
            reason,
            index,
            at,
            class: (reason == Reason::Evicted).then_some(class),
            by: author.and_then(|number| state.authors.name(number)),
        })
    }

    /// The index of the last swap of a database that this node has applied, or 0.
    pub(crate) fn last_swap(&self, database: Database) -> u64 {
        self.state.lock().swaps[database.index()]
    }

    /// Notes that this node has not seen all removals up to the entry at `index`.
    pub(crate) fn skip_to(&self, index: u64) {
        let mut state = self.state.lock();
        state.floor = state.floor.max(index);
    }

    /// Notes the keys that the entry at `index` takes over from other shards, where they may have come and gone.
    pub(crate) fn note_arrivals(&self, old: Option<&ShardState>, new: Option<&ShardState>, index: u64) {
        let Some((old, new)) = old.zip(new) else { return };
        if old.catalog.rules != new.catalog.rules {
            self.skip_to(index);
        }
        if !old.owned.includes(&new.owned) {
            let gained = new.owned.iter().filter(|slot| !old.owned.contains(*slot));
            self.state.lock().arrivals.extend(gained.map(|slot| (slot, index)));
        }
    }

    pub(crate) fn track(self: &Arc<Self>, key: &Key) -> TrackedKey {
        let hash = self.hash(key.database(), key.as_bytes());
        self.state.lock().table.hold(hash);
        TrackedKey { removals: Arc::clone(self), hash }
    }

    /// Tracks a key for a client of another shard, until [`REMOTE_KEYS`] others have followed.
    pub(crate) fn track_remote(&self, key: &Key) {
        let hash = self.hash(key.database(), key.as_bytes());
        let mut state = self.state.lock();
        if state.remote.len() == REMOTE_KEYS
            && let Some(oldest) = state.remote.pop_front()
        {
            state.table.release(oldest);
        }
        state.table.hold(hash);
        state.remote.push_back(hash);
    }

    /// Whether a key may have left its database after the entry at `index`.
    pub(crate) fn has_left(&self, key: &Key, index: u64) -> bool {
        let hash = self.hash(key.database(), key.as_bytes());
        let state = self.state.lock();
        let lasts =
            [state.table.last_removal(hash), state.certain_from(), state.last_exchange(key), state.start];
        lasts.into_iter().any(|last| last > index)
    }
}

impl State {
    /// The index at which the database of a key was last swapped, or its hash slot has come from another shard.
    fn last_exchange(&self, key: &Key) -> u64 {
        let arrival = self.arrivals.get(&HashSlot::of(key.as_bytes())).copied().unwrap_or(0);
        arrival.max(self.swaps[key.database().index()])
    }

    /// Records that the FLUSHALL at `index` removed `keys` keys, none of which is noted yet.
    fn begin_flush(&mut self, index: u64, keys: u64) {
        *self.partial_flushes.entry(index).or_default() += keys;
        while self.partial_flushes.len() > MAX_PARTIAL_FLUSHES
            && let Some((index, _)) = self.partial_flushes.pop_first()
        {
            self.floor = self.floor.max(index);
        }
    }

    /// Records that `keys` keys of the FLUSHALL at `index` are noted.
    fn note_flushed(&mut self, index: u64, keys: u64) {
        if let Some(left) = self.partial_flushes.get_mut(&index) {
            *left = left.saturating_sub(keys);
            if *left == 0 {
                self.partial_flushes.remove(&index);
            }
        }
    }

    /// An older record may describe a former life of its key.
    fn certain_from(&self) -> u64 {
        self.partial_flushes.last_key_value().map_or(self.floor, |(index, _)| self.floor.max(*index))
    }
}
