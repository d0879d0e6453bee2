//! The side of a node that openraft calls, and the commit of the entries that the leader proposes.
//!
//! ```text
//! committer --+-- openraft --> outbound ~~> other members
//!             |       '------> state_machine --> replica
//!             '-- sole: a node without peers appends and applies by itself
//! ```

mod committer;
mod core;
pub(crate) mod outbound;
mod sole;
mod state_machine;

pub(crate) use self::core::Core;
pub(crate) use committer::Committer;
pub(crate) use state_machine::{Raft, StateMachine};
