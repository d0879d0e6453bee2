//! The dry run of a transaction: what each command would do, and which entries must not be evicted for it.
//!
//! Nothing here changes the store; [`execute`](super::execute) does.

mod decide;
mod draft;
mod guard;
mod key_set;

pub(crate) use decide::{Current, Decision, decide, holds, is_use};
pub(crate) use draft::{Draft, Origin, Present, Stage, Staged};
pub(crate) use guard::Guard;
