//! The replies to a batch: in frames for the member that has forwarded it, and in one piece for the log.

use bytes::Bytes;
use prost::Message;

use super::batch::RepliesMessage;
use super::forward::{Forwarded, MAX_FRAME_BYTES, frames};
use crate::engine::commands::Replies;
use crate::raft::WriteError;

/// The replies to a batch, in a response to another shard and in a log entry.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ExecuteReply {
    #[prost(message, required, tag = "1")]
    replies: RepliesMessage,
    #[prost(bytes = "bytes", tag = "2")]
    bytes: Bytes,
}

impl ExecuteReply {
    pub(crate) fn encode(replies: Replies) -> ExecuteReply {
        ExecuteReply { replies: RepliesMessage::encode(&replies), bytes: replies.bytes }
    }

    pub(crate) fn decode(self) -> Option<Replies> {
        self.replies.decode(self.bytes)
    }
}

/// Splits the result of a batch into frames. The last one describes the replies.
pub(crate) fn reply_frames(transaction: u32, result: Result<Replies, WriteError>) -> Vec<Forwarded> {
    let replies = match result {
        Ok(replies) => replies,
        Err(error) => return frames(transaction, Err(error)),
    };
    let frame = |chunk| Forwarded { transaction, chunk, ..Forwarded::default() };
    let (mut all, mut rest) = (Vec::with_capacity(1), replies.bytes.clone());
    while rest.len() > MAX_FRAME_BYTES {
        all.push(frame(rest.split_to(MAX_FRAME_BYTES)));
    }
    all.push(Forwarded { replies: Some(RepliesMessage::encode(&replies)), last: true, ..frame(rest) });
    all
}

/// The replies as a log entry carries them. Apply does not read them. They have the statistics of scripts too, because
/// a follower may apply the entry before the leader's response arrives.
pub(crate) fn encode_replies(replies: &Replies) -> Bytes {
    ExecuteReply::encode(replies.clone()).encode_to_vec().into()
}

/// `None` if the entry had no space for the replies.
pub(crate) fn decode_replies(bytes: Bytes) -> Option<Replies> {
    if bytes.is_empty() {
        return None;
    }
    <ExecuteReply as Message>::decode(bytes).ok()?.decode()
}

/// Joins the frames of one batch's result.
#[derive(Default)]
pub(crate) struct ReplyParts(Vec<u8>);

impl ReplyParts {
    /// Takes the next frame, and returns the result after the last one. An invalid frame makes the outcome unknown.
    pub(crate) fn take(&mut self, frame: Forwarded) -> Option<Result<Replies, WriteError>> {
        if let Some(error) = frame.error() {
            return Some(Err(error));
        }
        self.0.extend_from_slice(&frame.chunk);
        let bytes = frame.last.then(|| Bytes::from(std::mem::take(&mut self.0)))?;
        Some(frame.replies.and_then(|replies| replies.decode(bytes)).ok_or(WriteError::UnknownOutcome))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::commands::ScriptCall;

    /// Goal: a follower counts the commands of a script also when its log has the reply first.
    #[test]
    fn the_log_has_the_statistics_of_scripts() {
        let script_calls = vec![ScriptCall { name: "incr".into(), calls: 2, failed: 1, nanos: 700 }];
        let bytes = Bytes::from_static(b"+OK\r\n");
        let replies =
            Replies { bytes, ends: vec![5], script_calls: script_calls.clone(), ..Replies::default() };
        let decoded = decode_replies(encode_replies(&replies)).expect("valid replies");
        assert_eq!(decoded.script_calls, script_calls);
    }
}
