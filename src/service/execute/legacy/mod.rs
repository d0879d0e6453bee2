//! All that only a cluster below the latest feature level needs, and the released `Kv::edit`.
//!
//! The [`Executor`](super::Executor) enters here while `Levels::is_legacy` is true. It asks for each request, so a raise takes
//! effect at once.

mod admission;
mod draft;
mod edit;

pub use draft::{Draft, Held};
pub use edit::{Edit, Edited};
