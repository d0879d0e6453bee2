//! Runs a batch.

use tokio::time::Instant;

use super::batch::{Guesses, Planned, Step, StepDone};
use crate::model::{Answer, Level, Principal, Query, Timestamp};
use crate::raft::{Consistency, Reply};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::read_limit;

impl Kv {
    /// Does all steps or none. A batch that only reads is one linearizable read.
    pub async fn batch(&self, principal: &Principal, mut steps: Vec<Step>) -> Result<Vec<StepDone>, Error> {
        let timed = self.begin(&self.counters.batch, "batch", principal, steps.first().map(Step::key));
        self.check_slots(steps.iter().map(|step| step.key().placed()))?;
        let mut guesses = self.guess(principal, &steps, self.deadline(&timed)).await?;
        let (plan, reply) = loop {
            let kept = if guesses.is_empty() { Vec::new() } else { steps.clone() };
            let mut planned = Planned::new(principal, steps, &guesses)?;
            if self.node.level() >= Level::TYPES {
                planned.require_strings();
            }
            let only_reads = planned.only_reads();
            let Planned { plan, transaction, reads } = planned;
            let reply = if only_reads {
                let query = Query::Many(reads.into_iter().map(|(_, query)| query).collect());
                let answers =
                    self.many(principal, &query, Consistency::Linearizable, self.deadline(&timed)).await?;
                Reply { outcomes: Vec::new(), answers: answers.0, failed_check: None, now: answers.1 }
            } else {
                self.write(transaction, reads, self.deadline(&timed)).await?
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
        plan.results(reply, self.max_value_bytes())
    }

    /// As [`Kv::batch`], for a response of one message: a batch that only reads has the limit too. Its results are
    /// measured, because they may come from another shard.
    pub(crate) async fn bounded_batch(
        &self,
        principal: &Principal,
        steps: Vec<Step>,
    ) -> Result<Vec<StepDone>, Error> {
        let only_reads = steps.iter().all(|step| matches!(step, Step::Get(_) | Step::Check(_)));
        let done = self.batch(principal, steps).await?;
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
    async fn guess(
        &self,
        principal: &Principal,
        steps: &[Step],
        deadline: Instant,
    ) -> Result<Guesses, Error> {
        let counters = steps.iter().enumerate().filter_map(|(at, step)| match step {
            Step::Incr { key, ttl: Some(_), .. } => Some((at, Query::Describe(key.clone()))),
            _ => None,
        });
        let (places, queries): (Vec<_>, Vec<_>) = counters.unzip();
        if places.is_empty() {
            return Ok(Guesses::new());
        }
        let (answers, _) = self.many(principal, &Query::Many(queries), Consistency::Stale, deadline).await?;
        let is_there = answers.iter().map(|answer| !matches!(answer, Answer::Item(None)));
        Ok(places.into_iter().zip(is_there).collect())
    }

    async fn many(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<(Vec<Answer>, Timestamp), Error> {
        let read = self.read(principal, query, consistency, deadline, true).await?;
        match read.answer {
            Answer::Many(answers) => Ok((answers, read.now)),
            _ => Err(Error::unexpected("the answer to a batch")),
        }
    }
}
