//! Accounts: identifies callers, and manages users, sessions and tokens.
//!
//! ```text
//! front-end --secret or password-----> identify --Principal--> every operation --> raft, store: allowed?
//!           <--SessionChange---------- login, logout, register
//! ```
//!
//! A principal only names an entry of the replicated state. The store looks up its permissions there for each read and
//! command. [`access`](super::access) asks earlier only to keep refused transactions out of the log.
//!
//! Invariants: passwords are hashed before they are proposed, few at a time, and away from the threads that serve
//! clients. Guessing gets slower. An answer and its duration never tell whether name or password was wrong.
//!
//! Only the accounts are replicated. Each node has its own throttling and counts ([`logins`](super::logins)) and its
//! own audit trail.

mod acl;
mod acl_file;
mod acl_passwords;
mod acl_permissions;
mod acl_rules;
mod admin_password;
mod credentials;
mod declared;
mod default_user;
mod first_admin;
mod identity;
mod login;
mod users;
mod views;
mod withdrawn;

#[cfg(test)]
mod tests;

pub(crate) use acl_rules::AclUser;
pub(crate) use admin_password::AdminPassword;
pub(crate) use credentials::NewToken;
pub(crate) use identity::Identity;
pub(crate) use login::{Accounts, Credentials, Door};
pub(crate) use users::{NewUser, UserChange};
pub(crate) use views::{CredentialView, Me, UserView};
