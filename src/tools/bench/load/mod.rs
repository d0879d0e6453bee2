//! The requests of a run: their operations, keys and values. They depend only on the seed.

mod mix;
mod random;
mod workload;
mod zipf;

pub(crate) use mix::{Mix, Operation};
pub(crate) use workload::{Request, Workload};
