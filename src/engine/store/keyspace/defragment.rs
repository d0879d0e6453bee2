//! Moves records out of sparse pages, so that the pages return to the system.
//!
//! A pass visits all slots in bounded steps. A record in a sparse page moves to the page that its class is filling.
//! So each sparse page ends up full or empty. A large collection may take several steps.
//!
//! Only addresses change. Slots, versions and the LRU order stay, so scans, snapshots and the state hash see nothing.

use super::cells::Address;
use super::entries::Keyspace;
use crate::model::Slot;

/// A pass begins once it may free this many bytes, and an eighth of the accounted bytes.
const MIN_WASTED_BYTES: u64 = 1 << 20;

/// The work of one step, in bytes copied.
const STEP_WORK: usize = 1 << 20;

/// The work to visit a slot, and to move and relink a record.
const VISIT_WORK: usize = 128;
const MOVE_WORK: usize = 1 << 10;

impl Keyspace {
    /// Whether a pass is running or due.
    pub(crate) fn is_fragmented(&self) -> bool {
        self.pass.is_some()
            || self.records.wasted_bytes() as u64 > MIN_WASTED_BYTES.max(self.totals.bytes / 8)
    }

    /// Does one step of a pass.
    pub(crate) fn defragment(&mut self) {
        if self.pass.is_none() {
            self.records.begin_pass();
        }
        let (mut slot, mut position) = self.pass.unwrap_or((Slot(0), 0));
        let mut work = 0;
        while slot.0 < self.slots.end() && work < STEP_WORK {
            if let Some(old) = self.slots.get(slot) {
                if self.records.has_sparse_nodes()
                    && let Some(Some(next)) =
                        self.records.edit_large(old, |large| large.reallocate(position, &mut work, STEP_WORK))
                {
                    position = next;
                    break;
                }
                work += self.records.move_outer(old);
                if let Some(new) = self.records.move_cell(old) {
                    self.relink(slot, old, new);
                    work += MOVE_WORK;
                }
            }
            work += VISIT_WORK;
            (slot.0, position) = (slot.0 + 1, 0);
        }
        self.pass = (slot.0 < self.slots.end()).then_some((slot, position));
    }

    /// Points index, slot and LRU list to the new address of a record.
    fn relink(&mut self, slot: Slot, old: Address, new: Address) {
        let record = self.records.at(new);
        let hash = self.index.hash(record.key());
        self.lists.of(&record).moved(&mut self.records, old, new);
        self.index.replace(hash, old, new);
        self.slots.set(slot, new);
    }
}
