//! The path of a write into the log: the leader packs and proposes it, every other node forwards it to the
//! leader.
//!
//! ```text
//! forward ~~> forwarded --> batcher --> queue --> proposer --> consensus
//!                                                   '-- rounds: evaluates batches of commands first
//! ```

mod batcher;
mod brief;
mod fences;
mod forward;
mod forwarded;
mod pipeline;
mod plan;
mod proposer;
mod queue;
mod rounds;
mod script_thread;
mod serving;
mod staging;
mod waiting;

pub(crate) use batcher::Batcher;
pub(crate) use forward::{Forwarder, Write, forward_long};
pub(crate) use forwarded::ForwardedWrite;
pub(crate) use proposer::Proposer;
pub(crate) use rounds::Rounds;
