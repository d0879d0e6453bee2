//! Removes all keys of a database.
//!
//! A keyspace that is large, or that a cut still walks, is replaced in O(1) and freed elsewhere. Its successor allocates about
//! 1 MiB of tables, so a log entry replaces each keyspace at most once. Any other flush removes the keys one by one and keeps the
//! tables: it finds few keys, or only keys that its own entry has written. Both ways give the same replicated state.

use std::sync::Arc;

use super::effects::Effects;
use super::keyspace::Place;
use super::state::Store;
use crate::model::{Class, Database, Kind, Reason, Slot, Version};

impl Store {
    /// Returns the number of keys that the shard had in the database.
    pub(super) fn clear(&mut self, database: Database, effects: &mut Effects) -> u64 {
        self.abort_staging();
        self.forget_pops_in(database);
        if let Some(rest) = self.registry.undone.without(database) {
            Arc::make_mut(&mut self.registry).undone = Arc::new(rest);
        }
        self.revision += 1;
        effects.push_removal(
            (database, &[]),
            (Kind::String, Class::Normal),
            Version(self.revision),
            Reason::Cleared,
        );
        effects.mark_protected();
        let is_repeated = std::mem::replace(&mut self.flushed[database.index()], true);
        let Some(keyspace) = self.databases.get(database).filter(|keyspace| keyspace.totals.keys > 0) else {
            return 0;
        };
        let keys = keyspace.totals.keys - u64::from(keyspace.tallies.hidden.keys);
        effects.changes.cleared += keys;
        let is_in_cut = self.cut.as_ref().is_some_and(|cut| cut.needs(database));
        if (is_repeated || keyspace.is_small()) && !is_in_cut {
            self.remove_each(database, effects);
        } else {
            effects.unlisted_keys += keys;
            self.replace_keyspace(database, effects);
        }
        self.guard.forget();
        keys
    }

    /// New keys take the lowest slots, so this visits no more slots than keys were written since the database was empty.
    fn remove_each(&mut self, database: Database, effects: &mut Effects) {
        let mut slots = (0..self.databases[database].slots.end()).map(Slot);
        while self.databases[database].totals.keys > 0
            && let Some(address) = slots.find_map(|slot| self.databases[database].slots.get(slot))
        {
            let place = Place { database, address };
            effects.push_flushed(database, &self.databases.at(place));
            self.discard(place, effects);
        }
    }

    fn replace_keyspace(&mut self, database: Database, effects: &mut Effects) {
        let old = self.databases.take(database);
        match &mut self.cut {
            Some(cut) if cut.needs(database) => cut.freeze(old),
            _ => effects.discard_cleared(old),
        }
    }
}
