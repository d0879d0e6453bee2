//! Responds to candidates, and to a leader that transfers its role.

use openraft::RaftMetrics;
use openraft::raft::{TransferLeaderRequest, VoteResponse};
use tokio::time::Instant;

use super::member::MemberHandles;
use crate::raft::consensus::outbound::{clocks_message, convert};
use crate::raft::peer::{Rejection, message};
use crate::raft::types::TypeConfig;

impl MemberHandles {
    pub(super) async fn vote(
        &self,
        from: u64,
        ballot: message::VoteRequest,
        is_trial: bool,
    ) -> Result<message::VoteReply, Rejection> {
        let clocks = clocks_message(self.time.clocks());
        let out_of_disk = self.disks.is_out_of_disk();
        let is_quiet = self.quiet_until.is_some_and(|until| Instant::now() < until);
        if is_quiet
            && !ballot.transfer
            && let Some(promised) = self.hard_state.promised()
        {
            tracing::info!(candidate = from, "this node does not vote so soon after its restart");
            return Ok(convert::vote_reply(&VoteResponse::new(promised, None, false), clocks, out_of_disk));
        }
        let request = convert::vote_request(ballot, self.hard_state.promised());
        let response =
            if is_trial { self.raft.pre_vote(request).await } else { self.raft.vote(request).await };
        let response = response.map_err(|_| Rejection::Stopping)?;
        if is_trial && response.vote_granted && from < self.node {
            self.hard_state.election_timer.note_yield();
        }
        Ok(convert::vote_reply(&response, clocks, out_of_disk))
    }

    /// Ends the lease of the leader. The successor campaigns once it has received the leader's last entry.
    pub(super) async fn transfer(
        &self,
        transfer: message::Transfer,
    ) -> Result<message::Transferred, Rejection> {
        let from = convert::from_vote(transfer.from);
        if self.hard_state.confirms(&from) {
            self.hard_state.election_timer.note_leader();
        }
        let mut last = transfer.last.map(convert::from_log_id);
        if transfer.to == self.node {
            let index = last.map(|id| id.index);
            let has_log = |metrics: &RaftMetrics<TypeConfig>| metrics.last_log_index >= index;
            if self.raft.wait(Some(self.lease)).metrics(has_log, "the last entry").await.is_ok() {
                // openraft would give the entry only an election timeout for its sync. The sync of the vote covers it.
                last = None;
            }
        }
        let response =
            self.raft.handle_transfer_leader(TransferLeaderRequest::new(from, transfer.to, last)).await;
        Ok(convert::transferred(&response.map_err(|_| Rejection::Stopping)?))
    }
}
