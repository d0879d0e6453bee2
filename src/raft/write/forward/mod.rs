//! Sends the writes of a follower to the leader.

mod forwardable;
mod forwarder;
mod long;

pub(crate) use forwardable::Write;
pub(crate) use forwarder::Forwarder;
pub(crate) use long::forward_long;
