//! The messages with which a node reads the snapshot of another shard for a backup.

use std::time::Duration;

use bytes::Bytes;
use prost::Message;

use crate::engine::store::StateHash;
use crate::model::Timestamp;
use crate::raft::Taken;
use crate::raft::message::Id;

/// Describes a snapshot that the responder holds open. No other member has it.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct HeldBackup {
    /// Names the snapshot in later requests.
    #[prost(fixed64, tag = "1")]
    pub(crate) id: u64,
    /// The responder, and its address for peers.
    #[prost(uint64, tag = "2")]
    pub(crate) node: u64,
    #[prost(string, tag = "3")]
    pub(crate) address: String,
    /// The state as a shard in the snapshot.
    #[prost(bytes = "bytes", tag = "4")]
    pub(crate) state: Bytes,
    #[prost(message, required, tag = "5")]
    pub(crate) taken: TakenMessage,
}

/// A [`Taken`] without its duration.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct TakenMessage {
    #[prost(message, required, tag = "1")]
    cluster: Id,
    #[prost(uint64, tag = "2")]
    index: u64,
    #[prost(uint64, tag = "3")]
    term: u64,
    #[prost(uint64, tag = "4")]
    at_ms: u64,
    #[prost(uint64, tag = "5")]
    revision: u64,
    #[prost(uint64, tag = "6")]
    keys: u64,
    #[prost(uint64, tag = "7")]
    bytes: u64,
    #[prost(fixed64, tag = "8")]
    contents_hash: u64,
    #[prost(fixed64, tag = "9")]
    order_hash: u64,
    #[prost(fixed64, tag = "10")]
    globals_hash: u64,
}

/// A request about a held snapshot. The reply is a piece, which is empty unless the step reads.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct BackupRequest {
    #[prost(fixed64, tag = "1")]
    pub(crate) id: u64,
    /// Without a step, the request only keeps the snapshot open.
    #[prost(oneof = "BackupStep", tags = "2, 3")]
    pub(crate) step: Option<BackupStep>,
}

#[derive(Clone, Copy, PartialEq, prost::Oneof)]
pub(crate) enum BackupStep {
    /// Reads the piece at this offset: the next one, or the last one again.
    #[prost(uint64, tag = "2")]
    Read(u64),
    /// Closes the snapshot, and reports whether the whole backup is complete.
    #[prost(bool, tag = "3")]
    Close(bool),
}

impl TakenMessage {
    pub(crate) fn encode_taken(taken: &Taken) -> TakenMessage {
        let Taken { cluster, index, term, at, revision, keys, state_hash, bytes, .. } = *taken;
        TakenMessage {
            cluster: cluster.into(),
            index,
            term,
            at_ms: at.0,
            revision,
            keys,
            bytes,
            contents_hash: state_hash.contents,
            order_hash: state_hash.order,
            globals_hash: state_hash.globals,
        }
    }

    pub(crate) fn decode_taken(self, duration: Duration) -> Taken {
        let TakenMessage { cluster, index, term, at_ms, revision, keys, bytes, .. } = self;
        let state_hash =
            StateHash { contents: self.contents_hash, order: self.order_hash, globals: self.globals_hash };
        let (cluster, at) = (cluster.into(), Timestamp(at_ms));
        Taken { cluster, index, term, at, revision, keys, state_hash, bytes, duration }
    }
}
