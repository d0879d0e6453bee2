//! The border between cluster time and the wall clock for plain reads and writes. Above it, all deadlines are by the wall
//! clock. Each shard converts with its own offset.

use std::sync::Arc;

use tokio::time::{Duration, Instant, sleep};

use super::executor::Executor;
use crate::model::{Command, Expiry, Transaction};
use crate::raft::Reply;
use crate::service::context::Context;
use crate::service::error::Error;

/// The pause between two looks for the first message of a leader.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

impl Executor {
    /// Whether cluster time is known to be the time of the wall clocks.
    pub(super) fn is_on_time(&self) -> bool {
        self.node.has_current_offset() && self.node.clock_offset().is_zero()
    }

    /// Waits for a leader if the transaction has a deadline, because the clocks may have been set while this node was down.
    pub(super) async fn in_cluster_time(
        &self,
        context: &Context<'_>,
        mut transaction: Arc<Transaction>,
    ) -> Result<Arc<Transaction>, Error> {
        let has_deadline = |command: &Command| {
            matches!(
                command,
                Command::Set { expiry: Expiry::At(_), .. } | Command::Expire { expiry: Expiry::At(_), .. }
            )
        };
        if !transaction.commands.iter().any(has_deadline) {
            return Ok(transaction);
        }
        while !self.node.has_current_offset() {
            if Instant::now() >= context.deadline {
                return Err(Error::NoLeader);
            }
            sleep(CHECK_INTERVAL).await;
            self.failover.wait_for_leader(context).await?;
        }
        self.node.clock_offset().commands_to_cluster(&mut Arc::make_mut(&mut transaction).commands);
        Ok(transaction)
    }

    pub(crate) fn in_wall_time(&self, reply: &mut Reply) {
        self.node.clock_offset().results_to_wall(&mut reply.answers, &mut reply.outcomes, &mut reply.now);
    }
}
