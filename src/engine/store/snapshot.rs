//! The store's side of a snapshot: it begins, walks and ends a [cut](super::copy).

use std::sync::Arc;

use super::accounts::Records;
use super::copy::{Cut, CutActive, Held, RecordRef, Side, Walk};
use super::effects::Effects;
use super::globals::Globals;
use super::registry::Registry;
use super::state::Store;

impl Store {
    /// Begins a cut: a copy of the state as it is now, to be taken by [`Store::walk`] and
    /// [`Store::drain_side`] while writes go on. Must be called between log entries. At most
    /// `side_budget_bytes` of displaced state are held; a cut that would need more is abandoned.
    pub fn begin_cut(&mut self, side_budget_bytes: usize) -> Result<Globals, CutActive> {
        if self.cut.is_some() {
            return Err(CutActive);
        }
        let globals = self.globals();
        let tables = (self.accounts.records(), Arc::clone(&self.registry));
        self.cut = Some(Box::new(Cut::new(&globals, &self.databases, side_budget_bytes, tables)));
        Ok(globals)
    }

    /// Shows the next strings of the cut that nobody has changed since, visiting at most `max_slots` slots
    /// and stopping after `max_bytes` of keys and values (one entry at least). For one walker under a shared
    /// lock.
    pub fn walk(&self, max_slots: usize, max_bytes: usize, visit: &mut dyn FnMut(RecordRef<'_>)) -> Walk {
        self.walk_all(max_slots, max_bytes, &mut |record, held| record.visit_string(held, visit))
    }

    /// As [`Store::walk`], with the collections. The record of a [`Held`] value has none.
    pub(crate) fn walk_all(
        &self,
        max_slots: usize,
        max_bytes: usize,
        visit: &mut dyn FnMut(RecordRef<'_>, Option<Held>),
    ) -> Walk {
        match &self.cut {
            Some(cut) => cut.walk(&self.databases, max_slots, max_bytes, visit),
            None => Walk::Abandoned,
        }
    }

    /// Starts a walk of the cut at its first slot. Only a walk that `is_repeated` can be followed by another one, and
    /// the caller keeps the displaced entries for that.
    pub(crate) fn rewind_cut(&mut self, is_repeated: bool) {
        if let Some(cut) = &mut self.cut {
            cut.rewind(is_repeated);
        }
    }

    /// The accounts and the registry of the cut. `None` if there is none.
    pub(crate) fn cut_tables(&self) -> Option<(Records, Arc<Registry>)> {
        self.cut.as_ref().map(|cut| cut.tables.clone())
    }

    /// Takes the entries that writers displaced so far; their order among walked ones does not matter. `None`
    /// if the cut was abandoned.
    pub fn drain_side(&mut self) -> Option<Side> {
        self.cut.as_mut().map(|cut| cut.take_side())
    }

    /// Ends a cut whose walk is done and hands over the last displaced entries. `None` if the cut was
    /// abandoned or is not walked to its end; in the latter case it is abandoned now.
    pub fn end_cut(&mut self, effects: &mut Effects) -> Option<Side> {
        let cut = self.cut.take()?;
        let is_done = cut.is_done();
        let (side, frozen) = cut.into_parts();
        frozen.into_iter().for_each(|keyspace| effects.discard_keyspace(keyspace));
        is_done.then_some(side)
    }

    /// The memory that waits for [`Store::drain_side`].
    pub(crate) fn side_bytes(&self) -> usize {
        self.cut.as_ref().map_or(0, |cut| cut.side_bytes())
    }
}
