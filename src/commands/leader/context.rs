//! The leader, as the commands of one batch see it.

use tokio::time::Instant;

use super::census::Census;
use super::turns::Turns;
use super::watchdog::{ScriptConfig, Watchdog};
use crate::model::Listing;
use crate::store::KeyScan;

/// The leader beside the view of its round.
pub(crate) struct Leader<'a> {
    /// Lists the keys of the store, without the changes of the round.
    pub(crate) list: &'a dyn Fn(&KeyScan) -> Listing,
    pub(crate) census: &'a Census,
    pub(crate) turns: &'a Turns,
    pub(crate) watchdog: &'a Watchdog,
    pub(crate) scripts: ScriptConfig,
    /// The time at which the client of the batch stops waiting.
    pub(crate) deadline: Instant,
}
