//! The state of connections, and the node's list of them.

mod clients;
mod figures;
mod listening;
mod pace;
mod pause;
mod pipeline;
mod pushes;
mod replies;
mod sentinel;
mod state;

pub(crate) use clients::{Client, Clients, DEFAULT_USER, Unblock};
pub(crate) use figures::Figures;
pub(crate) use listening::{Tracking, TrackingMode};
pub(crate) use pause::Pause;
pub(crate) use pipeline::is_retried;
pub(crate) use replies::Replies;
pub(crate) use sentinel::{SWITCH_MASTER, Sentinel};
pub(crate) use state::{Queue, Session, Shared, Watched, note};
pub use state::{ReadUsage, Usage};
