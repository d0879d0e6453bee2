//! Converts openraft's messages to Kvorum's own, and back. It decides nothing, but it notes each commit
//! before it travels.

use std::io;

use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, ConflictHint, TransferLeaderError,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};

use crate::engine::store::StateHash;
use crate::model::Timestamp;
use crate::raft::log::HardState;
use crate::raft::peer::message;
use crate::raft::replica::Checkpoint;
use crate::raft::time::{Clocks, ClusterTime};
use crate::raft::types::{
    LogId, TypeConfig, Vote, from_record, from_wal, to_record, to_wal, type_config, vote_from_wal,
    vote_to_wal,
};
use crate::storage::wal;

/// A position in the log.
pub(crate) fn log_id(id: &LogId) -> message::LogId {
    let id = to_wal(id);
    message::LogId { term: id.term, index: id.index }
}

pub(crate) fn from_log_id(id: message::LogId) -> LogId {
    from_wal(wal::LogId { term: id.term, leader: 0, index: id.index })
}

/// A vote.
pub(crate) fn vote(vote: &Vote) -> message::Vote {
    let vote = vote_to_wal(vote);
    message::Vote { term: vote.term, node: vote.node, committed: vote.committed }
}

pub(crate) fn from_vote(vote: message::Vote) -> Vote {
    vote_from_wal(wal::Vote { term: vote.term, node: vote.node, committed: vote.committed })
}

/// The state hash of a member.
pub(crate) fn checkpoint(reported: message::Checkpoint) -> Checkpoint {
    let message::Checkpoint { index, contents, order, globals } = reported;
    Checkpoint { index, hash: StateHash { contents, order, globals } }
}

/// The state hash of this node.
pub(crate) fn from_checkpoint(Checkpoint { index, hash }: Checkpoint) -> message::Checkpoint {
    message::Checkpoint { index, contents: hash.contents, order: hash.order, globals: hash.globals }
}

/// Reads a member's report of its clocks.
pub(crate) fn clocks_from(reported: message::Clocks) -> Clocks {
    Clocks { estimate: reported.estimate_ms.map(Timestamp), wall: Timestamp(reported.wall_ms) }
}

/// The message with this node's report of its clocks.
pub(crate) fn clocks_message(clocks: Clocks) -> message::Clocks {
    message::Clocks { estimate_ms: clocks.estimate.map(|at| at.0), wall_ms: clocks.wall.0 }
}

/// A request for a vote.
pub(crate) fn vote_message(request: &VoteRequest<TypeConfig>) -> message::VoteRequest {
    message::VoteRequest {
        vote: vote(&request.vote),
        last: request.last_log_id.as_ref().map(log_id),
        transfer: request.leadership_transfer_from.is_some(),
    }
}

/// A transfer ends the lease of the leader that has begun it. The message does not name that leader, but only the leader of
/// the term before can be meant. `promised` is this node's vote.
pub(crate) fn vote_request(ballot: message::VoteRequest, promised: Option<Vote>) -> VoteRequest<TypeConfig> {
    let mut request = VoteRequest::new(from_vote(ballot.vote), ballot.last.map(from_log_id));
    request.leadership_transfer_from = promised
        .filter(|vote| ballot.transfer && vote.committed && vote.leader_id.term + 1 == ballot.vote.term);
    request
}

pub(crate) fn vote_reply(
    response: &VoteResponse<TypeConfig>,
    clocks: message::Clocks,
    out_of_disk: bool,
) -> message::VoteReply {
    message::VoteReply {
        vote: vote(&response.vote),
        granted: response.vote_granted,
        last: response.last_log_id.as_ref().map(log_id),
        clocks,
        out_of_disk,
    }
}

pub(crate) fn vote_response(verdict: message::VoteReply) -> VoteResponse<TypeConfig> {
    VoteResponse::new(from_vote(verdict.vote), verdict.last.map(from_log_id), verdict.granted)
}

/// Entries for a follower. Their bytes are shared with the log, not copied.
///
/// Every commit leaves this node in an append. This function notes it in the hard state, while no other node
/// can know of it. The follower may apply the entry before this leader does, and the leader's read barrier
/// must count it.
pub(super) fn append(
    request: &AppendEntriesRequest<TypeConfig>,
    time: &ClusterTime,
    hard_state: &HardState,
) -> message::Append {
    if let Some(commit) = &request.leader_commit {
        hard_state.note_committed(commit.index);
    }
    let entries = request.entries.iter().map(|entry| {
        let wal::Entry { id, payload } = to_record(entry);
        message::Entry { id: message::LogId { term: id.term, index: id.index }, payload, trace: Vec::new() }
    });
    message::Append {
        vote: vote(&request.vote),
        prev: request.prev_log_id.as_ref().map(log_id),
        commit: request.leader_commit.as_ref().map(log_id),
        entries: entries.collect(),
        stamp_ms: time.stamp().map(|at| at.0),
        clock_offset_ms: Some(time.voters_offset().millis()),
        quorum_lost: false,
        wants_receipt: false,
        takes_transactions: true,
    }
}

/// # Errors
/// This version cannot read the payload of an entry.
pub(crate) fn append_request(append: message::Append) -> io::Result<AppendEntriesRequest<TypeConfig>> {
    let entries = append.entries.into_iter().map(|message::Entry { id, payload, .. }| {
        let id = wal::LogId { term: id.term, leader: 0, index: id.index };
        from_record(wal::Entry { id, payload })
    });
    Ok(AppendEntriesRequest {
        vote: from_vote(append.vote),
        prev_log_id: append.prev.map(from_log_id),
        entries: entries.collect::<io::Result<Vec<type_config::Entry>>>()?,
        leader_commit: append.commit.map(from_log_id),
    })
}

pub(crate) fn appended(
    result: &AppendResult<TypeConfig>,
    clocks: Option<message::Clocks>,
) -> message::Appended {
    let mut appended = message::Appended { clocks, ..message::Appended::default() };
    match result {
        Ok(matching) => appended.matching = matching.as_ref().map(log_id),
        Err(AppendError::Conflict { log_id: id, hint }) => {
            appended.conflict = Some(log_id(id));
            let ids = hint.as_ref().map(|hint| hint.log_ids.iter().map(log_id).collect());
            appended.hint = ids.map(|ids| Box::new(message::ConflictHint { ids }));
        }
        Err(AppendError::HigherVote(higher)) => appended.higher = Some(vote(higher)),
    }
    appended
}

pub(crate) fn append_result(appended: &message::Appended) -> AppendResult<TypeConfig> {
    match (appended.higher, appended.conflict) {
        (Some(higher), _) => Err(AppendError::HigherVote(from_vote(higher))),
        (None, Some(id)) => {
            let ids = appended.hint.as_ref().map(|hint| hint.ids.iter().copied().map(from_log_id).collect());
            Err(AppendError::Conflict { log_id: from_log_id(id), hint: ids.map(ConflictHint::new) })
        }
        (None, None) => Ok(appended.matching.map(from_log_id)),
    }
}

pub(crate) fn transfer(request: &TransferLeaderRequest<TypeConfig>) -> message::Transfer {
    message::Transfer {
        from: vote(request.from_leader()),
        to: *request.to_node_id(),
        last: request.last_log_id().map(log_id),
    }
}

pub(crate) fn transferred(response: &TransferLeaderResponse<TypeConfig>) -> message::Transferred {
    let (higher, last) = match response {
        Ok(()) => return message::Transferred { accepted: true, vote: None, last: None },
        Err(TransferLeaderError::VoteChanged { actual, .. }) => (Some(vote(actual)), None),
        Err(TransferLeaderError::LogNotFlushed { actual, .. }) => (None, actual.as_ref().map(log_id)),
    };
    message::Transferred { accepted: false, vote: higher, last }
}

/// The result of the transfer that `request` asked for.
pub(super) fn transfer_response(
    answer: message::Transferred,
    request: &TransferLeaderRequest<TypeConfig>,
) -> TransferLeaderResponse<TypeConfig> {
    match answer {
        message::Transferred { accepted: true, .. } => Ok(()),
        message::Transferred { vote: Some(actual), .. } => Err(TransferLeaderError::VoteChanged {
            expected: *request.from_leader(),
            actual: from_vote(actual),
        }),
        message::Transferred { last, .. } => Err(TransferLeaderError::LogNotFlushed {
            expected: request.last_log_id().copied(),
            actual: last.map(from_log_id),
        }),
    }
}
