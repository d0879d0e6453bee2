//! Stages the entry of a heavy round: proposes it in parts, and waits until its result is built.
//!
//! A read waits for every entry before its barrier. A part applies at once, and the commit only swaps the results in, so
//! no read waits for the work. The other members build while the leader does.
//!
//! The batcher proposes nothing else meanwhile. Without the commit, the parts have no effect.

use std::collections::VecDeque;

use bytes::Bytes;
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant};

use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{Round, codec};
use crate::raft::WriteError;
use crate::raft::admission::DiskSpace;
use crate::raft::consensus::Committer;
use crate::raft::pending::{Held, Proposal};
use crate::raft::replica::Replica;
use crate::storage::wal::Urgency;

/// A round that names more elements would keep reads waiting for tens of milliseconds.
const STAGED_ELEMENTS: usize = 1 << 15;

/// Parts that may be proposed and not applied.
const PARTS_IN_FLIGHT: usize = 8;

/// The time that the commit, or the error, has to reach the client.
const REPLY_TIME: Duration = Duration::from_millis(100);

/// The time at which the staging of a round is given up, because one of its writers is about to time out.
pub(super) fn deadline(held: &[Held]) -> Instant {
    let writers = held.iter().filter(|held| held.has_written);
    let first = writers.map(|held| held.deadline).min().or(held.last().map(|held| held.deadline));
    first.unwrap_or_else(Instant::now) - REPLY_TIME
}

pub(super) fn is_needed(round: &Round) -> bool {
    round.size() > MAX_ROUND_BYTES || round.element_count() > STAGED_ELEMENTS
}

/// Returns once the commit of this entry is due. After an error the entry has no effect.
pub(super) async fn stage(
    entry: Bytes,
    term: u64,
    (committer, disks, replica): (&Committer, &DiskSpace, &Replica),
) -> Result<(), WriteError> {
    let _expectation = replica.staging.expect_entry(entry.clone());
    let mut in_flight = VecDeque::new();
    for part in codec::encode_parts(entry) {
        if in_flight.len() == PARTS_IN_FLIGHT {
            applied(in_flight.pop_front()).await?;
        }
        let grant = disks.room(part.len(), Urgency::Ordinary).await?;
        let proposal = Proposal::replicated(part);
        proposal.hold(grant);
        in_flight.push_back(committer.commit_part(term, proposal).await?);
    }
    applied(in_flight).await?;
    replica.staging.built().await;
    Ok(())
}

async fn applied(parts: impl IntoIterator<Item = oneshot::Receiver<()>>) -> Result<(), WriteError> {
    for part in parts {
        part.await.map_err(|_| WriteError::NoLeader)?;
    }
    Ok(())
}
