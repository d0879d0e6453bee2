//! Runs Redis commands on this shard.
//!
//! ```text
//! plain commands    --> a plan: one read, or one transaction
//! only reads        --> read barrier, then a view of this node's store
//! writes            --> a round of the leader
//! ```
//!
//! A write cannot be repeated, so its replies need their memory first. The evaluation therefore gets a limit for
//! replies. A command that would pass it does not run, and is sent again once the client's share has grown.

use std::pin::pin;

use futures_util::TryFutureExt;

use super::executor::Executor;
use super::job::{Job, keys};
use super::plan::READ_REPLY_BYTES;
use super::read_limit;
use crate::engine::commands::{Batch, Call, Flags, Parking, Replies, Status, Terms};
use crate::platform::boxed::boxed;
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::Error;

/// Memory for replies that every batch has, and that each of its commands adds. Neither needs the budget.
const BATCH_REPLY_BYTES: usize = 16 << 10;
const COMMAND_REPLY_BYTES: usize = 64;

impl Executor {
    /// Runs this shard's part of commands that a route has placed. The replies have the counts of their operations.
    pub(crate) async fn execute_part(&self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let copied = Terms { takes_tail: false, ..job.terms.clone() };
        match self.execute_plan(calls, Job { terms: &copied, ..job }, false).await? {
            Some(executed) => Ok(executed.into_replies()),
            None => boxed(self.evaluate(calls, job)).await,
        }
    }

    /// Runs commands on a view or in a round.
    pub(crate) async fn evaluate(&self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let Job { context, consistency, .. } = job;
        let mut terms = job.terms.clone();
        let free_reply_bytes = BATCH_REPLY_BYTES + calls.len() * COMMAND_REPLY_BYTES;
        let granted = if context.try_reserve(terms.reply_bytes) { terms.reply_bytes } else { 0 };
        terms.reply_bytes = free_reply_bytes + granted;
        let mut is_local = terms.receipts.is_none()
            && terms.turn.is_none()
            && !calls.iter().any(|call| call.spec.needs_leader());
        loop {
            let replies = match is_local {
                // Both are boxed, so that no request moves a large future that it does not run.
                true => boxed(self.read_locally(context, calls, &mut terms, consistency)).await?,
                false => match boxed(self.write_commands(context, calls, &mut terms)).await {
                    Err(Error::OutOfDisk) if calls.len() > 1 && !terms.has_transaction() => {
                        return boxed(self.evaluate_without_leader(calls, job)).await;
                    }
                    result => Some(result?),
                },
            };
            match replies {
                None => is_local = false,
                Some(replies) if replies.ends.is_empty() && replies.wanted_bytes > 0 => {
                    let wanted = replies.wanted_bytes + replies.wanted_bytes / 4;
                    context.reserve(wanted).await?;
                    terms.reply_bytes = free_reply_bytes + wanted;
                }
                Some(replies) => return Ok(replies),
            }
        }
    }

    /// Replies to the first commands of a pipeline that the leader has rejected as a whole for a full disk.
    async fn evaluate_without_leader(&self, calls: &[Call<'_>], job: Job<'_>) -> Result<Replies, Error> {
        let needs_leader = calls[0].spec.needs_leader();
        let count = calls.iter().take_while(|call| call.spec.needs_leader() == needs_leader).count();
        if count == calls.len() {
            return Err(Error::OutOfDisk);
        }
        let first = &calls[..count];
        let replies = if needs_leader {
            Replies::rejected(&Batch::new(first, job.terms.clone()), &Error::OutOfDisk.into())
        } else {
            let mut terms = Terms { reply_bytes: BATCH_REPLY_BYTES, ..job.terms.clone() };
            let replies = self.read_locally(job.context, first, &mut terms, job.consistency).await?;
            replies.filter(|replies| replies.len() > 0).ok_or(Error::OutOfDisk)?
        };
        Ok(Replies { status: Status::Partial, ..replies })
    }

    /// `None` if a command reads keys that it does not declare: only a round sees those in the same state.
    async fn read_locally(
        &self,
        context: &Context<'_>,
        calls: &[Call<'_>],
        terms: &mut Terms,
        consistency: Consistency,
    ) -> Result<Option<Replies>, Error> {
        let granted = terms.reply_bytes;
        // A command without keys, such as DBSIZE, depends on all writes.
        if consistency == Consistency::Lease && calls.iter().any(|call| call.key_names().next().is_none()) {
            let barrier = pin!(async { Ok(self.node.reads().barrier(consistency, context.deadline).await?) });
            self.failover.read_with_quorum(context.started, consistency, barrier).await?;
        }
        loop {
            let mut view = {
                let view = pin!(self.view(context, || keys(calls, terms), consistency));
                self.failover.read_with_quorum(context.started, consistency, view).await?
            };
            self.node.check_absences(terms);
            terms.reply_bytes = granted.max(READ_REPLY_BYTES);
            view.spare_bytes = self.node.memory().spare_bytes();
            let replies = self.long_reads.evaluate(&mut view, calls, terms, context.deadline).await?;
            terms.reply_bytes = granted;
            if !view.take_missing().is_empty() {
                return Ok(None);
            }
            let bytes = replies.bytes.len();
            if context.try_reserve(bytes) {
                self.node.reads().note_touches(view.take_touches());
                return Ok(Some(replies));
            }
            drop((view, replies));
            read_limit::wait_to_repeat(context, bytes).await?;
        }
    }

    async fn write_commands(
        &self,
        context: &Context<'_>,
        calls: &[Call<'_>],
        terms: &mut Terms,
    ) -> Result<Replies, Error> {
        self.access.admits(&terms.principal)?;
        self.node.check_absences(terms);
        terms.takes_tail = false;
        terms.free_bytes = self.node.memory().free_bytes();
        let seat = context.requester.seat.as_ref();
        let batch = Batch::new(
            calls,
            Terms { parking: seat.map_or(terms.parking, |_| Parking::Attempt), ..terms.clone() },
        );
        self.failover.wait_for_leader(context).await?;
        let options = context.write_options();
        let write = pin!(self.node.writes().evaluate(batch, &options).map_ok(|(replies, parked)| {
            seat.into_iter().zip(parked).for_each(|(seat, parked)| *seat.lock() = Some(parked));
            replies
        }));
        if calls.iter().any(|call| call.spec.flags.has(Flags::FLUSHES)) {
            return boxed(self.audit.audited_clear(context, write, |replies| replies.counts.clears > 0))
                .await;
        }
        let replies = write.await?;
        if replies.counts.clears > 0 {
            self.audit.note_clear(context);
        }
        Ok(replies)
    }
}
