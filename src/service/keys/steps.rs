//! Runs a batch.

use super::batch::{Guesses, Planned, Step, StepDone};
use super::strings::Keys;
use crate::model::{Answer, Check, Query, Timestamp};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Reply};
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::execute::read_limit;

impl Keys {
    /// Does all steps or none. A batch that only reads is one linearizable read.
    pub(crate) async fn batch(
        &self,
        caller: &Requester,
        mut steps: Vec<Step>,
    ) -> Result<Vec<StepDone>, Error> {
        let timed = self.begin(&self.counters.batch, "batch", caller, steps.first().map(Step::key));
        let context = &timed.context;
        self.shards.check_slots(steps.iter().map(|step| step.key().placed()))?;
        if steps.iter().any(|step| matches!(step, Step::Check(Check { value: Some(_), .. }))) {
            boxed(self.shards.check_floor(context.deadline)).await?;
        }
        let first_key = steps.first().map(Step::key).cloned();
        let mut guesses = self.guess(context, &steps).await?;
        let (plan, reply) = loop {
            let kept = if guesses.is_empty() { Vec::new() } else { steps.clone() };
            let mut planned = Planned::new(&caller.principal, steps, &guesses)?;
            planned.require_strings();
            let only_reads = planned.only_reads();
            let Planned { plan, transaction, reads } = planned;
            let reply = if only_reads {
                let query = Query::Many(reads.into_iter().map(|(_, query)| query).collect());
                let answers = self.many(context, &query, Consistency::Linearizable).await?;
                Reply { outcomes: Vec::new(), answers: answers.0, failed_check: None, now: answers.1 }
            } else {
                self.router.write(context, transaction, reads).await?
            };
            // A wrong guess changed nothing: try the corrected one.
            if !plan.corrects(&reply, &mut guesses) {
                break (plan, reply);
            }
            steps = kept;
        };
        for answer in &reply.answers {
            self.counters.looked_up(!matches!(answer, Answer::Value(None)));
        }
        match (plan.results(reply, self.node.max_value_bytes()), first_key) {
            (Err(Error::OutOfMemory(_)), Some(key)) => Err(self.full_store(&key)),
            (results, _) => results,
        }
    }

    /// As [`Keys::batch`], for a response of one message: a batch that only reads has the limit too. Its results are
    /// measured, because they may come from another shard.
    pub(crate) async fn bounded_batch(
        &self,
        caller: &Requester,
        steps: Vec<Step>,
    ) -> Result<Vec<StepDone>, Error> {
        let only_reads = steps.iter().all(|step| matches!(step, Step::Get(_) | Step::Check(_)));
        let done = self.batch(caller, steps).await?;
        if only_reads {
            let length = |done: &StepDone| match done {
                StepDone::Get(Some(entry)) => entry.value.len() as u64,
                _ => 0,
            };
            read_limit::check(done.len(), done.iter().map(length))?;
        }
        Ok(done)
    }

    /// Guesses which keys of additions with a time to live are present, from this node's state.
    async fn guess(&self, context: &Context<'_>, steps: &[Step]) -> Result<Guesses, Error> {
        let counters = steps.iter().enumerate().filter_map(|(at, step)| match step {
            Step::Incr { key, ttl: Some(_), .. } => Some((at, Query::Describe(key.clone()))),
            _ => None,
        });
        let (places, queries): (Vec<_>, Vec<_>) = counters.unzip();
        if places.is_empty() {
            return Ok(Guesses::new());
        }
        let (answers, _) = self.many(context, &Query::Many(queries), Consistency::Stale).await?;
        let is_there = answers.iter().map(|answer| !matches!(answer, Answer::Item(None)));
        Ok(places.into_iter().zip(is_there).collect())
    }

    async fn many(
        &self,
        context: &Context<'_>,
        query: &Query,
        consistency: Consistency,
    ) -> Result<(Vec<Answer>, Timestamp), Error> {
        let read = self.read(context, query, consistency, true).await?;
        match read.answer {
            Answer::Many(answers) => Ok((answers, read.now)),
            _ => Err(Error::unexpected("the answer to a batch")),
        }
    }
}
