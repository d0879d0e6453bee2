//! The state that only the leader has, for the commands that need it. None of it is replicated.

mod calls;
mod census;
mod context;
mod tap;
mod turn;
mod watchdog;

pub(crate) use calls::{ScriptCall, ScriptCalls};
pub(crate) use census::{Census, REPORT_INTERVAL, Report};
pub(crate) use context::{InfoSource, Leader, Precedence, stopped};
pub(crate) use tap::Tap;
pub(crate) use turn::{Parking, Turn};
pub(crate) use watchdog::{ScriptConfig, ScriptLimits, ScriptStops, Watchdog};
