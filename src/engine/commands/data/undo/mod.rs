//! UNDO: brings one key back for `kvorum undo`.

mod command;
mod merge;
mod offer;

pub(super) use command::COMMANDS;
pub(crate) use offer::{Conflict, Offer, Verdict, VictimRequest};
