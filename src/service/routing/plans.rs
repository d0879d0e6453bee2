//! Runs routed commands on this shard. Plain reads and writes need no view and no round, as those of a connection.

use std::pin::pin;
use std::sync::Arc;

use tokio::time::Instant;

use super::keys::cover_reads;
use crate::commands::{Call, Counts, Output, Plan, Replies, Results, Terms};
use crate::model::{Answer, Command, Mode, Outcome, Query, Transaction};
use crate::raft::{Consistency, Reply};
use crate::service::error::Error;
use crate::service::execute::READ_REPLY_BYTES;
use crate::service::kv::Kv;

/// More reads than this take the way that counts the memory of their replies.
const MAX_QUERIES: usize = 1_024;

impl Kv {
    pub(super) async fn execute_planned(
        &self,
        calls: &[Call<'_>],
        terms: Terms,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Replies, Error> {
        if terms.is_ordinary() && !calls.is_empty() {
            match self.perform_plans(calls, &terms, consistency, deadline).await {
                // A view or a round finds the commands that can run.
                Ok(None)
                | Err(Error::Misrouted | Error::OutOfMemory | Error::Forbidden | Error::InvalidArgument(_)) =>
                    {}
                Ok(Some(replies)) => return Ok(replies),
                Err(error) => return Err(error),
            }
        }
        Box::pin(self.execute_here(calls, terms, consistency, (Instant::now(), deadline))).await
    }

    /// `None` if the commands need a view or a round.
    async fn perform_plans(
        &self,
        calls: &[Call<'_>],
        terms: &Terms,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Option<Replies>, Error> {
        let mut plan = Plan::new(self.max_value_bytes(), self.node.level());
        let shapes: Option<Vec<_>> =
            calls.iter().map(|call| call.spec.planner?(&call.request, &mut plan).ok()?).collect();
        let Some(shapes) = shapes.filter(|_| !plan.is_unit && !plan.commands.contains(&Command::Clear))
        else {
            return Ok(None);
        };
        let mut counts = Counts::default();
        plan.commands.iter().for_each(|command| counts.add_command(command));
        let reply = match plan.commands.is_empty() {
            true => self.read_plan(plan, terms, consistency, deadline).await?,
            false => Box::pin(self.write_plan(plan, terms, deadline)).await?,
        };
        let Some(reply) = reply else { return Ok(None) };
        counts.hits =
            reply.answers.iter().filter(|answer| matches!(answer, Answer::Value(Some(_)))).count() as u64;
        counts.misses =
            reply.answers.iter().filter(|answer| matches!(answer, Answer::Value(None))).count() as u64;
        let mut results = Results::new(reply.answers, reply.outcomes, reply.now);
        let mut output = Output::bounded(terms.protocol, usize::MAX);
        let ends = shapes.iter().map(|shape| {
            shape.render(&mut results, &mut output);
            output.end() as u32
        });
        let ends = ends.collect();
        Ok(Some(Replies { counts, ..Replies::new(output, ends) }))
    }

    /// `None` if the values are large. The store shares those, so they have taken no memory yet.
    async fn read_plan(
        &self,
        plan: Plan,
        terms: &Terms,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Option<Reply>, Error> {
        if plan.queries.len() > MAX_QUERIES {
            return Ok(None);
        }
        let query = Query::Many(plan.queries);
        let read = pin!(self.read_here(&terms.principal, &query, consistency, deadline));
        let read = self.read_with_quorum(Instant::now(), consistency, read).await?;
        if terms.is_touching {
            self.node.note_use(&read.answer);
        }
        let Answer::Many(answers) = read.answer else { return Ok(None) };
        let length = |answer: &Answer| match answer {
            Answer::Value(found) => Some(found.as_ref().map_or(0, |found| found.value.len())),
            Answer::Item(_) | Answer::Collection(_) => Some(0),
            Answer::Many(_) | Answer::Page(_) | Answer::Denied(_) => None,
        };
        let is_small =
            answers.iter().map(length).sum::<Option<usize>>().is_some_and(|bytes| bytes <= READ_REPLY_BYTES);
        Ok(is_small.then(|| Reply { outcomes: Vec::new(), answers, failed_check: None, now: read.now }))
    }

    /// `None` if nothing was written for lack of memory.
    async fn write_plan(&self, plan: Plan, terms: &Terms, deadline: Instant) -> Result<Option<Reply>, Error> {
        let reads: Vec<_> = plan.before.into_iter().zip(plan.queries).collect();
        let (principal, commands) = (terms.principal, plan.commands);
        let mut transaction = Transaction { mode: Mode::Each, principal, checks: Vec::new(), commands };
        cover_reads(&mut transaction, &reads);
        self.wait_for_leader(Instant::now()).await?;
        let reply = self.write_here(Arc::new(transaction), reads, deadline).await?;
        Ok(Some(reply).filter(|reply| reply.outcomes.iter().any(|outcome| *outcome != Outcome::OutOfMemory)))
    }
}
