//! Proposes the writes that followers forward to this leader.

use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream, FuturesUnordered};
use tokio::time::{Duration, Instant};

use super::member::MemberHandles;
use super::parked;
use crate::model::{LogEntry, codec};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::{Context, Stages};
use crate::raft::peer::Rejection;
use crate::raft::peer::message::{
    self, Forward, Forwarded, ReadAt, TransactionTrace, bounded_frames, reply_frames,
};
use crate::raft::pending::WriteOptions;
use crate::raft::write::ForwardedWrite;

impl MemberHandles {
    /// Proposes forwarded transactions as the leader.
    pub(super) fn forward(
        self: &Arc<Self>,
        from: u64,
        forward: Forward,
    ) -> Result<BoxStream<'static, Forwarded>, Rejection> {
        let Ok(LogEntry { level, transactions, .. }) = codec::decode(&forward.entry) else {
            return Err(Rejection::Malformed);
        };
        // The sender may have applied a raise of the level before this leader. An entry of the old level cannot
        // hold commands of the new one, and no node could ever apply it.
        if level > self.replica.level() {
            return Err(Rejection::Level);
        }
        let mut reads = vec![Vec::new(); transactions.len()];
        for ReadAt { transaction, before, query } in &forward.reads {
            let place = reads.get_mut(*transaction as usize).ok_or(Rejection::Malformed)?;
            place.push((*before as usize, query.query().ok_or(Rejection::Malformed)?));
        }
        let mut traces = vec![None; transactions.len()];
        for TransactionTrace { transaction, context } in &forward.traces {
            // An invalid trace context is ignored.
            if let Some(place) = traces.get_mut(*transaction as usize) {
                *place = Context::from_bytes(context);
            }
        }
        let now = Instant::now();
        let left_ms = forward.left_ms.into_iter().chain(std::iter::repeat(0));
        let writes = transactions.into_iter().zip(reads).zip(traces).zip(left_ms).enumerate();
        let writes = writes.map(|(place, (((transaction, reads), trace), left_ms))| ForwardedWrite {
            transaction,
            reads,
            tag: forward.tags.as_ref().and_then(|tags| tags.get(place)),
            deadline: now + Duration::from_millis(left_ms),
            trace,
        });
        if !forward.batches.is_empty() {
            return self.evaluate(from, writes.zip(forward.batches));
        }
        let results = Arc::clone(&self.batcher).write_many(writes.collect());
        Ok(results.flat_map(|(place, result)| stream::iter(bounded_frames(place as u32, result))).boxed())
    }

    /// Runs forwarded batches in rounds.
    fn evaluate(
        self: &Arc<Self>,
        from: u64,
        batches: impl Iterator<Item = (ForwardedWrite, message::BatchMessage)>,
    ) -> Result<BoxStream<'static, Forwarded>, Rejection> {
        let results = FuturesUnordered::new();
        for (place, (ForwardedWrite { transaction, tag, deadline, trace, .. }, message)) in
            batches.enumerate()
        {
            let batch = Arc::new(message.decode(transaction).ok_or(Rejection::Malformed)?);
            let member = Arc::clone(self);
            let stages = trace.map(|request| Stages::of(request, "queue"));
            results.push(async move {
                let options = WriteOptions { tag, ..WriteOptions::until(deadline) };
                let attempt = batch.terms.turn.zip(tag);
                let replies = match member.batcher.evaluate(batch, &options, stages).await {
                    Ok(mut evaluated) => {
                        if let Some((attempt, later)) = attempt.zip(evaluated.later.take()) {
                            tokio::spawn(boxed(parked::respond(Arc::clone(&member), from, attempt, later)));
                        }
                        member.barrier.confirm_round(evaluated, deadline).await
                    }
                    Err(error) => Err(error),
                };
                reply_frames(place as u32, replies)
            });
        }
        Ok(results.flat_map(stream::iter).boxed())
    }
}
