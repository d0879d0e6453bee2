//! A view: the keys that commands work on, copied out of the store, with their changes on top.
//!
//! ```text
//! store --fetch--> open keys --read--> command --write--> open keys, and a mutation for the log
//! ```
//!
//! A view holds no lock. Small values are copied, and large ones are shared in O(1). Either the caller loads all keys
//! under one hold of the lock, or the view fetches each on demand from a store that does not change meanwhile.
//!
//! Invariants:
//!
//! * The mutations, applied to the store at the view's time, give the state that the view shows.
//! * Every access checks the rights of the acting principal, and that the shard serves the key.
//! * The view records the deadline of each key that it loads, and the use of each key that it reads.

mod edit;
mod entry;
mod key_map;
mod memory;
mod overlap;
mod pending;
mod pops;
mod reach;
mod read;
mod reads;
mod signals;
mod space;
mod splice;
mod state;
mod swap;
mod unit;
mod write;

pub(crate) use edit::HEAVY_ELEMENTS;
pub(crate) use entry::{Entry, Fault, Forecast, Stored, Value};
pub(super) use memory::fills_entry;
pub(crate) use space::Space;
pub(super) use space::excess;
pub(crate) use state::{Basis, Forecaster, Lookups, Reach, Source, View};
