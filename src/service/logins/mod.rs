//! A node's own state about logins: its rules, failed attempts, and the hashing of passwords.
//!
//! Accounts are replicated. This state is not: each node counts for itself.

mod acl_memory;
mod attempts;
mod config;
mod passwords;
mod recent;
mod state;
mod throttle;

pub(super) use acl_memory::{AclMemory, Denials, denials_after};
pub(crate) use config::AccountsConfig;
pub(super) use state::{Logins, Verdict};
