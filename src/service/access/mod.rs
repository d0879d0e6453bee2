//! Checks the rights of callers, and records what they do. Nothing here writes to the log.

mod audit;
mod authorizer;
mod configured;

pub(crate) use audit::AuditTrail;
pub(crate) use authorizer::Authorizer;
pub(super) use configured::ConfiguredUsers;
pub(super) use configured::Forms;
pub(crate) use configured::{DeclaredUser, DeclaredUsers};
