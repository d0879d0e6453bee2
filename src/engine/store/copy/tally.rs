//! Adds up the keys, bytes and state hash of records without making a store.
//!
//! For tools that change records between two snapshots and must write the sums before the records.

use std::sync::Arc;

use super::cut::RecordRef;
use super::invalid::Invalid;
use super::loader::validate;
use super::parts::Assembler;
use crate::engine::store::hash::{
    Sum, account_hash, collection_hash, content_hash, has_blocks, key_hash, long_hash, order_hash, value_hash,
};
use crate::engine::store::level::cost;
use crate::engine::store::registry::Registry;
use crate::engine::store::{AccountTotals, Globals, StateHash};
use crate::model::codec::{AccountRecord, encode_account};
use crate::model::{RegistryChange, ShardState};

/// The sum over some records. Only a [`Loader`](super::Loader) notices two records with the same key, slot or recency.
#[derive(Clone, Debug)]
pub(crate) struct Tally {
    globals: Globals,
    assembler: Assembler,
    registry: Registry,
}

impl Tally {
    /// An empty tally with the record-independent parts of `globals`.
    pub(crate) fn new(globals: Globals) -> Tally {
        let accounts = AccountTotals { last_id: globals.accounts.last_id, ..AccountTotals::default() };
        let state_hash = StateHash::default();
        Tally {
            globals: Globals { keys: 0, bytes: 0, accounts, state_hash, ..globals },
            assembler: Assembler::default(),
            registry: Registry::default(),
        }
    }

    /// Adds an account.
    pub(crate) fn add_account(&mut self, record: &AccountRecord) {
        let AccountTotals { users, credentials, hash, .. } = &mut self.globals.accounts;
        *match record {
            AccountRecord::User(_) => users,
            AccountRecord::Credential(_) => credentials,
        } += 1;
        *hash = hash.wrapping_add(account_hash(&encode_account(record)));
    }

    pub(crate) fn add_registry(&mut self, change: &RegistryChange) {
        self.registry.apply(change);
    }

    pub(crate) fn add_shard(&mut self, state: &ShardState) {
        self.registry.set_shard(Arc::new(state.clone()));
    }

    /// Adds a record.
    ///
    /// # Errors
    /// [`Invalid::Record`] if the record is impossible beside these globals.
    pub(crate) fn add(&mut self, record: &RecordRef<'_>) -> Result<(), Invalid> {
        let hash = if has_blocks(self.globals.level, record.value.len()) { long_hash } else { value_hash };
        self.add_value(record, hash(record.value), record.value.len())
    }

    /// Adds a record that holds a part of a collection.
    pub(crate) fn add_part(&mut self, record: &RecordRef<'_>) -> Result<(), Invalid> {
        let Some(collection) = self.assembler.push(record)? else { return Ok(()) };
        let hash =
            collection_hash(collection.kind(), collection.hash()).wrapping_add(collection.deadlines_hash());
        self.add_value(&RecordRef { value: &[], ..*record }, hash, collection.cost() as usize)
    }

    fn add_value(&mut self, record: &RecordRef<'_>, value_hash: u64, size: usize) -> Result<(), Invalid> {
        let (database, slot) = validate(&self.globals, record)?;
        let key = Sum::of(database, |database| key_hash(database, record.key));
        let content = key.map(|key| content_hash(key, value_hash, record.version.0, record.deadline));
        let order = order_hash(database, slot, record.recency.0);
        let Globals { keys, bytes, state_hash, level, .. } = &mut self.globals;
        *keys += 1;
        *bytes += cost(record.key.len(), size);
        state_hash.contents = state_hash.contents.wrapping_add(content.at(*level, database));
        state_hash.order = state_hash.order.wrapping_add(order.at(*level, database));
        Ok(())
    }

    /// The globals of a store that holds these records.
    pub(crate) fn total(&self) -> Globals {
        let contents = self.globals.state_hash.contents.wrapping_add(self.registry.hash());
        let state_hash = StateHash { contents, globals: self.globals.hash(), ..self.globals.state_hash };
        Globals { state_hash, ..self.globals }
    }
}
