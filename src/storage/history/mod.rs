//! History: the recent state of a node, in a database of its own below the data directory. Only this folder uses
//! sled.
//!
//! ```text
//! requests, sampler --(bounded channel; full: dropped and counted)--> keeper thread --> sled (data/history/)
//! queries -----------(the same channel, with a way back)------------^
//! ```
//!
//! Invariants: history belongs to one node and is never consensus data. Only queries wait for it. Damage to it never
//! stops the node: a database that cannot be used is set aside, and a new one begins. Its files hold no key and no value.
//!
//! It deliberately does not promise to survive a power cut, because sled's flush does not reach the disk.

mod audit;
mod config;
mod database;
mod keeper;
mod sample;
mod slow;

pub(crate) use audit::Audit;
pub(crate) use config::Config;
pub(crate) use keeper::History;
pub(crate) use sample::{Durations, FIGURES, Kind, Sample};
pub(crate) use slow::{Slow, SlowDetails};
