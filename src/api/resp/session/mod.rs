//! The state of connections, and the node's list of them.

mod clients;
mod denials;
mod figures;
mod listening;
mod pace;
mod pause;
mod pipeline;
mod pushes;
mod relay;
mod replies;
mod sentinel;
mod setup;
mod slow_log;
mod state;
mod subscribing;
mod undo;

pub(crate) use clients::{Client, Clients, DEFAULT_USER, Labels, Unblock};
pub(crate) use denials::Denied;
pub(crate) use figures::{Figures, Totals};
pub(crate) use listening::{Tracking, TrackingMode};
pub(crate) use pause::Pause;
pub(crate) use pipeline::is_retried;
pub(crate) use relay::{Relay, receive_invalidations};
pub(crate) use replies::Replies;
pub(crate) use sentinel::{SWITCH_MASTER, Sentinel};
pub(super) use slow_log::REDACTED;
pub(crate) use slow_log::SlowLog;
pub(crate) use state::ReadUsage;
pub use state::Usage;
pub(crate) use state::{Queue, Session, Shared, Watched, note};
pub(crate) use subscribing::Subscribing;
