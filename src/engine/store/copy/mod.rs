//! Copies a store while writes go on, and makes a checked store from the records.

mod cut;
mod held;
mod invalid;
mod loader;
mod parts;
mod tally;

pub(crate) use cut::{Cut, lend};
pub use cut::{CutActive, RecordRef, Side, Walk};
pub(crate) use held::Held;
pub use invalid::Invalid;
pub use loader::Loader;
pub(crate) use parts::{Assembler, Part, lent_parts, parts, shift_part};
pub(crate) use tally::Tally;
