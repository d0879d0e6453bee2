//! openraft's type parameters, and the encoding of raft entries for the log and for peers.

pub(crate) mod entry_codec;
mod mpsc;
mod role_changes;
mod runtime;
pub(crate) mod type_config;
mod watch;

pub(crate) use entry_codec::{decode_membership, encode_membership, from_record, to_record};
pub(crate) use role_changes::RoleChanges;
pub(crate) use type_config::{
    Entry, GROUP, GroupId, LogId, Payload, SnapshotMeta, StoredMembership, TypeConfig, Vote,
    committed_leader, from_wal, to_wal, vote_from_wal, vote_to_wal,
};
