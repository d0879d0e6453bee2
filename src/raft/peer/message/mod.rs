//! The messages that members send to each other: Protocol Buffers over gRPC and framed connections.
//!
//! There is one service, `kvorum.Peer`, with four methods:
//!
//! ```text
//! Call      Request -> Response                   votes, heartbeats, membership, administration
//! Append    stream Append -> stream Appended      entries, in order; one stream to each follower
//! Install   stream SnapshotChunk -> Installed     a snapshot, front to back
//! Converse  stream StreamedRequest -> stream StreamedResponse
//!                                                 frequent ones: read indexes, confirmations, writes;
//!                                                 each has a number, and the answers come in any order
//! ```
//!
//! `Call` and `Install` run over gRPC. `Append` and `Converse` run on framed connections, and heartbeats use `Converse`.
//!
//! The [`Envelope`] names sender and receiver. It is metadata of every call and stream, so a node checks it
//! before it reads the message. Tags never change their meaning, and unknown fields are skipped.

mod batch;
mod envelope;
mod forward;
mod leader;
mod membership;
mod query;
mod replication;
mod replies;
mod tags;
mod topic;

pub(crate) use batch::*;
pub(crate) use envelope::*;
pub(crate) use forward::*;
pub(crate) use leader::*;
pub(crate) use membership::*;
pub(crate) use query::QueryMessage;
pub(crate) use replication::*;
pub(crate) use replies::*;
pub(crate) use tags::{TagsMessage, decode_reads, encode_reads};
pub(crate) use topic::Topic;

#[cfg(test)]
mod tests;
