//! The commands on keys and values, by family.

mod bits;
mod database;
mod dump;
mod expiry;
mod families;
mod generic;
mod geo;
mod hash;
mod keyed;
mod list;
mod object;
mod set;
mod sort;
mod sorted_set;
mod stream;
mod string;
mod undo;

pub(crate) use bits::hyperloglog::{cardinality, hyperloglog_registers};
pub(super) use families::FAMILIES;
pub(crate) use undo::{Conflict, Offer, Verdict, VictimRequest};
