//! [`Executor`]: reads and writes the keys of this shard.

use std::sync::Arc;

use super::long_reads::LongReads;
use crate::model::{Answer, Command, Denial, Outcome, Principal, Query, Transaction};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Node, Read, Reply};
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::failover::Failover;
use crate::service::shards::Shards;
use crate::service::stats::Counters;

/// Runs requests whose keys belong to this shard. Others fail as misrouted, without an effect.
pub(crate) struct Executor {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) failover: Arc<Failover>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) counters: Arc<Counters>,
    pub(in crate::service) long_reads: LongReads,
}

impl Executor {
    /// Reads keys of this shard.
    pub(crate) async fn read_here(
        &self,
        context: &Context<'_>,
        query: &Query,
        consistency: Consistency,
    ) -> Result<Read, Error> {
        self.access.check_staleness(consistency)?;
        let mut read = self.node.peek_keys(context.principal, query, consistency, context.deadline).await?;
        self.node.clock_offset().results_to_wall(
            std::slice::from_mut(&mut read.answer),
            &mut [],
            &mut read.now,
        );
        match denied(&read.answer) {
            Some(denial) => Err(denial.into()),
            None => Ok(read),
        }
    }

    /// How often this node read the key of an answer in the last second: an estimate from a sample. `None` if it is missing.
    pub(crate) fn uses(&self, answer: &Answer) -> Option<u64> {
        match answer {
            Answer::Value(Some(found)) | Answer::Collection(found) => Some(self.node.reads().uses(found)),
            _ => None,
        }
    }

    /// Writes keys of this shard.
    pub(crate) async fn write_here(
        &self,
        context: &Context<'_>,
        mut transaction: Arc<Transaction>,
        reads: Vec<(usize, Query)>,
    ) -> Result<Reply, Error> {
        if !self.is_on_time() {
            transaction = boxed(self.in_cluster_time(context, transaction)).await?;
        }
        let needs_look = transaction.principal != Principal::Anonymous || self.node.has_users();
        if needs_look && self.refusal(&transaction, &reads).is_some() {
            boxed(self.node.reads().barrier(Consistency::Linearizable, context.deadline)).await?;
            self.refusal(&transaction, &reads).map_or(Ok(()), |denial| Err(Error::from(denial)))?;
        }
        context.reserve(self.limit_write(&transaction, &reads)?).await?;
        let has_commands = !transaction.commands.is_empty();
        let options = &context.write_options();
        let mut reply = if transaction.commands.iter().any(|command| matches!(command, Command::Clear)) {
            let principal = transaction.principal;
            let has_cleared = |reply: &Reply| {
                reply.outcomes.iter().any(|outcome| matches!(outcome, Outcome::Cleared { .. }))
            };
            // Boxed, so that the future of every other write stays small.
            boxed(self.audit.audited_clear(
                &context.acting_as(&principal),
                self.node.transact_shared(transaction, reads, options),
                has_cleared,
            ))
            .await?
        } else {
            self.node.transact_shared(transaction, reads, options).await?
        };
        self.in_wall_time(&mut reply);
        check_reply(reply, has_commands)
    }

    fn refusal(&self, transaction: &Transaction, reads: &[(usize, Query)]) -> Option<Denial> {
        self.node.known_accounts(|accounts, now| accounts.refusal(transaction, reads, now))
    }

    /// Reads a page of this shard, if that has the hash slots with this digest.
    pub(crate) async fn covering<T>(
        &self,
        digest: u64,
        read: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let covers = || {
            self.node.inspect(|store| store.shard().is_some_and(|shard| shard.covers(digest))) == Some(true)
        };
        let has_covered = covers();
        let page = read.await?;
        if has_covered && covers() { Ok(page) } else { Err(Error::Misrouted) }
    }
}

/// Turns the denials in the reply to a transaction into errors.
pub(crate) fn check_reply(reply: Reply, has_commands: bool) -> Result<Reply, Error> {
    if reply.outcomes.first() == Some(&Outcome::Denied(Denial::Misrouted)) {
        return Err(Error::Misrouted);
    }
    match reply.answers.iter().find_map(denied) {
        // The permissions changed on the way. Commands before the denied read may have run.
        Some(_) if has_commands => Err(Error::UnknownOutcome),
        Some(denial) => Err(denial.into()),
        None => Ok(reply),
    }
}

/// The denial in an answer, if there is one.
fn denied(answer: &Answer) -> Option<Denial> {
    match answer {
        Answer::Denied(denial) => Some(*denial),
        Answer::Many(answers) => answers.iter().find_map(denied),
        Answer::Value(_) | Answer::Item(_) | Answer::Page(_) | Answer::Collection(_) => None,
    }
}
