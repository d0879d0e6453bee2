//! The state that all watches of a node share: their limits, and the monitor.

mod config;
mod monitor;

pub use config::WatchConfig;
pub(super) use monitor::{Registration, Watchers};
