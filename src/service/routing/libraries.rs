//! Routes a command or a transaction that changes the libraries of functions.
//!
//! Invariant: it runs on shard 0, and succeeds only when all shards have the result. Otherwise its outcome is unknown,
//! and the other shards go on copying.

use super::fan_out::joined;
use super::route::Route;
use crate::commands::{Call, Replies, Status, Target, reply_to_repeat};
use crate::model::{HashSlot, ShardId};
use crate::service::error::Error;
use crate::service::execute::Job;
use crate::service::shards::is_own_shard_only;

impl Route<'_> {
    pub(super) async fn change_libraries(
        &mut self,
        calls: &[Call<'_>],
        job: Job<'_>,
    ) -> Result<Replies, Error> {
        self.kv.shards.check_library_level(job.deadline).await?;
        let mut replies = self.on_first_shard(calls, job).await?;
        if replies.saw_change && job.terms.is_atomic || replies.status == Status::Aborted {
            return Ok(replies);
        }
        if let Some(failure) = replies.failure().filter(|_| !job.terms.is_atomic) {
            match reply_to_repeat(&calls[0].request, &failure) {
                Some(output) if is_own_shard_only() && self.map.is_split() => {
                    replies = joined([output], &[replies])
                }
                _ => return Ok(replies),
            }
        }
        self.kv.shards.spread_libraries(job.deadline).await?;
        Ok(replies)
    }

    /// The keys of a transaction must stay together, because only those are always on shard 0.
    async fn on_first_shard(&mut self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let mut target = self.map.target(calls, job.terms);
        loop {
            if self.map.is_split() && ![Target::Anywhere, Target::Slot(HashSlot::TOGETHER)].contains(&target)
            {
                return Err(Error::CrossSlot);
            }
            let replies = self.execute_at(self.map.shard(ShardId::FIRST)?, calls, job).await?;
            let Some(slot) = replies.misrouted.filter(|_| replies.ends.is_empty()) else {
                return Ok(replies);
            };
            self.retry().await?;
            target = slot.map_or_else(|| self.map.target(calls, job.terms), Target::Slot);
        }
    }
}
