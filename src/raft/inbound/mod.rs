//! Messages from other members: gRPC on a port of its own. Every message is checked before it reaches raft.

mod appends;
mod dispatcher;
mod forwards;
mod framed;
mod member;
mod parked;
mod server;
mod shards;
mod votes;

pub(crate) use dispatcher::Dispatcher;
pub(crate) use member::MemberHandles;
pub(crate) use server::Listener;
