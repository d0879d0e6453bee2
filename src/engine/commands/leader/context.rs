//! The leader, as the commands of one batch see it.

use std::sync::Arc;

use tokio::time::Instant;

use super::calls::ScriptCalls;
use super::census::Census;
use super::tap::Tap;
use super::watchdog::{ScriptLimits, Watchdog};
use crate::engine::commands::lua::Stop;
use crate::engine::commands::protocol::{Failure, Request};
use crate::engine::store::KeyScan;
use crate::model::{Key, Listing, Mutation};

/// Returns the text of INFO for a request. `None` if the node has stopped serving.
pub(crate) type InfoSource = Arc<dyn Fn(&Request<'_>) -> Option<String> + Send + Sync>;

/// Whether a pop of this key has to wait for blocked clients, after these mutations of its batch.
pub(crate) type Precedence<'a> = &'a dyn Fn(&Key, &[Mutation]) -> bool;

/// The leader beside the view of its round.
pub(crate) struct Leader<'a> {
    /// Lists the keys of the store, without the changes of the round.
    pub(crate) list: &'a dyn Fn(&KeyScan) -> Listing,
    /// The number of other members that have each acknowledged write, at least.
    pub(crate) copies: &'a dyn Fn() -> usize,
    pub(crate) census: &'a Census,
    pub(crate) tap: &'a Tap,
    pub(crate) precedence: Precedence<'a>,
    pub(crate) watchdog: &'a Watchdog,
    pub(crate) scripts: ScriptLimits,
    /// `None` until the node serves clients.
    pub(crate) info: Option<&'a InfoSource>,
    pub(crate) called: &'a ScriptCalls,
    /// The time at which the client of the batch stops waiting.
    pub(crate) deadline: Instant,
    /// Whether the replies of earlier batches wait for the end of this round.
    pub(crate) shares_round: bool,
}

/// Counts a script that was stopped, and returns its error.
pub(crate) fn stopped(stop: Stop, leader: &Leader<'_>) -> Failure {
    leader.watchdog.count(stop);
    leader.scripts.failure(stop)
}
