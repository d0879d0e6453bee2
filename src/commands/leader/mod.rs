//! The state that only the leader has, for the commands that need it. None of it is replicated.

mod census;
mod context;
mod turns;
mod watchdog;

pub(crate) use census::{Census, REPORT_INTERVAL, Report};
pub(crate) use context::Leader;
pub(crate) use turns::{Turn, Turns};
pub use watchdog::ScriptConfig;
pub(crate) use watchdog::{ScriptStops, Watchdog};
