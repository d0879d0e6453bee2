//! Messages about the Redis clients of another member.

use bytes::Bytes;

/// A command on the clients of a member, or invalidations for one of them.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ClientsRequest {
    /// The words of a CLIENT LIST, KILL or UNBLOCK that its sender has authorized.
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub(crate) command: Vec<Bytes>,
    #[prost(message, optional, tag = "2")]
    pub(crate) invalidations: Option<Invalidations>,
}

/// The invalidations that a client redirects to a client of another member.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Invalidations {
    /// The id of the client that tracks the keys.
    #[prost(uint64, tag = "1")]
    pub(crate) source: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) target: u64,
    /// An empty name stands for all keys.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub(crate) keys: Vec<Bytes>,
    /// Whether the source has ended the redirection by itself.
    #[prost(bool, tag = "4")]
    pub(crate) is_last: bool,
    /// Whether its node has ended it.
    #[prost(bool, tag = "5")]
    pub(crate) is_lost: bool,
}

/// The response to a [`ClientsRequest`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ClientsReply {
    /// The number of clients that the request has applied to.
    #[prost(uint64, tag = "1")]
    pub(crate) count: u64,
    /// Their lines of CLIENT LIST.
    #[prost(string, tag = "2")]
    pub(crate) lines: String,
}

/// Asks whether a client at this IP address is asking the member for its role.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Probe {
    #[prost(string, tag = "1")]
    pub(crate) address: String,
}
