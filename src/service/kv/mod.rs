//! [`Kv`]: holds the parts of the service. Its public operations delegate to them.

mod accounts;
mod cluster;
mod figures;
mod keys;
mod parts;
mod status;
mod steering;

pub use parts::Kv;
pub use steering::{MoveStep, Reshard};
