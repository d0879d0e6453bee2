//! Plans moves for an operator. The shards carry them out by themselves.

use std::collections::BTreeMap;

use super::catalog::{Moves, check_rules_at_rest, conflict};
use super::sender::CANCELLED;
use super::view::MoveView;
use crate::model::{Catalog, HashSlot, Phase, ShardId};
use crate::platform::boxed::try_join_all;
use crate::service::error::Error;
use crate::service::shards::{Load, plan};

/// The lowest rate of a move. A slower one would hold memory in two shards for days.
const MIN_RATE_BYTES: u64 = 64 << 10;

impl Moves {
    /// Gives the planned moves up. The running one ends by itself, as done or not at all.
    pub(crate) async fn cancel(&self) -> Result<(), Error> {
        if !self.node.is_sharded() {
            return Ok(());
        }
        self.amend(|catalog| {
            if !catalog.moves.is_empty() {
                catalog.moves.truncate(1);
                (catalog.is_cancelled, catalog.failure) = (true, CANCELLED.into());
            }
            Ok(())
        })
        .await
    }

    /// Plans the moves that even out the bytes of the shards, or that empty the `removed` one.
    pub(crate) async fn plan(
        &self,
        removed: Option<ShardId>,
        rate_bytes: u64,
        is_dry_run: bool,
    ) -> Result<Vec<MoveView>, Error> {
        if (1..MIN_RATE_BYTES).contains(&rate_bytes) {
            return Err(Error::InvalidArgument(format!(
                "the rate must be at least {MIN_RATE_BYTES} bytes a second"
            )));
        }
        if removed == Some(ShardId::FIRST) {
            return conflict("shard 0 holds the catalog and the accounts, so it cannot be removed");
        }
        if !self.node.is_sharded() {
            return removed.map_or(Ok(Vec::new()), |id| conflict(format!("there is no shard {id}")));
        }
        let current = self.current_catalog().await?;
        let is_empty = |catalog: &Catalog| {
            removed.and_then(|id| catalog.shard(id)).is_some_and(|shard| shard.slots.is_empty())
        };
        // A shard without hash slots may be dead.
        let loads = if is_empty(&current) { BTreeMap::new() } else { self.loads(&current).await? };
        let change = |catalog: &mut Catalog| {
            check_rules_at_rest(catalog)?;
            let is_spared = |id| catalog.moves.iter().all(|planned| planned.to != id && planned.from != id);
            if is_empty(catalog) && removed.is_some_and(is_spared) {
                catalog.shards.retain(|shard| Some(shard.id) != removed);
                return Ok(Vec::new());
            }
            if !catalog.moves.is_empty() || catalog.layout != current.layout {
                return conflict("hash slots are moving: wait for the moves, or cancel them");
            }
            if let Some(id) = removed {
                let Some(shard) = catalog.shard_mut(id) else {
                    return conflict(format!("there is no shard {id}"));
                };
                shard.phase = Phase::Draining;
            }
            catalog.moves = plan(catalog, &loads).or_else(conflict)?;
            (catalog.rate_bytes, catalog.failure) = (rate_bytes, String::new());
            Ok(catalog.moves.iter().map(MoveView::planned).collect())
        };
        if is_dry_run { change(&mut Catalog::clone(&current)) } else { self.amend(change).await }
    }

    async fn loads(&self, catalog: &Catalog) -> Result<BTreeMap<ShardId, Load>, Error> {
        let loads =
            catalog.shards.iter().filter(|shard| shard.phase != Phase::Joining).map(|shard| async move {
                let mut status = self.details(shard).await?;
                if status.is_detached {
                    return conflict(format!("shard {} must be readmitted first", shard.id));
                }
                // The shard may still be purging other keys.
                for slot in HashSlot::all().filter(|slot| !shard.slots.contains(*slot)) {
                    status.slot_bytes.get_mut(slot.index()).into_iter().for_each(|bytes| *bytes = 0);
                    status.slot_keys.get_mut(slot.index()).into_iter().for_each(|keys| *keys = 0);
                }
                let (max_bytes, max_keys) = (status.max_bytes, status.max_keys);
                Ok((shard.id, Load { bytes: status.slot_bytes, keys: status.slot_keys, max_bytes, max_keys }))
            });
        Ok(try_join_all(loads).await?.into_iter().collect())
    }
}
