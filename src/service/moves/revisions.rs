//! Keeps the versions of a key rising when a placement rule gives it to another shard.
//!
//! Invariant: the revision of the shard that serves a key is at least every version that the key has had, even if the key is
//! absent. A move keeps this by its commit, and a readmission by the clock.
//!
//! A shard that has stored a proposal serves no key that it would lose. So the revision that it reports afterwards covers all
//! their versions, whatever it writes later. A raise may be repeated, and does no harm if the proposal is withdrawn.
//!
//! A shard below the floor has no entry that only raises the revision. A rule is rejected if it needs a raise there.

use super::catalog::{Moves, conflict};
use crate::model::{Catalog, Operation, Outcome, Shard, ShardId};
use crate::platform::boxed::try_join_all;
use crate::service::error::Error;
use crate::service::shards::require_floor;

impl Moves {
    /// Call this once every shard has stored the proposal, and before the proposal takes effect.
    pub(super) async fn raise_revisions(&self, proposed: &Catalog) -> Result<(), Error> {
        let raises = self.needed_raises(proposed).await?.into_iter().map(|(shard, revision)| async move {
            match self.change_shard(shard, Operation::RaiseRevision(revision)).await? {
                Outcome::Configured => Ok(()),
                _ => conflict(format!("shard {} must be readmitted first", shard.id)),
            }
        });
        try_join_all(raises).await.map(drop)
    }

    /// The shards that gain keys from a shard with a higher revision, each with the revision that it needs. Fails if such a
    /// shard is below the floor.
    pub(super) async fn needed_raises<'a>(
        &self,
        proposed: &'a Catalog,
    ) -> Result<Vec<(&'a Shard, u64)>, Error> {
        let (rules, _) = proposed.proposal.as_ref().ok_or(Error::Internal)?;
        let first_gains = rules.gather_from(&proposed.rules);
        let first_loses = proposed.rules.gather_from(rules);
        // Keys pass only between shard 0 and the owners of their hash slots.
        let gives = |from: &Shard, to: &Shard| match (from.id, to.id) {
            (_, ShardId::FIRST) => first_gains && !from.slots.is_empty(),
            (ShardId::FIRST, _) => first_loses && !to.slots.is_empty(),
            _ => false,
        };
        let statuses = try_join_all(proposed.shards.iter().map(|shard| self.status(shard))).await?;
        let all = || proposed.shards.iter().zip(&statuses);
        let mut raises = Vec::new();
        for (shard, status) in all() {
            let highest = all().filter(|(from, _)| gives(from, shard)).map(|(_, from)| from.revision).max();
            let Some(revision) = highest.filter(|highest| *highest > status.revision) else { continue };
            require_floor(&format!("shard {}", shard.id), status)?;
            raises.push((shard, revision));
        }
        Ok(raises)
    }
}
