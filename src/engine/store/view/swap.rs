//! Swaps of databases in a view. The store does not change under a view, so the view remembers where each database is.

use super::entry::Fault;
use super::state::{VISIT_BYTES, View};
use crate::model::{Access, Database, Key, Mutation, Placement, Swap};

impl View<'_> {
    /// Exchanges the keys of two databases. Returns why the rules do not allow that, if so.
    pub(crate) fn swap(&mut self, swap: Swap) -> Result<Option<&'static str>, Fault> {
        let allowed = self.permit.rights().on_all_keys(Access::Write);
        allowed.map_err(|denial| self.fail(Fault::Denied(denial)))?;
        let Swap(first, second) = swap;
        if first == second {
            return Ok(None);
        }
        if self.registry.as_ref().is_some_and(|registry| !registry.eviction_rules().agree_on(first, second)) {
            return Ok(Some("the eviction rules differ for the two databases"));
        }
        if let Some(shard) = &self.shard {
            let rules = &shard.catalog.rules;
            let stays = |database| rules.all(database, b"", |placement| placement == Placement::Together);
            if shard.is_split() && !(stays(first) && stays(second)) {
                return Ok(Some(
                    "with several shards, a `together` placement rule must cover both databases",
                ));
            }
            if !rules.place_alike(first, second) {
                return Ok(Some("the placement rules keep different keys together in the two databases"));
            }
            if shard.is_changing_rules() {
                return Err(self.fail(Fault::Misrouted(None)));
            }
        }
        self.locate_all(first, b"")?;
        self.locate_all(second, b"")?;
        // The view renames its open keys, and apply renames the held pops.
        let pops = self.registry.as_ref().map_or(0, |registry| registry.pops().len());
        self.spend(VISIT_BYTES * (self.keys.len() + pops) as u64)?;
        self.mutate(Mutation::Swap(swap));
        Ok(None)
    }

    /// The database of the store that has the keys of a database of the view.
    pub(crate) fn stored_database(&self, database: Database) -> Database {
        self.stored_databases[database.index()]
    }

    /// The name in the store of a key of the view.
    pub(super) fn stored_key(&self, key: &Key) -> Option<Key> {
        let stored = self.stored_database(key.database());
        (stored != key.database()).then(|| key.clone().in_database(stored))
    }

    pub(super) fn apply_swap(&mut self, swap: Swap) {
        self.rename_databases(|database| swap.of(database));
        swap.exchange(&mut self.stored_databases);
        swap.exchange(&mut self.cleared);
        swap.exchange(&mut self.space.totals);
        swap.exchange(&mut self.space.hidden_keys);
        swap.exchange(&mut self.space.evictable);
        // The table of held pops has the old names of their keys.
        self.has_pops |= self.registry.as_ref().is_some_and(|registry| !registry.pops().is_empty());
    }

    /// Gives the open keys the names that they have in the store.
    pub(super) fn undo_swaps(&mut self) {
        let stored = std::mem::replace(&mut self.stored_databases, Database::EACH);
        if stored != Database::EACH {
            self.rename_databases(|database| stored[database.index()]);
        }
    }

    fn rename_databases(&mut self, rename: impl Fn(Database) -> Database) {
        self.keys.rename(|key| {
            let database = rename(key.database());
            key.in_database(database)
        });
    }
}
