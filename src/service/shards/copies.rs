//! Copies accounts, libraries and eviction rules from shard 0, which alone changes them.

use tokio::time::Instant;

use super::directory::Shards;
use crate::model::{Operation, Outcome, Shard};
use crate::service::error::Error;

impl Shards {
    /// Brings a shard to a state that shard 0 had after the call. `None` stands for this node's cluster.
    ///
    /// `compare` returns the changes that the shard needs, and the result of the copy. It must read that shard before
    /// shard 0, and each change must name the state that it replaces. Otherwise a slow node could undo a newer copy.
    pub(super) async fn copy<T, F: Future<Output = Result<(Vec<Operation>, T), Error>>>(
        &self,
        shard: Option<&Shard>,
        deadline: Instant,
        compare: impl Fn() -> F,
    ) -> Result<T, Error> {
        'attempts: while Instant::now() < deadline {
            let (changes, result) = compare().await?;
            for change in changes {
                if !self.try_change(shard, change, deadline).await? {
                    continue 'attempts;
                }
            }
            return Ok(result);
        }
        Err(Error::Overloaded)
    }

    /// Returns `false` if the shard no longer has the state that the change names.
    pub(super) async fn try_change(
        &self,
        shard: Option<&Shard>,
        change: Operation,
        deadline: Instant,
    ) -> Result<bool, Error> {
        let outcome = match shard {
            Some(shard) => self.change(shard, change, deadline).await?,
            None => self.change_here(change, deadline).await?,
        };
        Ok(outcome == Outcome::Configured)
    }
}
