//! The store: the keyspaces and the other replicated state.

use std::sync::Arc;

use super::accounts::Accounts;
use super::copy::{Cut, Invalid, Loader, RecordRef, lend};
use super::effects::{Effects, expiry_events};
use super::ghosts::Ghosts;
use super::globals::Globals;
use super::hash::StateHash;
use super::level::{CREDENTIAL_STEPS, DEFAULT_WEIGHT, LIMIT_STEPS, MAX_WEIGHT, SWEEP_STEPS};
use super::limits::Limits;
use super::registry::Registry;
use crate::engine::store::keyspace::{Databases, InPlace, Keyspace, Place, Shared, WINDOW};
use crate::engine::store::transaction::{Guard, Stage};
use crate::model::{
    Class, Database, Key, Kind, Level, Notifications, Reason, Settings, Slot, Timestamp, Touch, Version,
};

/// The replicated state machine. Deterministic: equal entries in equal order make equal stores.
///
/// `Send + Sync`, behind one outer lock. Readers share it. Apply takes it alone and may release it between
/// transactions, never within one.
pub struct Store {
    pub(super) now: Timestamp,
    pub(super) revision: u64,
    pub(super) recency: u64,
    pub(super) level: Level,
    pub(super) hash_seed: u128,
    pub(super) initialized: bool,
    pub(super) settings: Settings,
    evictions: u64,
    expirations: u64,
    pub(super) databases: Databases,
    pub(super) accounts: Accounts,
    /// Views and cuts share it.
    pub(super) registry: Arc<Registry>,
    pub(super) cut: Option<Box<Cut>>,
    /// Pinned entries that the sweep or an eviction has taken out of the order of deadlines.
    pub(super) parked: Vec<(Database, Slot)>,
    /// The weight of a use in the running log entry.
    pub(super) weight: u64,
    /// The revision before the running log entry. Not replicated: it only decides where memory is freed.
    entry_revision: u64,
    /// The keyspaces that the running log entry has flushed. Not replicated: it only decides how they are emptied.
    pub(super) flushed: [bool; Database::COUNT],
    /// Not replicated, and never read by apply.
    pub(super) ghosts: Ghosts,
    /// The revisions before and after the last run of changes that no client has made. Not replicated, and in no snapshot.
    pub(super) unwritten: std::ops::Range<u64>,
    /// Scratch memory of transactions; empty between them.
    pub(super) guard: Guard,
    pub(super) stage: Stage,
}

impl Default for Store {
    fn default() -> Store {
        Store::new()
    }
}

impl Store {
    /// An empty store of the first level, to be initialised by the first entry of a log.
    pub fn new() -> Store {
        Store {
            now: Timestamp(0),
            revision: 0,
            unwritten: 0..0,
            recency: 0,
            level: Level::FIRST,
            hash_seed: 0,
            initialized: false,
            settings: Settings::default(),
            evictions: 0,
            expirations: 0,
            databases: Databases::new(0, 0),
            accounts: Accounts::default(),
            registry: Arc::default(),
            cut: None,
            parked: Vec::new(),
            weight: DEFAULT_WEIGHT,
            entry_revision: 0,
            flushed: Default::default(),
            ghosts: Ghosts::default(),
            guard: Guard::default(),
            stage: Stage::default(),
        }
    }

    /// Makes the store that the records of a loader describe.
    ///
    /// # Errors
    /// The sums do not match the records, or a record is invalid.
    pub fn load(loader: Loader) -> Result<Store, Invalid> {
        let (globals, databases, accounts, registry) = loader.into_parts()?;
        let store = Store {
            now: globals.now,
            revision: globals.revision,
            recency: globals.recency,
            level: globals.level,
            hash_seed: globals.hash_seed,
            initialized: globals.initialized,
            settings: globals.settings,
            evictions: globals.evictions,
            expirations: globals.expirations,
            databases,
            accounts,
            registry: Arc::new(registry),
            ..Store::new()
        };
        if store.len() != globals.keys {
            return Err(Invalid::Count);
        }
        if store.bytes() != globals.bytes {
            return Err(Invalid::Bytes);
        }
        if store.accounts.totals() != globals.accounts {
            return Err(Invalid::Accounts);
        }
        if store.state_hash() != globals.state_hash {
            return Err(Invalid::StateHash);
        }
        Ok(store)
    }

    /// Begins a log entry: moves time, applies touches, removes some expired entries, sessions and tokens, and goes a
    /// bounded step towards lowered limits. Touches and constants of the level bound the work.
    pub fn open_entry(&mut self, at: Timestamp, touches: &[Touch], effects: &mut Effects) {
        self.begin_entry(at, touches);
        self.maintain(touches, effects);
        self.approach_limits(std::iter::empty(), LIMIT_STEPS, effects);
        self.reclassify(effects);
    }

    /// Takes the time and the weight of a log entry.
    pub(super) fn begin_entry(&mut self, at: Timestamp, touches: &[Touch]) {
        // Time never runs backwards, or a key once seen as expired would come back.
        self.now = self.now.max(at);
        self.entry_revision = self.revision;
        self.flushed = Default::default();
        self.weight =
            touches.last().and_then(Touch::weight).map_or(DEFAULT_WEIGHT, |weight| weight.min(MAX_WEIGHT));
        if !self.policy().counts_uses() {
            self.ghosts.clear();
        }
    }

    /// Applies touches, and removes some expired entries, sessions and tokens.
    pub(super) fn maintain(&mut self, touches: &[Touch], effects: &mut Effects) {
        for window in touches.chunks(WINDOW) {
            self.databases[Database::DEFAULT].warm_for_touch(window);
            window.iter().for_each(|&touch| self.touch(touch, effects));
        }
        self.remove_expired(effects);
        self.remove_expired_fields(effects);
        self.accounts.sweep(self.now, CREDENTIAL_STEPS);
        if self.registry.undone.has_expired(self.now) {
            Arc::make_mut(&mut self.registry).undone = Arc::default();
        }
    }

    /// Cluster time of the last entry.
    pub fn now(&self) -> Timestamp {
        self.now
    }

    /// The last revision given.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The level that governs apply.
    pub fn level(&self) -> Level {
        self.level
    }

    /// The settings.
    pub fn settings(&self) -> Settings {
        self.settings
    }

    /// Whether an `Initialize` was applied.
    pub fn is_initialized(&self) -> bool {
        self.initialized
    }

    /// The limits in force now, perhaps still above a lowered setting; 0 means no limit.
    pub fn effective_limits(&self) -> Limits {
        let limits = Limits::targets(&self.settings).at_least(self.databases.totals());
        Limits {
            max_bytes: if self.settings.max_bytes == 0 { 0 } else { limits.max_bytes },
            max_keys: if self.settings.max_keys == 0 { 0 } else { limits.max_keys },
        }
    }

    /// Users, sessions and tokens.
    pub fn accounts(&self) -> &Accounts {
        &self.accounts
    }

    pub(crate) fn registry(&self) -> &Arc<Registry> {
        &self.registry
    }

    /// Entries, those expired but not yet removed included.
    pub fn len(&self) -> u64 {
        self.databases.totals().keys
    }

    /// Of those, entries with a deadline.
    pub(crate) fn expiring(&self) -> u64 {
        self.databases.volatile_totals().keys
    }

    /// Whether there is no entry.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Accounted bytes.
    pub fn bytes(&self) -> u64 {
        self.databases.totals().bytes
    }

    /// Totals of removals since the cluster was created, equal on all replicas.
    pub fn counters(&self) -> Counters {
        Counters { evictions: self.evictions, expirations: self.expirations }
    }

    /// The earliest deadline of an entry, a field, a session or a token.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        let firsts =
            [self.databases.first_deadline(), self.databases.first_of(|all| all.fields.firsts.first())];
        firsts.into_iter().flatten().map(|(deadline, _)| deadline).chain(self.accounts.next_end()).min()
    }

    pub(crate) fn has_field_deadlines(&self) -> bool {
        self.databases.first_of(|all| all.fields.firsts.first()).is_some()
    }

    /// Hash of everything replicated, in O(1).
    pub fn state_hash(&self) -> StateHash {
        self.globals().state_hash
    }

    /// Everything replicated that is not an entry.
    pub fn globals(&self) -> Globals {
        let mut globals = Globals {
            now: self.now,
            revision: self.revision,
            recency: self.recency,
            level: self.level,
            hash_seed: self.hash_seed,
            initialized: self.initialized,
            settings: self.settings,
            evictions: self.evictions,
            expirations: self.expirations,
            keys: self.len(),
            bytes: self.bytes(),
            accounts: self.accounts.totals(),
            state_hash: StateHash::default(),
        };
        let contents =
            self.databases.sum(self.level, |keyspace| keyspace.contents).wrapping_add(self.registry.hash());
        let order = self.databases.sum(self.level, |keyspace| keyspace.order);
        globals.state_hash = StateHash { contents, order, globals: globals.hash() };
        globals
    }

    /// Gives the cut up, if there is one.
    pub fn abandon_cut(&mut self, effects: &mut Effects) {
        let Some(cut) = self.cut.take() else { return };
        let (side, frozen) = cut.into_parts();
        effects.discard_side(side);
        frozen.into_iter().for_each(|keyspace| effects.discard_keyspace(keyspace));
    }

    /// Whether [`Store::defragment`] has work to do.
    pub fn is_fragmented(&self) -> bool {
        self.databases.iter().any(Keyspace::is_fragmented)
    }

    /// Moves a bounded number of entries out of sparse pages. Changes nothing that is replicated, so each node calls
    /// it when it likes, also during a cut.
    pub fn defragment(&mut self) {
        let fragmented = self.databases.iter().find(|keyspace| keyspace.is_fragmented());
        let database = fragmented.map_or(Database::DEFAULT, |keyspace| keyspace.database);
        self.databases[database].defragment();
    }

    fn remove_expired(&mut self, effects: &mut Effects) {
        for _ in 0..SWEEP_STEPS {
            let Some(place) = self.first_expired() else { break };
            self.release(place, Reason::Expired, effects);
        }
    }

    /// The limits in force under `settings`. While the totals are above a lowered target, they are the limit. It sinks
    /// with them, and rises only with the target.
    pub(super) fn limits(&self, settings: &Settings) -> Limits {
        self.targets(settings).at_least(self.databases.totals())
    }

    /// The part of the limits of `settings` that held pops and undo records leave to the keys.
    pub(super) fn targets(&self, settings: &Settings) -> Limits {
        Limits::targets(settings).less(self.pops().bytes() + self.registry.undone.bytes())
    }

    /// Gives the cut an entry that is about to change.
    pub(super) fn displace(&mut self, place: Place, effects: &mut Effects) {
        if let Some(cut) = &mut self.cut
            && !cut.displace(place.database, &self.databases.at(place))
        {
            self.abandon_cut(effects);
        }
    }

    /// As [`Store::displace`], for a change that leaves the value where it is.
    pub(super) fn displace_in_place(&mut self, place: Place, change: &InPlace<'_>, effects: &mut Effects) {
        let patches = if let InPlace::Splice(patches) = change { *patches } else { &[] };
        if let Some(cut) = &mut self.cut
            && !cut.displace_in_place(
                place.database,
                &self.databases.at(place),
                patches,
                &effects.retained_bytes(),
            )
        {
            self.abandon_cut(effects);
        }
    }

    /// Charges the cut for the nodes that an edit has copied, because a clone still holds the old ones.
    pub(super) fn charge_cut(&mut self, bytes: usize, effects: &mut Effects) {
        if self.cut.as_mut().is_some_and(|cut| !cut.charge(bytes)) {
            self.abandon_cut(effects);
        }
    }

    /// Removes an entry that no command of the running transaction has written.
    pub(super) fn release(&mut self, place: Place, reason: Reason, effects: &mut Effects) {
        self.guard.release(&self.databases.at(place));
        self.remove(place, reason, effects);
    }

    /// Removes an entry: one place for deletion, expiry and eviction.
    pub(super) fn remove(&mut self, place: Place, reason: Reason, effects: &mut Effects) {
        self.note_removal(place, reason);
        let record = self.databases.at(place);
        if !self.owns(place.database, record.key()) {
            return self.discard(place, effects);
        }
        effects.push_removal(
            (place.database, record.key()),
            (record.kind(), record.class()),
            Version(record.version()),
            reason,
        );
        // A key may still have the class of earlier rules.
        if record.class() != Class::Normal || self.is_reclassifying() {
            effects.mark_protected();
        }
        let (setting, key) = (self.registry.notifications(), (place.database, record.key()));
        match reason {
            Reason::Expired => {
                self.expirations += 1;
                expiry_events(&record, self.now)
                    .iter()
                    .for_each(|event| effects.notify(setting, *event, key));
            }
            Reason::Evicted => {
                self.evictions += 1;
                if record.class() == Class::Last {
                    Arc::make_mut(&mut self.registry).classes.last_evictions += 1;
                }
                effects.notify(setting, (Notifications::EVICTED, "evicted"), key);
            }
            Reason::Deleted | Reason::Cleared => {}
        }
        self.discard(place, effects);
    }

    /// Removes an entry without an event.
    pub(super) fn discard(&mut self, place: Place, effects: &mut Effects) {
        self.displace(place, effects);
        let hash = self.databases.hash(self.databases.at(place).key());
        let version = self.databases.at(place).version();
        let given_up = self.databases[place.database].remove(place.address, hash);
        self.free(given_up, version, effects);
    }

    /// Frees the value that a key had at `version`. A string of the running entry is freed at once, because short commands
    /// such as RENAME can build a long one again and again.
    pub(super) fn free(&self, value: Option<Shared>, version: u64, effects: &mut Effects) {
        let is_new_string =
            |value: &Shared| matches!(value, Shared::Bytes(_)) && version > self.entry_revision;
        effects.discard_value(value.filter(|value| !is_new_string(value)));
    }

    /// Counts an entry that was written with a deadline in the past.
    pub(super) fn vanished(&mut self, key: &Key, version: u64, effects: &mut Effects) {
        self.expirations += 1;
        self.forget_pops(key);
        effects.push_removal(
            (key.database(), key.as_bytes()),
            (Kind::String, Class::Normal),
            Version(version),
            Reason::Expired,
        );
        effects.mark_protected();
    }

    /// Takes all keys out of a store that a snapshot is about to replace. Dropping the result frees them.
    pub(crate) fn unload(&mut self) -> impl Send + use<> {
        std::mem::replace(&mut self.databases, Databases::new(self.hash_seed, 0))
    }

    /// Gives an empty store another hash seed.
    pub(super) fn reseed(&mut self, hash_seed: u128) {
        self.hash_seed = hash_seed;
        self.databases = Databases::new(hash_seed, 0);
        self.databases.follow(self.registry.shard());
        self.guard.forget();
    }

    /// The entry in a slot, for tests and tools. A collection has no value here.
    pub fn entry(&self, slot: Slot) -> Option<RecordRef<'_>> {
        let place = self.databases.in_slot(slot)?;
        Some(lend(place.database, &self.databases.at(place)))
    }

    /// One past the highest slot of database 0 that its keyspace has ever taken.
    pub fn end_slot(&self) -> Slot {
        Slot(self.databases[Database::DEFAULT].slots.end())
    }
}

/// Replicated totals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Keys evicted.
    pub evictions: u64,
    /// Keys expired.
    pub expirations: u64,
}
