//! The state that all waiting clients of a node share: the limits and the monitor of watches, and the patrol.

mod config;
mod monitor;
mod own_pops;
mod patrol;

pub use config::WatchConfig;
pub(super) use monitor::{Registration, Watchers};
pub(crate) use own_pops::{Fate, MAX_REPORTED, OpenPop, OwnPops};
pub(super) use patrol::{Conditions, Patrol};
