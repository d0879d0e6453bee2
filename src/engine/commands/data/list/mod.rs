//! Commands on lists.

mod end;
pub(super) mod index;
pub(super) mod pop;
pub(super) mod push;
pub(super) mod search;
