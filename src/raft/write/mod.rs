//! The path of a write into the log: the leader packs and proposes it, every other node forwards it to the
//! leader.

mod batcher;
mod brief;
mod fences;
mod forwardable;
mod forwarded;
mod forwarder;
mod long_forward;
mod pipeline;
mod proposer;
mod queue;
mod rounds;
mod script_thread;
mod serving;
mod staging;

pub(crate) use batcher::Batcher;
pub(crate) use forwardable::Write;
pub(crate) use forwarded::ForwardedWrite;
pub(crate) use forwarder::Forwarder;
pub(crate) use long_forward::forward_long;
