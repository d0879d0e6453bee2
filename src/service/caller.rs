//! The caller of an operation, and changes of a browser's session.

use std::net::IpAddr;
use std::time::Duration;

use tokio::time::Instant;

use crate::auth::Hidden;
use crate::model::{CredentialId, Principal};

tokio::task_local! {
    /// The address of the client that the running task serves.
    static CLIENT: Option<IpAddr>;
    /// The time after which that client no longer waits, if it has sent one.
    static DEADLINE: Option<Instant>;
}

/// Runs `work` for a client that waits until `deadline`. Its operations end then, if their own timeout is later.
pub(crate) fn with_deadline<F: Future>(
    deadline: Option<Instant>,
    work: F,
) -> impl Future<Output = F::Output> {
    DEADLINE.scope(deadline, work)
}

/// The earlier of `own` and the deadline of the client.
pub(super) fn within_deadline(own: Instant) -> Instant {
    DEADLINE.try_with(|deadline| *deadline).ok().flatten().map_or(own, |deadline| deadline.min(own))
}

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
    pub fn credential(&self) -> Option<CredentialId> {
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

impl Origin {
    /// Runs `work` for the client at `address`. Operations on keys take only a principal, so the audit trail and the
    /// slow log find the address here.
    pub(crate) fn scope<F: Future>(address: Option<IpAddr>, work: F) -> impl Future<Output = F::Output> {
        CLIENT.scope(address, work)
    }

    /// The origin of the enclosing [`Origin::scope`]. Outside of one it has no address.
    pub(super) fn current() -> Origin {
        Origin { address: CLIENT.try_with(|address| *address).ok().flatten(), agent: String::new() }
    }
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
pub enum SessionChange {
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
    pub fn principal(&self) -> Principal {
        match self {
            SessionChange::Begin { session, .. } => Principal::Credential(*session),
            SessionChange::End => Principal::STRANGER,
        }
    }
}
