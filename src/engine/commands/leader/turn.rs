//! [`Turn`]: the place of a blocked client among those of all nodes.

use crate::model::Timestamp;

/// A blocked client. Turns sort by their start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Turn {
    /// The cluster time at which it began to wait.
    pub(crate) since: Timestamp,
    /// The boot id of its node.
    pub(crate) boot: u64,
    /// Tells the waits of that process apart.
    pub(crate) serial: u64,
    /// The cluster time of its timeout.
    pub(crate) until: Timestamp,
}

/// The leader's step after an attempt that finds no element. The numbers are part of peer messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Parking {
    /// It keeps the client's place, and replies with null. The client's node watches the keys itself.
    #[default]
    Place = 0,
    /// It may also keep the attempt, and respond to its tag once elements arrive. Version 0.7 only keeps the place.
    Attempt = 1,
    /// It keeps nothing, because the wait ends.
    Nothing = 2,
}

impl Parking {
    pub(crate) const ALL: [Parking; 3] = [Parking::Place, Parking::Attempt, Parking::Nothing];
}
