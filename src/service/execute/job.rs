//! [`Job`]: the circumstances of some commands, and the keys and the pace of their evaluation.

use tokio::time::Instant;

use crate::commands::{Call, Pace, Terms};
use crate::model::Key;
use crate::raft::{Consistency, View};

/// How some commands run.
#[derive(Clone, Copy)]
pub(crate) struct Job<'a> {
    pub(crate) terms: &'a Terms,
    pub(crate) consistency: Consistency,
    /// The arrival of the request at this node.
    pub(crate) started: Instant,
    pub(crate) deadline: Instant,
}

/// The keys that the commands declare, and the watched ones.
pub(super) fn keys(calls: &[Call<'_>], terms: &Terms) -> impl Iterator<Item = Key> {
    calls.iter().flat_map(Call::keys).chain(terms.watched.iter().map(|(key, _)| key.clone()))
}

/// A pipeline on this node pauses after much work, so that other connections get their turn.
pub(super) fn pace(view: &View<'_>, deadline: Instant) -> Pace {
    const TURN_BYTES: u64 = 64 << 20;
    match Instant::now() < deadline {
        true if view.spent_bytes() < TURN_BYTES => Pace::Go,
        true => Pace::Yield,
        false => Pace::Stop,
    }
}
