//! The hash slots that a unit of a view may use. A cluster without shards has no such limits.

use super::entry::Fault;
use super::state::{Reach, View};
use crate::model::{HashSlot, SlotSet};

impl View<'_> {
    /// Limits the unit that has just begun.
    pub(crate) fn confine(&mut self, reach: Reach) {
        self.reach = reach;
    }

    /// Checks that the unit may use a key, and that the shard serves it.
    pub(crate) fn locate(&mut self, key: &[u8]) -> Result<(), Fault> {
        let Some(shard) = &self.shard else { return Ok(()) };
        let slot = HashSlot::of(key);
        if let Reach::One(own) = &mut self.reach
            && shard.is_split()
            && *own.get_or_insert(slot) != slot
        {
            return Err(self.fail(Fault::CrossSlot));
        }
        if shard.serves(slot) { Ok(()) } else { Err(self.fail(Fault::Misrouted(Some(slot)))) }
    }

    /// Checks that the unit may work on all keys.
    pub(crate) fn locate_all(&mut self) -> Result<(), Fault> {
        let Some(shard) = &self.shard else { return Ok(()) };
        let fault = match self.reach {
            Reach::All(digest) if shard.covers(digest) => return Ok(()),
            Reach::One(_) if shard.is_split() => Fault::CrossSlot,
            Reach::One(_) if shard.covers(SlotSet::all().digest()) => return Ok(()),
            _ => Fault::Misrouted(None),
        };
        Err(self.fail(fault))
    }
}
