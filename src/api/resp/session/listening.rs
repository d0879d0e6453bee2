//! The state of a connection that subscribes or tracks keys.

use super::relay::Relay;
use crate::platform::net::Busy;
use crate::service::Listener;

/// A connection in the hub.
pub(crate) struct Listening {
    pub(crate) listener: Listener,
    pub(crate) tracking: Option<Tracking>,
    /// Set while it redirects invalidations to a client of another member.
    pub(crate) relay: Option<Relay>,
    /// Keeps the idle timeout away.
    pub(super) _busy: Busy,
}

/// The options of CLIENT TRACKING.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tracking {
    pub(crate) mode: TrackingMode,
    /// The connection that gets the invalidations.
    pub(crate) redirect: Option<u64>,
    /// With NOLOOP, the origin of the connection's writes.
    pub(crate) origin: Option<u64>,
    /// CLIENT CACHING, until the next command.
    pub(crate) caching: Option<bool>,
}

/// The keys that a client gets invalidations for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum TrackingMode {
    /// All that it reads.
    #[default]
    Reads,
    /// Those that it reads after CLIENT CACHING YES.
    OptIn,
    /// Those that it reads, unless after CLIENT CACHING NO.
    OptOut,
    /// All with its prefixes.
    Broadcast,
}
