//! The options for the load of `bench`: operations and their weights, lengths, times.
//!
//! `arguments` needs these types and `bench` needs `arguments`, so they are a floor of their own below both.

mod mix;
mod random;
mod units;

pub(super) use mix::{Mix, Operation};
pub(super) use random::{Random, scatter, seeded};
pub(super) use units::{Lengths, Time};
