//! Messages from other members: gRPC on a port of its own. Every message is checked before it reaches raft.

mod appends;
mod dispatcher;
mod framed;
mod parked;
mod server;
mod shards;
mod votes;

pub(crate) use dispatcher::{Dispatcher, MemberHandles};
pub(crate) use server::Listener;
