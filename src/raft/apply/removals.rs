//! Remembers why keys are gone: a bounded table of recent removals, filled by apply.
//!
//! ```text
//! table    up to SETS sets of WAYS records {hash, reason, index, at}; the hash of a key names its set
//! ```
//!
//! A new removal replaces an older one of the same key, or else the oldest record of its set. So a removal
//! touches one stretch of memory and allocates nothing. The table forgets the oldest record of a set, which
//! is not quite the oldest of all.
//!
//! The table holds hashes of keys, not keys: 64 bits under a seed of this process. Two keys collide once in
//! 2^64 pairs, and only a remark about an absent key would be wrong then. The table is local to this node and
//! in no snapshot. A start fills it again from the log that it replays. A removal that the table has
//! forgotten is unknown, not denied.
//!
//! Apply notes removals under the store's lock. So a reader that finds a key absent can ask why, and gets
//! that removal or a later one.
//!
//! A FLUSHALL has no list of keys, because its work is bounded. Its keys are noted while the old keyspace is
//! freed. If a snapshot was under way, it owns the old keyspace, and the keys are not noted. Of very many
//! keys only the most recent are noted. Until all of them are noted, an older record may describe a former
//! life of its key, so the table does not return it.
//!
//! A swap of two databases has no list of keys either. The table returns no record of these databases from before it.
//!
//! WATCH asks whether a missing key has left since some entry. The answer is yes if the table may have forgotten that. So
//! that a busy store does not fail every slow transaction, the last removal of a tracked key is never forgotten.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::model::{Class, Database, HashSlot, Key, Reason, ShardState, Timestamp};
use crate::store::{Effects, Garbage};

/// The maximum number of sets. A power of two.
const SETS: usize = 1 << 14;

/// Records in a set. Eight records of 32 bytes fill four cache lines.
const WAYS: usize = 8;

/// Removals that the table can hold, in 4 MiB.
const CAPACITY: usize = SETS * WAYS;

/// Most FLUSHALLs that may be partly noted at the same time.
const MAX_PARTIAL_FLUSHES: usize = 16;

/// Hashes that are noted under one hold of the table's lock. Apply waits for the table no longer than that
/// takes.
const HASHES_PER_LOCK: usize = 256;

/// The latest keys that stay tracked for the clients of other shards. This node does not learn when those are done.
const REMOTE_KEYS: usize = 1 << 14;

/// Why and when a key was removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gone {
    /// The reason.
    pub reason: Reason,
    /// Index of the log entry that removed it.
    pub index: u64,
    /// Cluster time of that entry.
    pub at: Timestamp,
}

/// The table of recent removals.
pub(crate) struct Removals {
    table: Mutex<Table>,
    hasher: RandomState,
}

#[derive(Default)]
struct Table {
    sets: Vec<[Option<Record>; WAYS]>,
    /// A small node has `SETS >> halvings` sets.
    halvings: u32,
    /// For the FLUSHALL at each index the number of keys that are not noted yet.
    partial_flushes: BTreeMap<u64, u64>,
    /// Records of entries before this index are not returned.
    floor: u64,
    /// The index of the last swap of each database.
    swaps: [u64; Database::COUNT],
    /// Keys may have left unseen up to this index, as in the entries that a snapshot stands for.
    unseen_until: u64,
    /// The index at which each hash slot has last come from another shard.
    arrivals: BTreeMap<HashSlot, u64>,
    /// By the hash of the key.
    tracked: BTreeMap<u64, Tracked>,
    /// The hashes that are tracked for other shards, oldest first.
    remote: VecDeque<u64>,
}

struct Tracked {
    holders: usize,
    /// The key was not removed after this index.
    last_removal: u64,
}

/// Keeps the last removal of a key in the table until it is dropped.
pub(crate) struct TrackedKey {
    removals: Arc<Removals>,
    hash: u64,
}

impl Drop for TrackedKey {
    fn drop(&mut self) {
        self.removals.table.lock().release(self.hash);
    }
}

/// How much of an entry's effects is noted already.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Noted {
    removals: usize,
    garbage: usize,
    cleared: u64,
}

/// It has the fields of [`Gone`] itself, so that the class fits into their padding.
#[derive(Clone, Copy)]
struct Record {
    hash: u64,
    reason: Reason,
    index: u64,
    at: Timestamp,
    class: Class,
}

impl Default for Removals {
    fn default() -> Removals {
        Removals { table: Mutex::default(), hasher: RandomState::new() }
    }
}

impl Removals {
    /// An empty table for a store that has applied the entries up to `index`.
    pub(super) fn after(index: u64) -> Removals {
        let removals = Removals::default();
        removals.skip_to(index);
        removals
    }

    /// Limits the memory of the table. Call it before the first removal.
    pub(crate) fn fit(&self, max_bytes: u64) {
        let sets = (max_bytes as usize / size_of::<[Option<Record>; WAYS]>()).clamp(1, SETS);
        self.table.lock().halvings = SETS.ilog2() - sets.ilog2();
    }

    /// Notes the removals of an entry that are not in `noted` yet. Costs nothing if there are none.
    pub(crate) fn note(&self, effects: &Effects, noted: &mut Noted, at: Timestamp) {
        for database in effects.swapped() {
            self.table.lock().swaps[database.index()] = effects.position();
        }
        let removals = effects.removals_after(noted.removals);
        if removals.len() == 0 {
            return;
        }
        let index = effects.position();
        let cleared = effects.changes.cleared - noted.cleared;
        if cleared > 0 {
            self.table.lock().begin_flush(index, cleared);
        }
        for garbage in effects.garbage.iter().skip(noted.garbage).filter(|garbage| garbage.is_small()) {
            self.note_cleared(garbage, index, at);
        }
        let mut table = self.table.lock();
        let databases = effects.databases_after(noted.removals).zip(effects.classes_after(noted.removals));
        noted.removals += removals.len();
        (noted.garbage, noted.cleared) = (effects.garbage.len(), effects.changes.cleared);
        for (removal, (database, class)) in
            removals.zip(databases).filter(|(removal, _)| !removal.key.is_empty())
        {
            let gone = Gone { reason: removal.reason, index: removal.position, at };
            table.put(self.hash(database, removal.key), gone, class);
        }
    }

    /// Notes the keys that the FLUSHALL at `index` removed. The time grows with their number, so
    /// [`Removals::note`] calls this only for small garbage.
    pub(super) fn note_cleared(&self, garbage: &Garbage, index: u64, at: Timestamp) {
        let mut hashes = Vec::new();
        let Some(database) = garbage.database() else { return };
        garbage.visit_keys(CAPACITY / 2, &mut |key| hashes.push(self.hash(database, key)));
        for hashes in hashes.chunks(HASHES_PER_LOCK) {
            let mut table = self.table.lock();
            let gone = Gone { reason: Reason::Cleared, index, at };
            hashes.iter().for_each(|hash| table.put(*hash, gone, Class::Normal));
            table.note_flushed(index, hashes.len() as u64);
        }
    }

    fn hash(&self, database: Database, key: &[u8]) -> u64 {
        self.hasher.hash_one((database, key))
    }

    /// The last removal of a key, if the table remembers it.
    pub(crate) fn find(&self, key: &Key) -> Option<Gone> {
        self.record(key).map(|Record { reason, index, at, .. }| Gone { reason, index, at })
    }

    /// The class that a key had, if its last removal is an eviction.
    pub(crate) fn evicted_class(&self, key: &Key) -> Option<Class> {
        self.record(key).filter(|record| record.reason == Reason::Evicted).map(|record| record.class)
    }

    fn record(&self, key: &Key) -> Option<Record> {
        let hash = self.hash(key.database(), key.as_bytes());
        let table = self.table.lock();
        let records = table.sets.get(table.set_of(hash))?;
        let gone = *records.iter().flatten().find(|record| record.hash == hash)?;
        (gone.index >= table.certain_from() && gone.index > table.swaps[key.database().index()])
            .then_some(gone)
    }

    /// The index of the last swap of a database that this node has applied, or 0.
    pub(crate) fn last_swap(&self, database: Database) -> u64 {
        self.table.lock().swaps[database.index()]
    }

    /// Notes that this node has not seen all removals up to the entry at `index`.
    pub(super) fn skip_to(&self, index: u64) {
        self.table.lock().unseen_until = index;
    }

    /// Notes the keys that the entry at `index` takes over from other shards, where they may have come and gone.
    pub(super) fn note_arrivals(&self, old: Option<&ShardState>, new: Option<&ShardState>, index: u64) {
        let Some((old, new)) = old.zip(new) else { return };
        if old.catalog.rules != new.catalog.rules {
            self.skip_to(index);
        }
        if !old.owned.includes(&new.owned) {
            let gained = new.owned.iter().filter(|slot| !old.owned.contains(*slot));
            self.table.lock().arrivals.extend(gained.map(|slot| (slot, index)));
        }
    }

    pub(crate) fn track(self: &Arc<Self>, key: &Key) -> TrackedKey {
        let hash = self.hash(key.database(), key.as_bytes());
        self.table.lock().hold(hash);
        TrackedKey { removals: Arc::clone(self), hash }
    }

    /// Tracks a key for a client of another shard, until [`REMOTE_KEYS`] others have followed.
    pub(crate) fn track_remote(&self, key: &Key) {
        let hash = self.hash(key.database(), key.as_bytes());
        let mut table = self.table.lock();
        if table.remote.len() == REMOTE_KEYS
            && let Some(oldest) = table.remote.pop_front()
        {
            table.release(oldest);
        }
        table.hold(hash);
        table.remote.push_back(hash);
    }

    /// Whether a key may have left its database after the entry at `index`.
    pub(crate) fn has_left(&self, key: &Key, index: u64) -> bool {
        let hash = self.hash(key.database(), key.as_bytes());
        let slot = HashSlot::of(key.as_bytes());
        let table = self.table.lock();
        let arrival = table.arrivals.get(&slot).copied().unwrap_or(0);
        let unlisted =
            [table.certain_from(), table.swaps[key.database().index()], table.unseen_until, arrival];
        table.last_removal(hash) > index || unlisted.into_iter().any(|last| last > index)
    }
}

impl Table {
    /// An index after which the key with this hash was not removed. A set forgets only its oldest record.
    fn last_removal(&self, hash: u64) -> u64 {
        if let Some(tracked) = self.tracked.get(&hash) {
            return tracked.last_removal;
        }
        let Some(set) = self.sets.get(self.set_of(hash)) else { return 0 };
        let oldest = || set.iter().map(|record| record.map_or(0, |record| record.index)).min().unwrap_or(0);
        set.iter().flatten().find(|record| record.hash == hash).map_or_else(oldest, |record| record.index)
    }

    fn hold(&mut self, hash: u64) {
        let last_removal = self.last_removal(hash);
        self.tracked.entry(hash).or_insert(Tracked { holders: 0, last_removal }).holders += 1;
    }

    fn release(&mut self, hash: u64) {
        if let Entry::Occupied(mut tracked) = self.tracked.entry(hash) {
            tracked.get_mut().holders -= 1;
            if tracked.get().holders == 0 {
                tracked.remove();
            }
        }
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

    /// Notes a removal. A late note, from another thread than apply, must not hide a newer removal.
    fn put(&mut self, hash: u64, gone: Gone, class: Class) {
        if let Some(tracked) = self.tracked.get_mut(&hash) {
            tracked.last_removal = tracked.last_removal.max(gone.index);
        }
        if self.sets.is_empty() {
            // Most nodes remove nothing for a long time. So the memory is allocated at the first removal.
            self.sets.resize(SETS >> self.halvings, [None; WAYS]);
        }
        let number = self.set_of(hash);
        let Some(set) = self.sets.get_mut(number) else { return };
        let of_key = set.iter().position(|record| record.is_some_and(|record| record.hash == hash));
        let is_older = |a: &Option<Record>, b: &Option<Record>| {
            a.map(|record| record.index).cmp(&b.map(|record| record.index))
        };
        let oldest = || set.iter().enumerate().min_by(|(_, a), (_, b)| is_older(a, b)).map(|(at, _)| at);
        let Some(at) = of_key.or_else(oldest) else { return };
        if let Some(place) = set.get_mut(at)
            && place.is_none_or(|record| record.index <= gone.index)
        {
            *place = Some(Record { hash, reason: gone.reason, index: gone.index, at: gone.at, class });
        }
    }

    fn set_of(&self, hash: u64) -> usize {
        hash as usize & ((SETS >> self.halvings) - 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Command, Condition, Expiry, Transaction};
    use crate::store::Store;

    fn gone(reason: Reason, index: u64) -> Gone {
        Gone { reason, index, at: Timestamp(index * 10) }
    }

    fn key(n: u64) -> Key {
        Key::new(n.to_string()).expect("a key")
    }

    fn push(removals: &Removals, n: u64, gone: Gone) {
        let hash = removals.hash(Database::DEFAULT, key(n).as_bytes());
        removals.table.lock().put(hash, gone, Class::Normal);
    }

    /// Goal: the table returns the latest reason of each key, and never that of another key.
    #[test]
    fn the_latest_reason_is_told() {
        let removals = Removals::default();
        assert_eq!(removals.find(&key(1)), None);
        push(&removals, 1, gone(Reason::Evicted, 5));
        push(&removals, 2, gone(Reason::Expired, 6));
        push(&removals, 1, gone(Reason::Deleted, 7));
        assert_eq!(removals.find(&key(1)), Some(gone(Reason::Deleted, 7)));
        assert_eq!(removals.find(&key(2)), Some(gone(Reason::Expired, 6)));
        push(&removals, 1, gone(Reason::Cleared, 6));
        assert_eq!(removals.find(&key(1)), Some(gone(Reason::Deleted, 7)), "noted late");
    }

    /// Goal: memory is bounded, recent removals are remembered, and old ones make room for them.
    #[test]
    fn old_removals_make_room_for_recent_ones() {
        assert_eq!(size_of::<[Option<Record>; WAYS]>() * SETS, 4 << 20);
        let removals = Removals::default();
        let last = 8 * CAPACITY as u64;
        for n in 0..=last {
            // Every second time it is the same key.
            push(&removals, if n % 2 == 0 { n } else { 1 }, gone(Reason::Evicted, n));
        }
        assert_eq!(removals.table.lock().sets.len(), SETS);
        assert_eq!(removals.find(&key(last)), Some(gone(Reason::Evicted, last)));
        assert_eq!(removals.find(&key(1)), Some(gone(Reason::Evicted, last - 1)));
        let remembered = |from: u64, to: u64| {
            let there = (from..to).filter(|n| n % 2 == 0 && removals.find(&key(*n)).is_some()).count();
            there as f64 / ((to - from) / 2) as f64
        };
        let recent = remembered(last - CAPACITY as u64, last);
        assert!(recent > 0.99, "of half as many as there is room for, {recent} are remembered");
        let old = remembered(0, CAPACITY as u64);
        assert!(old < 0.01, "of what was removed long ago, {old} are remembered");
    }

    /// Goal: a forgotten removal counts as one of every key, except for those that are tracked.
    #[test]
    fn only_a_tracked_key_is_known_to_have_stayed_away() {
        let removals = Arc::new(Removals::default());
        removals.fit(0);
        let tracked = [1, 2].map(|n| removals.track(&key(n)));
        removals.track_remote(&key(3));
        [2, 4].into_iter().for_each(|n| push(&removals, n, gone(Reason::Deleted, 6)));
        let left = |index| [1, 2, 3, 4, 5].map(|n| removals.has_left(&key(n), index));
        assert_eq!(left(5), [false, true, false, true, false]);
        (10..20).for_each(|n| push(&removals, n, gone(Reason::Evicted, 7)));
        assert_eq!(left(5), [false, true, false, true, true]);
        assert_eq!(left(7), [false; 5]);
        drop(tracked);
        (0..REMOTE_KEYS).for_each(|_| removals.track_remote(&key(9)));
        assert_eq!((left(5), removals.table.lock().tracked.len()), ([true; 5], 1));
        removals.skip_to(8);
        assert_eq!((left(7), left(8)), ([true; 5], [false; 5]));
    }

    /// Applies commands as the entry at `index`, and notes their removals.
    fn carry_out(removals: &Removals, store: &mut Store, index: u64, commands: Vec<Command>) -> Effects {
        let mut effects = Effects::new();
        effects.begin(index, false);
        store.open_entry(Timestamp(index), &[], &mut effects);
        let mut noted = Noted::default();
        for command in commands {
            store.transact(&Transaction::single(command), &[], &mut effects);
            removals.note(&effects, &mut noted, Timestamp(index));
        }
        effects
    }

    fn set(n: u64) -> Command {
        Command::Set { key: key(n), value: "v".into(), expiry: Expiry::Never, condition: Condition::Always }
    }

    /// Goal: every removal of an entry is noted once and under its own reason, however many transactions it
    /// has.
    #[test]
    fn what_each_transaction_of_an_entry_removes_is_noted() {
        let (removals, mut store) = (Removals::default(), Store::new());
        let delete = |n| Command::Delete { key: key(n), condition: Condition::Always };
        carry_out(&removals, &mut store, 5, (0..4).map(set).collect());
        carry_out(
            &removals,
            &mut store,
            6,
            vec![delete(0), Command::Clear, set(0), delete(0), set(1), set(2)],
        );
        let reason = |n| removals.find(&key(n)).map(|gone| (gone.reason, gone.index));
        assert_eq!(reason(0), Some((Reason::Deleted, 6)));
        assert_eq!(reason(3), Some((Reason::Cleared, 6)));
        assert_eq!(reason(4), None);
    }

    /// Goal: a key that a FLUSHALL removed never gets the reason that ended a former life of it.
    #[test]
    fn an_older_reason_is_not_told_until_all_keys_of_a_flushall_are_noted() {
        let (removals, mut store) = (Removals::default(), Store::new());
        push(&removals, 1, gone(Reason::Expired, 5));
        carry_out(&removals, &mut store, 6, (0..5_000).map(set).collect());
        assert_eq!(removals.find(&key(1)), Some(gone(Reason::Expired, 5)));
        let effects = carry_out(&removals, &mut store, 7, vec![Command::Clear]);
        assert!(effects.garbage.iter().all(|garbage| !garbage.is_small()), "it is noted later");
        assert_eq!(removals.find(&key(1)), None, "unknown, and not expired");
        push(&removals, 2, gone(Reason::Deleted, 8));
        assert_eq!(removals.find(&key(2)), Some(gone(Reason::Deleted, 8)), "what came later is certain");
        effects.garbage.iter().for_each(|garbage| removals.note_cleared(garbage, 7, Timestamp(70)));
        assert_eq!(removals.find(&key(1)), Some(gone(Reason::Cleared, 7)));
        push(&removals, 9_000, gone(Reason::Deleted, 3));
        assert_eq!(removals.find(&key(9_000)), Some(gone(Reason::Deleted, 3)), "no partial flush is left");
    }
}
