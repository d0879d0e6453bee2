//! The hash slots that a unit of a view may use. A cluster without shards has no such limits, but notes the units that
//! would pass them.

use super::entry::Fault;
use super::state::{Reach, View};
use crate::model::{Database, HashSlot, KeyScope, Placement, Rules, ShardId, SlotSet};

impl View<'_> {
    /// Limits the unit that has just begun.
    pub(crate) fn confine(&mut self, reach: Reach) {
        self.reach = reach;
    }

    /// The placement rules of the shard, if the cluster has ever had one.
    pub(crate) fn rules(&self) -> Option<&Rules> {
        self.shard.as_ref().map(|shard| &shard.catalog.rules)
    }

    /// Notes the keys of the unit from now on, for [`View::take_crossing`].
    pub(crate) fn trace(&mut self) {
        self.trace = Some((None, false));
    }

    /// The scope of the unit's keys, if they needed one hash slot and had several.
    pub(crate) fn take_crossing(&mut self) -> Option<KeyScope> {
        self.trace.take().and_then(|(scope, has_crossed)| scope.filter(|_| has_crossed))
    }

    /// Checks that the unit may use a key, and that the shard serves it.
    pub(crate) fn locate(&mut self, database: Database, key: &[u8]) -> Result<(), Fault> {
        if self.shard.is_none() && self.trace.is_none() {
            return Ok(());
        }
        self.widen_trace(database, key);
        if self.shard.is_none() && matches!(self.trace, Some((_, true))) {
            return Ok(());
        }
        let slot = self.rules().map_or_else(|| HashSlot::of(key), |rules| rules.slot(database, key));
        if let Reach::One(own) = &mut self.reach
            && *own.get_or_insert(slot) != slot
        {
            self.cross()?;
        }
        let is_served = self.shard.as_ref().is_none_or(|shard| shard.serves(database, key));
        if is_served { Ok(()) } else { Err(self.fail(Fault::Misrouted(Some(slot)))) }
    }

    /// Checks that the unit may work on all keys of a database that begin with `prefix`.
    pub(crate) fn locate_all(&mut self, database: Database, prefix: &[u8]) -> Result<(), Fault> {
        self.require_exclusive()?;
        let has_tag = HashSlot::tag(prefix).is_some();
        let is_one_slot = |rules: &Rules| {
            rules.all(database, prefix, |placement| placement == Placement::Together)
                || has_tag && rules.all(database, prefix, |placement| placement != Placement::Together)
        };
        let is_served = match self.reach {
            Reach::One(_) if self.rules().map_or(has_tag, is_one_slot) => {
                self.locate(database, prefix)?;
                self.shard.as_ref().is_none_or(|shard| shard.all_rules().all(is_one_slot))
            }
            Reach::One(_) => {
                self.widen_trace(database, prefix);
                self.cross()?;
                self.shard.as_ref().is_none_or(|shard| shard.covers(SlotSet::all().digest()))
            }
            Reach::All(digest) => self.shard.as_ref().is_none_or(|shard| shard.covers(digest)),
            Reach::Any => self.shard.is_none(),
        };
        if is_served { Ok(()) } else { Err(self.fail(Fault::Misrouted(None))) }
    }

    /// Checks that all nodes with subscribers follow this shard. One without hash slots may be joining or removed.
    pub(super) fn locate_channel(&mut self, channel: &[u8]) -> Result<(), Fault> {
        match &self.shard {
            Some(shard) if shard.id != ShardId::FIRST && shard.owned.is_empty() => {
                Err(self.fail(Fault::Misrouted(Some(HashSlot::of(channel)))))
            }
            _ => Ok(()),
        }
    }

    fn widen_trace(&mut self, database: Database, key: &[u8]) {
        if let Some((scope, _)) = &mut self.trace {
            *scope = Some(KeyScope::widen(scope.take(), database, key));
        }
    }

    /// The unit needs a second hash slot.
    fn cross(&mut self) -> Result<(), Fault> {
        if let Some((_, has_crossed)) = &mut self.trace {
            *has_crossed = true;
        }
        if self.shard.as_ref().is_some_and(|shard| shard.is_split()) {
            Err(self.fail(Fault::CrossSlot))
        } else {
            Ok(())
        }
    }
}
