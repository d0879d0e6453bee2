//! The limits of watches, and the monitor that watchers and subscribers share.

mod config;
mod monitor;

pub(crate) use config::WatchConfig;
pub(super) use monitor::{Registration, Watchers};
