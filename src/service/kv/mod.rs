//! [`Kv`]: holds the parts of the service. Its methods delegate to them.

mod accounts;
mod figures;
mod keys;
mod parts;
mod status;
mod steering;

pub use parts::Kv;
pub use steering::{MoveStep, Reshard};
