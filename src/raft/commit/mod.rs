//! Commits the entries that the leader proposes: with the other members through openraft, or alone.

mod committer;
mod sole;

pub(crate) use committer::Committer;
