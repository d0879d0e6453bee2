//! Accounts: users, their permissions, and their secrets.
//!
//! ```text
//! User        a name, a password hash, permissions
//! Credential  a session or an API token of a user: the hash of a secret, and how long it holds
//! Principal   on whose behalf a transaction or a read runs: it names a credential, never a secret
//! ```
//!
//! This floor holds no secrets: only their hashes are replicated.

mod access;
mod change;
mod credential;
mod patterns;
mod principal;
mod restrictions;
mod user;

pub(crate) use access::PermissionError;
pub use access::{Access, Grant, Permissions, Role};
pub use change::{AccountChange, Accounted, NewCredential};
pub(crate) use credential::Credential;
pub use credential::{CredentialId, CredentialKind, SecretHash};
pub(crate) use patterns::{KeyPattern, Modes, Pattern, Patterns, Shape};
pub use principal::{Denial, Principal};
pub(crate) use restrictions::{AllKeys, Channels, Reach, Restrictions};
pub(crate) use user::User;
pub use user::{PasswordHash, UserId, UserName};
