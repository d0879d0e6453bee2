//! Units of a view, which take effect as a whole or not at all, and the result of a view.

use std::collections::BTreeMap;

use super::entry::Fault;
use super::state::{Mark, Reach, VISIT_BYTES, View};
use crate::model::{Database, Eviction, Key, LogRoom, Mutation, Principal, Victims, WriteKind};

impl View<'_> {
    /// Begins a command of a pipeline, or a transaction.
    pub(crate) fn begin(&mut self) {
        let (mutations, log_bytes, spent_bytes) = (self.mutations.len(), self.log_bytes, self.spent_bytes);
        self.mark =
            Mark { mutations, log_bytes, spent_bytes, string_bytes: self.string_bytes, ..Mark::default() };
        self.abort = None;
        self.reach = Reach::Any;
        self.space.begin_unit();
    }

    /// Checks that the unit may go on.
    pub(crate) fn check(&self) -> Result<(), Fault> {
        match self.abort {
            Some(fault) => Err(fault),
            None => self.check_growth(0),
        }
    }

    /// Checks that the finished unit fits into the store, and that the view adds at most `free_bytes` to it. A unit
    /// that adds nothing needs no memory. One that `drains` the store may use the reserve above its limits.
    pub(crate) fn check_space(&self, free_bytes: u64, drains: bool) -> Result<(), Fault> {
        let Some(before) = self.mark.totals.map(|totals| totals.bytes) else { return Ok(()) };
        let bytes = self.space.bytes();
        let has_memory = bytes <= before || bytes.saturating_sub(self.stored_space.bytes()) <= free_bytes;
        // A write takes its key out of the evictable ones, which must not stop a pop in a store that is above its limit.
        let shrinks =
            drains && bytes < before && self.space.has_reserve && self.space.eviction != Eviction::NoEviction;
        if !has_memory {
            return Err(self.unless_deferred(Fault::ContainerFull));
        }
        let fits = (shrinks || self.space.fits(self.mark.kept, drains))
            && (drains || bytes <= before || self.fits_below_ceiling());
        if fits { Ok(()) } else { Err(self.unless_deferred(Fault::OutOfMemory(self.store_limits))) }
    }

    /// Checks that full disks take the mutations of the finished unit.
    pub(crate) fn check_log_room(&self) -> Result<(), Fault> {
        let mutations = &self.mutations[self.mark.mutations..];
        let is_taken = |room: LogRoom| room.takes(WriteKind::of_mutations(mutations), self.log_bytes);
        if mutations.is_empty() || self.log_room.is_none_or(is_taken) { Ok(()) } else { Err(Fault::DiskFull) }
    }

    /// Checks that the store evicts only `victims` for the finished unit.
    pub(crate) fn check_victims(&self, victims: Victims) -> Result<(), Fault> {
        match self.mark.totals {
            Some(before)
                if victims != Victims::Any
                    && !self.space.evicts_only(victims, before, &self.stored_space) =>
            {
                Err(Fault::OutOfMemory(self.store_limits))
            }
            _ => Ok(()),
        }
    }

    /// Undoes the unit. This replays the earlier ones, so that no write has to keep the state before it.
    pub(crate) fn roll_back(&mut self) {
        self.string_bytes = self.mark.string_bytes;
        if self.mark.totals.is_none() {
            return;
        }
        let mut mutations = std::mem::take(&mut self.mutations);
        mutations.truncate(self.mark.mutations);
        // A round with many failing units then ends early, instead of replaying itself for each.
        self.spent_bytes += VISIT_BYTES * (mutations.len() + self.keys.len()) as u64;
        self.undo_swaps();
        self.rewritten.clear();
        for (_, opened) in self.keys.iter_mut() {
            (opened.written, opened.is_protected) = (None, false);
        }
        (self.cleared, self.space, self.log_bytes) = (Default::default(), self.stored_space.clone(), 0);
        self.registry.clone_from(&self.stored_registry);
        self.author = Principal::Anonymous;
        mutations.into_iter().for_each(|mutation| self.mutate(mutation));
        assert_eq!(self.log_bytes, self.mark.log_bytes, "a replay gives the same mutations");
        self.mark.totals = None;
        self.string_bytes = self.mark.string_bytes;
    }

    pub(crate) fn mutations(&self) -> &[Mutation] {
        &self.mutations
    }

    /// An upper bound for the size of the mutations in the log.
    pub(crate) fn log_bytes(&self) -> usize {
        self.log_bytes
    }

    /// Ends the view, and returns its mutations for the log. Splices of one string are joined while no other mutation names it.
    pub(crate) fn take_mutations(&mut self) -> Vec<Mutation> {
        self.put_settlements_last();
        // Apply changes a value in place only if nothing else holds it.
        self.keys.clear();
        let mutations = std::mem::take(&mut self.mutations);
        if !mutations.iter().any(|mutation| matches!(mutation, Mutation::Splice { .. })) {
            return mutations;
        }
        let mut joined = Vec::with_capacity(mutations.len());
        let mut splices: [BTreeMap<Key, usize>; Database::COUNT] = Default::default();
        for mutation in mutations {
            match mutation {
                Mutation::Splice { key, patches } => {
                    let at = *splices[key.database().index()].entry(key.clone()).or_insert(joined.len());
                    match joined.get_mut(at) {
                        Some(Mutation::Splice { patches: earlier, .. }) => earlier.extend(patches),
                        _ => joined.push(Mutation::Splice { key, patches }),
                    }
                }
                other => {
                    match other {
                        Mutation::Clear(database) => splices[database.index()].clear(),
                        Mutation::Swap(_) => splices = Default::default(),
                        _ => {}
                    }
                    other.keys().for_each(|key| _ = splices[key.database().index()].remove(key));
                    joined.push(other);
                }
            }
        }
        joined
    }
}
