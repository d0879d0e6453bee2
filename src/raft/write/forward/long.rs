//! Forwards a batch that exceeds a message to the leader, in [pieces](crate::raft::peer::Joiner).
//!
//! It does not pass the queue of the [`Forwarder`](crate::raft::write::Forwarder), so it delays no other write on its way.

use std::iter::once;
use std::sync::Arc;

use futures_util::StreamExt;
use tokio::time::{Instant, timeout_at};

use super::forwardable::Forwardable;
use super::forwarder::time_for_leader;
use crate::engine::commands::{Batch, Replies};
use crate::engine::store::Fault;
use crate::model::Level;
use crate::raft::consensus::outbound::PeerHandle;
use crate::raft::peer::message::{Forward, ReplyParts, StreamedRequest, TagsMessage};
use crate::raft::peer::{CallError, Rejection};
use crate::raft::pending::WriteOptions;
use crate::raft::{WriteError, run_long};

/// Sends the batch once, and waits for its replies until the deadline.
pub(crate) async fn forward_long(
    leader: PeerHandle,
    batch: Arc<Batch>,
    level: Level,
    options: &WriteOptions<'_>,
) -> Result<Replies, WriteError> {
    let message = run_long(|| Forwardable::message(vec![Arc::clone(&batch)], level));
    let left = time_for_leader(options.deadline, Instant::now());
    let forward = Forward {
        left_ms: vec![left.as_millis() as u64],
        tags: TagsMessage::encode(once(options.tag)),
        ..message
    };
    let request = StreamedRequest { forward: Some(forward), ..StreamedRequest::default() };
    let exchange = async {
        let mut responses = match leader.link().send_long(&leader.envelope, request, left / 2).await {
            Ok(responses) => responses,
            Err(CallError::Refused(Rejection::Malformed)) => return Err(WriteError::TooLarge),
            Err(_) => return Err(WriteError::NoLeader),
        };
        let mut parts = ReplyParts::default();
        while let Some(Ok(response)) = responses.next().await {
            match Rejection::named(&response.refused) {
                Some(Rejection::Memory) => {
                    return Ok(Replies::rejected(&batch, &Fault::NoSpareMemory.into()));
                }
                Some(Rejection::Slow) => return Err(WriteError::Overloaded),
                Some(_) => return Err(WriteError::NoLeader),
                None => {}
            }
            if let Some(result) = response.forwarded.into_iter().find_map(|frame| parts.take(frame)) {
                return result;
            }
        }
        Err(WriteError::UnknownOutcome)
    };
    timeout_at(options.deadline, exchange).await.unwrap_or(Err(WriteError::UnknownOutcome))
}
