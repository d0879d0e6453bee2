//! Makes a store from a snapshot's records, and checks all that it can.

use std::hint::black_box;
use std::sync::Arc;

use super::cut::RecordRef;
use super::invalid::Invalid;
use super::parts::Assembler;
use crate::engine::store::Globals;
use crate::engine::store::accounts::Accounts;
use crate::engine::store::feature::Feature;
use crate::engine::store::keyspace::{Address, Databases, Keyspace, Payload, Stamp, WINDOW};
use crate::engine::store::registry::Registry;
use crate::model::codec::AccountRecord;
use crate::model::limits::{MAX_DEADLINE_MS, MAX_RESULT_BYTES, MAX_VALUE_BYTES};
use crate::model::{Class, Database, Level, RegistryChange, ShardState, Slot};

/// Most keys for which the index is prepared before any is seen.
const MAX_PREPARED_KEYS: u64 = 1 << 24;

/// Collects records, in any order, into a store. Checks each record at once or some records later, and all together
/// in [`Store::load`](crate::engine::store::Store::load). Drop a loader that has returned an error.
pub struct Loader {
    globals: Globals,
    databases: Databases,
    /// Recency and address of the records of each database.
    order: [Vec<(u64, Address)>; Database::COUNT],
    assembler: Assembler,
    /// The database of the pending records.
    database: Database,
    /// Records not yet in the index: entered a window at a time, so that their cache misses overlap.
    pending: Vec<(u64, Address)>,
    accounts: Accounts,
    registry: Registry,
}

impl Loader {
    /// A loader for the state that `globals` describe.
    pub fn new(globals: Globals) -> Loader {
        let keys = globals.keys.min(MAX_PREPARED_KEYS) as usize;
        let mut order: [Vec<_>; Database::COUNT] = Default::default();
        order[Database::DEFAULT.index()].reserve(keys);
        Loader {
            globals,
            databases: Databases::new(globals.hash_seed, keys),
            order,
            assembler: Assembler::default(),
            database: Database::DEFAULT,
            pending: Vec::with_capacity(WINDOW),
            accounts: Accounts::restored(globals.accounts.last_id),
            registry: Registry::default(),
        }
    }

    /// Adds an account: users before their sessions and tokens.
    pub(crate) fn push_account(&mut self, record: AccountRecord) -> Result<(), Invalid> {
        if self.accounts.put(record) { Ok(()) } else { Err(Invalid::Accounts) }
    }

    pub(crate) fn push_registry(&mut self, change: &RegistryChange) {
        self.registry.apply(change);
    }

    /// Call it before the first record, because its rules decide where a key is counted.
    pub(crate) fn push_shard(&mut self, state: ShardState) {
        self.registry.set_shard(Arc::new(state));
        self.databases.follow(self.registry.shard());
    }

    /// Adds a record.
    pub fn push(&mut self, record: RecordRef<'_>) -> Result<(), Invalid> {
        self.push_value(record, record.value.into())
    }

    /// Adds a record that holds a part of a collection.
    pub(crate) fn push_part(&mut self, record: RecordRef<'_>) -> Result<(), Invalid> {
        match self.assembler.push(&record)? {
            Some(_) if !self.globals.level.has(Feature::Collections) => Err(Invalid::Record),
            Some(hash) if hash.has_deadlines() && !self.globals.level.has(Feature::FieldTtls) => {
                Err(Invalid::Record)
            }
            Some(collection) => self.push_value(RecordRef { value: &[], ..record }, collection.into()),
            None => Ok(()),
        }
    }

    fn push_value(&mut self, record: RecordRef<'_>, value: Payload<'_>) -> Result<(), Invalid> {
        let (database, slot) = validate(&self.globals, &record)?;
        if database != self.database {
            self.enter_pending()?;
            self.database = database;
        }
        let stamp = Stamp { version: record.version.0, recency: record.recency.0, deadline: record.deadline };
        let Keyspace { records, slots, index, deadlines, .. } = self.databases.open(database);
        let address = records.create(slot, record.key, value, stamp);
        if !slots.take(slot, address) {
            return Err(Invalid::Slot);
        }
        if let Some(deadline) = record.deadline {
            deadlines.push(Class::of(record.recency), slot, deadline);
        }
        self.pending.push((index.hash(record.key), address));
        let hashes = self.databases[database].hashes(address);
        self.databases[database].account(address, hashes);
        self.order[database.index()].push((record.recency.position(), address));
        if self.pending.len() < WINDOW { Ok(()) } else { self.enter_pending() }
    }

    /// Makes the checks that need no store, and hands over the parts.
    pub(crate) fn into_parts(mut self) -> Result<(Globals, Databases, Accounts, Registry), Invalid> {
        if self.globals.level > Level::LATEST {
            return Err(Invalid::Level(self.globals.level));
        }
        self.enter_pending()?;
        self.assembler.finish()?;
        for (keyspace, order) in self.databases.iter_mut().zip(&mut self.order) {
            link(keyspace, order)?;
            keyspace.deadlines.restore_order();
        }
        Ok((self.globals, self.databases, self.accounts, self.registry))
    }

    fn enter_pending(&mut self) -> Result<(), Invalid> {
        let Keyspace { records, index, .. } = &mut self.databases[self.database];
        black_box(self.pending.iter().fold(0, |seen, &(hash, _)| seen ^ index.glance_at(hash)));
        for (hash, address) in self.pending.drain(..) {
            let key = records.at(address).key();
            if index.find(hash, |other| records.at(other).key() == key).is_some() {
                return Err(Invalid::Key);
            }
            index.insert(hash, address, |moved| records.at(moved).key());
        }
        Ok(())
    }
}

/// Rebuilds the LRU lists. Recency is unique, so the old order comes back.
fn link(keyspace: &mut Keyspace, order: &mut [(u64, Address)]) -> Result<(), Invalid> {
    order.sort_unstable_by_key(|&(recency, _)| recency);
    if order.windows(2).any(|pair| pair[0].0 == pair[1].0) {
        return Err(Invalid::Recency);
    }
    for window in order.chunks(WINDOW) {
        keyspace.warm_for_link(window);
        window.iter().for_each(|(_, address)| keyspace.link(*address));
    }
    Ok(())
}

/// Checks that a record's numbers are possible beside these globals. Returns its database and its slot in that.
pub(super) fn validate(globals: &Globals, record: &RecordRef<'_>) -> Result<(Database, Slot), Invalid> {
    // A move stages a long value with its key and framing.
    let max_bytes =
        if globals.level.has(Feature::LongValues) { MAX_RESULT_BYTES as u64 } else { MAX_VALUE_BYTES };
    let is_valid = (1..=globals.level.max_key_bytes()).contains(&record.key.len())
        && record.value.len() as u64 <= max_bytes
        && (1..=globals.revision).contains(&record.version.0)
        && (1..=globals.recency).contains(&record.recency.position())
        && Class::from_code(record.recency.class_code())
            .is_some_and(|class| class == Class::Normal || globals.level.has(Feature::EvictionRules))
        && record.deadline.is_none_or(|deadline| (1..=MAX_DEADLINE_MS).contains(&deadline.0));
    let exists = |(database, _): &(Database, Slot)| {
        *database == Database::DEFAULT || globals.level.has(Feature::Databases)
    };
    Database::locate(record.slot).filter(|place| is_valid && exists(place)).ok_or(Invalid::Record)
}
