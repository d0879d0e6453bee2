//! Routes a command or a transaction that changes the libraries of functions.
//!
//! Invariant: it runs on shard 0, and succeeds only when all shards have the result. Otherwise its outcome is unknown,
//! and the other shards go on copying.

use super::fan_out::joined;
use super::retry::{Attempt, Routed};
use super::route::Route;
use crate::engine::commands::{Call, Replies, Status, Target, reply_to_repeat};
use crate::model::{HashSlot, ShardId};
use crate::service::error::Error;
use crate::service::execute::Job;

impl Route<'_> {
    pub(super) async fn change_libraries(
        &mut self,
        calls: &[Call<'_>],
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        let mut replies = self.run(&mut OnFirstShard { calls, job, needed: None }).await?;
        if replies.saw_change && job.terms.is_atomic || replies.status == Status::Aborted {
            return Ok(replies);
        }
        if let Some(failure) = replies.failure().filter(|_| !job.terms.is_atomic) {
            match reply_to_repeat(&calls[0].request, &failure) {
                Some(output) if self.context.requester.is_own_shard_only && self.map.is_split() => {
                    replies = joined([output], &[replies])
                }
                _ => return Ok(replies),
            }
        }
        self.router.shards.spread_libraries(job.context.deadline).await?;
        Ok(replies)
    }
}

/// The change on shard 0. The keys of a transaction must stay together, because only those are always there.
struct OnFirstShard<'a, 'c> {
    calls: &'a [Call<'c>],
    job: Job<'a>,
    /// The slot for which the shard has rejected the last attempt.
    needed: Option<HashSlot>,
}

impl Routed for OnFirstShard<'_, '_> {
    type Output = Replies;

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<Replies>, Error> {
        let target = self.needed.map_or_else(|| route.map.target(self.calls, self.job.terms), Target::Slot);
        if route.map.is_split() && ![Target::Anywhere, Target::Slot(HashSlot::TOGETHER)].contains(&target) {
            return Err(Error::CrossSlot);
        }
        let replies = route.execute_at(route.map.shard(ShardId::FIRST)?, self.calls, self.job).await?;
        let Some(slot) = replies.misrouted.filter(|_| replies.ends.is_empty()) else {
            return Ok(Attempt::Done(replies));
        };
        self.needed = slot;
        Ok(Attempt::Misrouted)
    }
}
