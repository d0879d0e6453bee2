//! Commits the entries that the leader proposes: with the other members through openraft, or alone.

mod committer;
pub(crate) mod outbound;
mod sole;
mod state_machine;

pub(crate) use committer::Committer;
pub(crate) use state_machine::{Raft, StateMachine};
