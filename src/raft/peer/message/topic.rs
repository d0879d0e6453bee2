//! [`Topic`]: the calls between members that belong to the service. Raft carries their bytes, and does not read them.

use bytes::Bytes;
use prost::Message;

use super::leader::Accepted;
use super::replication::{PeerRequest, PeerResponse};

/// The kind of a call that the service responds to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// The samples and the logs of a member.
    Stats,
    /// Whether a client asks a member for its role. The response is an [`Accepted`].
    Probe,
    /// The Redis clients of a member.
    Clients,
}

impl Topic {
    pub(crate) fn request(self, bytes: Bytes) -> PeerRequest {
        match self {
            Topic::Stats => PeerRequest::StatsRequest(bytes),
            Topic::Probe => PeerRequest::Probe(bytes),
            Topic::Clients => PeerRequest::ClientsRequest(bytes),
        }
    }

    pub(crate) fn response(self, bytes: Bytes) -> PeerResponse {
        match self {
            Topic::Stats => PeerResponse::StatsReply(bytes),
            Topic::Probe => PeerResponse::Accepted(Accepted::decode(bytes).unwrap_or_default()),
            Topic::Clients => PeerResponse::ClientsReply(bytes),
        }
    }

    /// The reverse of [`Topic::response`]. `None` for the response to another call.
    pub(crate) fn bytes_of(self, response: PeerResponse) -> Option<Bytes> {
        match (self, response) {
            (Topic::Stats, PeerResponse::StatsReply(bytes))
            | (Topic::Clients, PeerResponse::ClientsReply(bytes)) => Some(bytes),
            (Topic::Probe, PeerResponse::Accepted(accepted)) => Some(accepted.encode_to_vec().into()),
            _ => None,
        }
    }
}
