//! The state of a view, and how it opens keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use siphasher::sip::SipHasher13;

use super::entry::{Entry, Fault, Forecast, Stored};
use super::key_map::KeyMap;
use super::pending::{Pending, Values};
use super::reads::Reads;
use super::space::Space;
use crate::engine::store::accounts::Permit;
use crate::engine::store::collection::Collection;
use crate::engine::store::keyspace::Totals;
use crate::engine::store::registry::Registry;
use crate::model::limits::MAX_READ_BYTES;
use crate::model::{
    Access, Check, ClockOffset, Database, Denial, HashSlot, Key, KeyScope, Kind, LogRoom, Modes, Mutation,
    PopId, Principal, ShardState, StoreLimits, Timestamp, Touch,
};

/// Loading a value copies at most about this many bytes. The store shares larger ones.
const COPIED_BYTES: usize = 8 << 10;

/// The work of visiting one open key, mutation or held pop.
pub(super) const VISIT_BYTES: u64 = 64;

/// Fetches a key from a store that does not change while the view lives.
pub(crate) type Source<'a> = &'a (dyn Fn(&Key) -> Option<Stored> + Sync);

/// Predicts a key of a store that has entries in flight. `None` if it cannot.
pub(crate) type Forecaster<'a> = &'a (dyn Fn(&Key) -> Option<Forecast> + Sync);

/// The facts that a view takes from its store.
pub(crate) struct Basis {
    pub(crate) now: Timestamp,
    pub(crate) max_value_bytes: u64,
    pub(crate) store_limits: StoreLimits,
    pub(crate) hasher: SipHasher13,
}

/// The state of a view that [overlaps](View::overlap).
pub(super) struct Overlap<'a> {
    pub(super) forecaster: Forecaster<'a>,
    pub(super) checks: Vec<Check>,
    pub(super) check_bytes: usize,
}

/// Reads of values that found one, and that found none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Lookups {
    pub(crate) hits: u64,
    pub(crate) misses: u64,
}

/// A key that the view knows.
pub(super) struct Opened {
    pub(super) stored: Option<Stored>,
    /// `None` until the view writes the key.
    pub(super) written: Option<Written>,
    pub(super) is_used: bool,
    /// Whether the stored entry is out of the evictable totals.
    pub(super) is_protected: bool,
}

pub(super) struct Written {
    pub(super) entry: Option<Entry>,
    /// Whether only the deadline differs from the stored entry.
    pub(super) keeps_value: bool,
    /// Whether the last mutation of the key is a splice, which further ones join for free.
    pub(super) is_spliced: bool,
    /// Edits that `entry` does not show yet.
    pub(super) pending: Option<Box<Pending>>,
}

/// The start of a unit: a command of a pipeline, or a whole transaction.
#[derive(Clone, Copy, Default)]
pub(super) struct Mark {
    pub(super) mutations: usize,
    pub(super) log_bytes: usize,
    pub(super) string_bytes: usize,
    pub(super) spent_bytes: u64,
    /// The totals of the store, noted at the unit's first write.
    pub(super) totals: Option<Totals>,
    /// The totals that no eviction can lower, noted at the same time.
    pub(super) kept: Totals,
}

/// The hash slots of a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// One hash slot, which its first key decides.
    One(Option<HashSlot>),
    /// Any hash slots that the shard serves.
    Any,
    /// All hash slots of the shard, which must have this digest.
    All(u64),
}

impl Reach {
    /// The hash slots of an atomic unit before its first key.
    pub(crate) const ONE: Reach = Reach::One(None);
}

/// The keys that commands read and write.
pub(crate) struct View<'a> {
    pub(super) now: Timestamp,
    /// The time of the store, which may be before `now`.
    pub(super) store_now: Timestamp,
    pub(super) max_value_bytes: u64,
    pub(super) store_limits: StoreLimits,
    pub(super) source: Option<Source<'a>>,
    pub(super) overlap: Option<Overlap<'a>>,
    pub(super) keys: KeyMap<Opened>,
    pub(super) cleared: [bool; Database::COUNT],
    /// The keys written since the last clear of their database, by the database of the store, which no swap changes.
    pub(super) rewritten: BTreeMap<Database, Vec<Key>>,
    /// For each database, the database of the store that has its keys.
    pub(super) stored_databases: [Database; Database::COUNT],
    pub(super) space: Space,
    pub(super) stored_space: Space,
    pub(super) registry: Option<Arc<Registry>>,
    pub(super) stored_registry: Option<Arc<Registry>>,
    pub(super) permit: Permit,
    /// Whether the log can say who has removed a key.
    pub(in crate::engine::store) names_authors: bool,
    /// The last author that the mutations name.
    pub(super) author: Principal,
    pub(in crate::engine::store) shard: Option<Arc<ShardState>>,
    pub(super) reach: Reach,
    /// While the unit is traced: the scope of its keys, and whether they have passed its reach.
    pub(super) trace: Option<(Option<KeyScope>, bool)>,
    /// Stands for an absent collection, or for a hash without its expired fields.
    pub(super) empty: Collection,
    pub(super) mutations: Vec<Mutation>,
    pub(super) log_bytes: usize,
    pub(super) spent_bytes: u64,
    pub(super) mark: Mark,
    /// The fault that has aborted the unit.
    pub(super) abort: Option<Fault>,
    passed: Option<Timestamp>,
    missing: Vec<Key>,
    pub(super) touches: Vec<Touch>,
    /// Whether reads count as uses in the LRU order.
    pub(crate) is_touching: bool,
    pub(crate) lookups: Lookups,
    pub(crate) reads: Reads,
    /// Converts the times of clients. The view itself has only cluster time.
    pub(crate) clock_offset: ClockOffset,
    /// Whether a script calls the running command.
    pub(crate) is_scripted: bool,
    /// The id under which the store holds the next [pop](View::pop).
    pub(crate) pop_id: Option<PopId>,
    /// Whether a mutation has held or settled a pop.
    pub(super) has_pops: bool,
    /// Whether a key may have pending edits.
    pub(super) has_pending: bool,
    /// The memory that the node can spare for this view.
    pub(crate) spare_bytes: u64,
    /// The memory that each other voter can spare for the mutations.
    pub(crate) peer_spare_bytes: u64,
    /// Set while the disks take no new data.
    pub(crate) log_room: Option<LogRoom>,
    /// The maximum [work](View::spend) of a unit.
    pub(crate) max_work_bytes: u64,
    /// Set while a read runs on the thread of other clients. A unit with more work, or more memory, is deferred.
    pub(crate) brief_bytes: Option<u64>,
    /// The memory that the running command has taken.
    pub(super) allocated_bytes: usize,
    /// The memory of padded and copied strings.
    pub(super) string_bytes: usize,
    /// The memory of the small values that were copied out of the store.
    pub(super) copied_bytes: usize,
}

impl Lookups {
    pub(super) fn count(&mut self, is_hit: bool) {
        *if is_hit { &mut self.hits } else { &mut self.misses } += 1;
    }
}

impl Opened {
    pub(super) fn entry(&self, now: Timestamp) -> Option<&Entry> {
        match &self.written {
            Some(written) => written.entry.as_ref(),
            None => self.stored.as_ref().map(|stored| &stored.entry).filter(|entry| !entry.is_expired(now)),
        }
    }

    pub(super) fn pending(&mut self) -> Option<&mut Pending> {
        self.written.as_mut()?.pending.as_deref_mut()
    }

    /// Makes the entry show all edits.
    pub(super) fn apply_pending(&mut self) {
        if let Some(Written { entry: Some(entry), pending, .. }) = &mut self.written
            && let Some(pending) = pending.take()
        {
            pending.apply(&mut entry.value);
        }
    }

    /// Takes the values that the entry does not show yet.
    pub(super) fn take_values(&mut self) -> Values {
        let values = self.pending().map(|pending| pending.take_values()).unwrap_or_default();
        if values.is_empty() {
            self.apply_pending();
        }
        values
    }
}

impl<'a> View<'a> {
    /// A view at `now`. It allows nothing before [`View::act_as`].
    pub(crate) fn new(
        Basis { now: store_now, max_value_bytes, store_limits, hasher }: Basis,
        now: Timestamp,
        space: Space,
        source: Option<Source<'a>>,
    ) -> View<'a> {
        View {
            now: now.max(store_now),
            store_now,
            max_value_bytes,
            store_limits,
            source,
            overlap: None,
            keys: KeyMap::new(hasher),
            cleared: Default::default(),
            rewritten: BTreeMap::new(),
            stored_databases: Database::EACH,
            stored_space: space.clone(),
            space,
            registry: None,
            stored_registry: None,
            permit: Permit::None(Denial::Unauthenticated),
            names_authors: false,
            author: Principal::Anonymous,
            shard: None,
            reach: Reach::Any,
            trace: None,
            empty: Collection::new(Kind::List),
            mutations: Vec::new(),
            log_bytes: 0,
            spent_bytes: 0,
            mark: Mark::default(),
            abort: None,
            passed: None,
            missing: Vec::new(),
            touches: Vec::new(),
            is_touching: true,
            lookups: Lookups::default(),
            reads: Reads::default(),
            clock_offset: ClockOffset::default(),
            is_scripted: false,
            pop_id: None,
            has_pops: false,
            has_pending: false,
            spare_bytes: u64::MAX,
            peer_spare_bytes: u64::MAX,
            log_room: None,
            max_work_bytes: MAX_READ_BYTES,
            brief_bytes: None,
            allocated_bytes: 0,
            string_bytes: 0,
            copied_bytes: 0,
        }
    }

    /// Sets the rights for all further accesses.
    pub(crate) fn act_as(&mut self, permit: Permit) {
        self.permit = permit;
    }

    /// Cluster time. A key whose deadline is at or before it is absent.
    pub(crate) fn now(&self) -> Timestamp {
        self.now
    }

    /// The same moment by the wall clocks of the voters.
    pub(crate) fn wall_time(&self) -> Timestamp {
        self.clock_offset.to_wall(self.now)
    }

    /// The maximum size of a string, and of an element of a collection.
    pub(crate) fn max_value_bytes(&self) -> u64 {
        self.max_value_bytes
    }

    /// Makes a key known, unless it is already.
    pub(crate) fn load(&mut self, key: Key, fetch: impl FnOnce(&Key) -> Option<Stored>) {
        if self.keys.get_mut(&key).is_none() {
            let stored = fetch(&key);
            self.insert(key, stored);
        }
    }

    fn insert(&mut self, key: Key, stored: Option<Stored>) {
        self.note_fetch(stored.as_ref());
        let is_copy = |entry: &&Entry| entry.string().map_or(entry.size() <= COPIED_BYTES, Bytes::is_unique);
        self.copied_bytes +=
            stored.as_ref().map(|stored| &stored.entry).filter(is_copy).map_or(0, Entry::size);
        self.keys
            .insert(key, Box::new(Opened { stored, written: None, is_used: false, is_protected: false }));
    }

    /// Records the deadline and the work of an entry that was copied out of the store.
    pub(super) fn note_fetch(&mut self, stored: Option<&Stored>) {
        let passed = stored.and_then(|stored| stored.entry.last_passed(self.now));
        let passed = passed.filter(|deadline| self.store_now < *deadline);
        self.passed = self.passed.max(passed);
        self.spent_bytes += stored.map_or(0, |stored| stored.entry.size().min(COPIED_BYTES)) as u64;
    }

    /// The latest deadline that has passed in the view but not yet in the store. No reply may leave before the time of
    /// the store has reached it, or the key could reappear after a failover.
    pub(crate) fn passed_deadline(&self) -> Option<Timestamp> {
        self.passed
    }

    /// The keys that were accessed but not loaded. They counted as absent, so all results are void.
    pub(crate) fn take_missing(&mut self) -> Vec<Key> {
        std::mem::take(&mut self.missing)
    }

    pub(super) fn is_missing_keys(&self) -> bool {
        !self.missing.is_empty()
    }

    /// The stored entries that were read.
    pub(crate) fn take_touches(&mut self) -> Vec<Touch> {
        std::mem::take(&mut self.touches)
    }

    /// Counts work, in bytes read or computed. Call it before work that the request's size does not bound.
    pub(crate) fn spend(&mut self, bytes: u64) -> Result<(), Fault> {
        self.spent_bytes = self.spent_bytes.saturating_add(bytes);
        match self.spent_bytes - self.mark.spent_bytes {
            work if work > self.max_work_bytes => Err(self.fail(Fault::TooMuchWork(self.max_work_bytes))),
            work if self.brief_bytes.is_some_and(|brief| work > brief) => Err(self.fail(Fault::Deferred)),
            _ => Ok(()),
        }
    }

    /// The work of all units so far.
    pub(crate) fn spent_bytes(&self) -> u64 {
        self.spent_bytes
    }

    /// Checks the right to open a key. A command also reads a key that its user may only write, so the caller of a command
    /// must have checked that the command reveals no such key.
    pub(crate) fn authorize(&mut self, access: Access, key: &[u8]) -> Result<(), Fault> {
        let needed = Modes { read: false, write: access == Access::Write };
        self.permit.rights().on_key_modes(needed, key).map_err(|denial| self.deny(denial))
    }

    /// Checks the right to publish on a channel, or to see it.
    pub(crate) fn authorize_channel(&mut self, access: Access, channel: &[u8]) -> Result<(), Fault> {
        self.permit.rights().on_channel(access, channel).map_err(|denial| self.deny(denial))
    }

    pub(crate) fn deny(&mut self, denial: Denial) -> Fault {
        self.fail(Fault::Denied(denial))
    }

    pub(super) fn fail(&mut self, fault: Fault) -> Fault {
        if fault.aborts() {
            self.abort.get_or_insert(fault);
        }
        fault
    }

    /// Checks that the unit may access a key.
    pub(super) fn admit(&mut self, access: Access, key: &Key) -> Result<(), Fault> {
        self.authorize(access, key.as_bytes())?;
        self.locate(key.database(), key.as_bytes())?;
        if access == Access::Read && Key::is_valid(key.as_bytes()) {
            self.reads.add(key.as_bytes());
        }
        Ok(())
    }

    /// Checks the access, and makes the key known with all its edits.
    pub(super) fn open(&mut self, access: Access, key: &Key) -> Result<(), Fault> {
        self.open_as_is(access, key)?;
        if self.has_pending {
            self.show_pending(key);
            self.spend(0)?;
            self.reserve_string(0)?;
        }
        Ok(())
    }

    /// As [`View::open`], but edits stay pending.
    pub(super) fn open_as_is(&mut self, access: Access, key: &Key) -> Result<(), Fault> {
        self.admit(access, key)?;
        if self.keys.get_mut(key).is_some() {
            return Ok(());
        }
        if !Key::is_valid(key.as_bytes()) {
            self.insert(key.clone(), None);
            return Ok(());
        }
        if self.overlap.is_some() {
            return self.open_forecast(key);
        }
        let is_cleared = self.cleared[key.database().index()];
        if self.source.is_none() {
            self.missing.push(key.clone());
        }
        let stored = self.source.and_then(|source| source(self.stored_key(key).as_ref().unwrap_or(key)));
        self.insert(key.clone(), stored);
        if is_cleared {
            opened(&mut self.keys, key).written = Some(Written::ABSENT);
        }
        self.spend(0)
    }
}

impl Written {
    pub(super) const ABSENT: Written =
        Written { entry: None, keeps_value: false, is_spliced: false, pending: None };
}

/// A key after [`View::open`].
pub(super) fn opened<'k>(keys: &'k mut KeyMap<Opened>, key: &Key) -> &'k mut Opened {
    keys.get_mut(key).expect("the key was opened")
}
