//! The cluster page: the members, their changes, and the settings that they share.

mod amount;
mod change;
mod members;
mod page;
mod placement;
mod recovery;
mod settings;
mod shards;

pub(super) use change::{add, configure, confirm, promote, remove, transfer};
pub(super) use page::show;
