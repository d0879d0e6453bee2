//! Commands on sets.

mod combine;
mod members;

pub(super) use combine::COMMANDS as COMBINE_COMMANDS;
pub(super) use members::COMMANDS;
