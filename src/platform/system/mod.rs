//! The choices that a node leaves to the operating system: random ids, and when each thread runs.
//!
//! In an ordinary build these are the items of std, tokio and parking_lot. With `--cfg replay`, which only
//! `cargo replay` sets, the seed of a simulation makes the choices instead. Secrets never come from here.

mod ids;
#[cfg(not(replay))]
mod real;
#[cfg(replay)]
pub mod replay;

pub(crate) use ids::random_id;
#[cfg(not(replay))]
pub(crate) use real::{Condvar, Instant, fill_random, join, origin, spawn_blocking, spawn_thread};
#[cfg(replay)]
pub(crate) use replay::{Condvar, Instant, fill_random, join, origin, spawn_blocking, spawn_thread};
