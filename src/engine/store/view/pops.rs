//! The pops of a view, and the mutations that hold and settle them. The view does not follow the table of held pops.

use std::ops::Range;
use std::sync::Arc;

use super::entry::{Entry, Fault, Value};
use super::state::View;
use crate::engine::store::pops::cost_of_pop;
use crate::engine::store::undone::RECORD_COST;
use crate::model::{Edit, Elements, HeldPop, Key, Kind, Mutation, Receipts, RegistryChange};

impl View<'_> {
    /// Removes the elements at one end of a list or a sorted set. The store holds them if [`View::pop_id`] is set.
    pub(crate) fn pop(
        &mut self,
        key: &Key,
        kind: Kind,
        ranks: Range<usize>,
        is_head: bool,
    ) -> Result<(), Fault> {
        let renewed = self.now;
        if let Some(id) = self.pop_id.take().filter(|_| !ranks.is_empty())
            && !self.lacks_prefix(key)
            && let Some(Entry { value: Value::Collection(all), deadline }) = self.peek(key)?
        {
            let elements = Elements::from_pairs(all.range(ranks.clone()));
            let pop = HeldPop { id, renewed, key: key.clone(), kind, deadline: *deadline, is_head, elements };
            self.change_registry(RegistryChange::HoldPop(Box::new(pop)));
        }
        self.edit(key, kind, Edit::remove_range(ranks))
    }

    /// Whether only other keys are redelivered. One command can wait for a queue and for a lock.
    pub(crate) fn lacks_prefix(&self, key: &Key) -> bool {
        self.registry.as_ref().is_some_and(|registry| {
            !registry.redelivery_prefixes.is_empty() && !registry.holds_pops_of(key.as_bytes())
        })
    }

    /// Takes effect at the end of the round, so no command of the round sees a returned element.
    pub(crate) fn settle_pops(&mut self, receipts: Receipts) {
        self.change_registry(RegistryChange::SettlePops(Box::new(receipts)));
    }

    /// Adds the mutation that tells a delete from the removal of the last element, if the key may have held pops.
    pub(super) fn forget_pops(&mut self, key: &Key) {
        let may_have_pops =
            self.has_pops || self.registry.as_ref().is_some_and(|registry| registry.pops().has(key));
        if may_have_pops && Key::is_valid(key.as_bytes()) {
            self.change_registry(RegistryChange::ForgetPops(key.clone()));
        }
    }

    /// Applies a change to the registry of the view. For pops and undo records, a copy would cost too much.
    pub(super) fn apply_registry(&mut self, change: &RegistryChange) {
        match change {
            RegistryChange::HoldPop(pop) => {
                self.has_pops = true;
                self.space.newly_held += cost_of_pop(pop);
            }
            RegistryChange::ForgetPops(_) => {}
            RegistryChange::Undone(records) => {
                let bytes = records.len() as u64 * RECORD_COST;
                self.space.newly_held += bytes;
                self.space.newly_recorded += bytes;
            }
            RegistryChange::SettlePops(_) => self.has_pops = true,
            _ => self.registry.iter_mut().for_each(|registry| Arc::make_mut(registry).apply(change)),
        }
    }

    /// Moves the settlements behind the other mutations, whose ranks count without the returned elements.
    pub(super) fn put_settlements_last(&mut self) {
        if self.has_pops {
            self.mutations.sort_by_key(|mutation| {
                matches!(mutation, Mutation::Registry(RegistryChange::SettlePops(_)))
            });
        }
    }
}
