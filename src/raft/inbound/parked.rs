//! Sends a member the outcome of an attempt that this leader has parked.
//!
//! The message only saves time. If it is lost, the member's log tells the outcome: it has the tag of an attempt that was served,
//! and gets a fence for any other.

use std::sync::Arc;

use tokio::time::{Duration, sleep};

use super::member::MemberHandles;
use crate::engine::commands::{Replies, Turn};
use crate::model::{Fence, Tag};
use crate::platform::boxed::boxed;
use crate::raft::WriteError;
use crate::raft::peer::message::{Accepted, PeerRequest, PeerResponse, Unparked, encode_replies};
use crate::raft::pending::RoundReceiver;

const TIMEOUT: Duration = Duration::from_secs(1);

/// Full disks may refuse the entry of a fence, so it is repeated after this time.
const FENCE_RETRY_DELAY: Duration = Duration::from_secs(1);

pub(super) async fn respond(
    leader: Arc<MemberHandles>,
    member: u64,
    (turn, tag): (Turn, Tag),
    later: RoundReceiver,
) {
    let replies = match later.await {
        Ok(Ok(evaluated)) => evaluated.replies,
        // A new attempt has replaced this one, or the log decides.
        Err(_) | Ok(Err(WriteError::UnknownOutcome)) => return,
        Ok(Err(_)) => Replies::default(),
    };
    // Each waiting client has this task, so it stays small until then.
    boxed(send(&leader, member, (turn, tag), replies)).await;
}

async fn send(leader: &MemberHandles, member: u64, (turn, tag): (Turn, Tag), replies: Replies) {
    let Tag { sender, sequence, term } = tag;
    let Some(handle) = leader.roster.handle(member) else { return };
    let request = PeerRequest::Unparked(Unparked { sender, sequence, replies: encode_replies(&replies) });
    let response = handle.ask(request, TIMEOUT).await;
    if replies.len() > 0 || matches!(response, Ok(PeerResponse::Accepted(Accepted { is_accepted: true }))) {
        return;
    }
    let MemberHandles { batcher, replica, disks, .. } = leader;
    replica.lines.change(|lines| lines.end_offer(&turn));
    while response.is_err() && batcher.term() == Some(term) {
        let may_be_refused = !disks.are_open();
        batcher.fence(Fence { sender, sequence });
        if !may_be_refused {
            return;
        }
        sleep(FENCE_RETRY_DELAY).await;
    }
}
