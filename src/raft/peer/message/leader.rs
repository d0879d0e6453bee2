//! Requests about state that only the leader has, and that is not in the log.

use bytes::Bytes;

use crate::engine::commands::Report;
use crate::model::Scope;

/// A [`Report`] of the sender's subscribers.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Subscribers {
    #[prost(uint64, tag = "1")]
    sequence: u64,
    #[prost(message, repeated, tag = "2")]
    counts: Vec<SubscriberCount>,
    /// Names the node if it belongs to another shard; else 0.
    #[prost(fixed64, tag = "3")]
    pub(crate) reporter: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
struct SubscriberCount {
    #[prost(uint32, tag = "1")]
    scope: u32,
    #[prost(bytes = "bytes", tag = "2")]
    name: Bytes,
    #[prost(uint64, tag = "3")]
    count: u64,
}

/// Ends the wait of an attempt that the leader has parked.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Unparked {
    /// These two are those of its tag.
    #[prost(fixed64, tag = "1")]
    pub(crate) sender: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) sequence: u64,
    /// As in a log entry. Without a reply among them, the attempt has not run and never will.
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) replies: Bytes,
}

/// Stops the running script.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct KillScript {}

/// Asks for a read lease.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct LeaseRequest {}

/// A read lease. The default grants none.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct LeaseGrant {
    #[prost(uint64, tag = "1")]
    pub(crate) term: u64,
    /// The last entry that may commit without the holder.
    #[prost(uint64, tag = "2")]
    pub(crate) index: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) duration_ms: u64,
}

/// Whether a request had its effect.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct Accepted {
    #[prost(bool, tag = "1")]
    pub(crate) is_accepted: bool,
}

impl From<Report> for Subscribers {
    fn from(report: Report) -> Subscribers {
        let count =
            |(scope, name, count): (Scope, Bytes, u64)| SubscriberCount { scope: scope as u32, name, count };
        Subscribers {
            sequence: report.sequence,
            counts: report.counts.into_iter().map(count).collect(),
            reporter: 0,
        }
    }
}

impl From<Subscribers> for Report {
    /// Skips the scopes that this version does not know.
    fn from(message: Subscribers) -> Report {
        let count =
            |SubscriberCount { scope, name, count }| Some((*Scope::ALL.get(scope as usize)?, name, count));
        Report { sequence: message.sequence, counts: message.counts.into_iter().filter_map(count).collect() }
    }
}
