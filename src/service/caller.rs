//! The caller of an operation, and changes of a browser's session.

use std::net::IpAddr;
use std::time::Duration;

use crate::model::{CredentialId, Principal};
use crate::platform::auth::Hidden;

/// A caller and the origin of the request.
#[derive(Clone, Debug, Default)]
pub struct Caller {
    /// The principal.
    pub principal: Principal,
    /// The origin.
    pub origin: Origin,
}

impl From<Principal> for Caller {
    /// A caller on this machine: no address is known.
    fn from(principal: Principal) -> Caller {
        Caller { principal, origin: Origin::default() }
    }
}

impl Caller {
    /// The session or token of the caller, if any.
    pub(crate) fn credential(&self) -> Option<CredentialId> {
        match self.principal {
            Principal::Credential(id) => Some(id),
            _ => None,
        }
    }
}

/// The origin of a request: for throttling, the audit trail and the list of sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// The address of the client, if it has one.
    pub address: Option<IpAddr>,
    /// The client's user agent.
    pub agent: String,
}

/// A request as its client sent it to a reverse proxy. The HTTP listener attaches this for the API and the dashboard.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forwarded {
    /// The address of the client, if a trusted proxy reports it.
    pub(crate) client: Option<IpAddr>,
    /// The public host and port, if a trusted proxy reports them.
    pub(crate) host: Option<String>,
    /// Whether a trusted proxy reports HTTPS.
    pub(crate) is_https: bool,
    /// The prefix of all public paths, such as `/kv`, or empty. It needs no escaping in HTML, JSON or headers.
    pub(crate) base_path: String,
}

/// A change of a browser's session.
#[derive(Clone, Debug)]
pub(crate) enum SessionChange {
    /// The browser gets this session.
    Begin {
        /// The session.
        session: CredentialId,
        /// The token for its requests.
        token: Hidden<String>,
        /// How long it keeps the token; until closed if absent.
        keep: Option<Duration>,
    },
    /// The session ends.
    End,
}

impl SessionChange {
    /// The browser's principal from now on.
    pub(crate) fn principal(&self) -> Principal {
        match self {
            SessionChange::Begin { session, .. } => Principal::Credential(*session),
            SessionChange::End => Principal::STRANGER,
        }
    }
}
