//! The pages on accounts: the login, one's own sessions and tokens, all users, and the audit trail.

mod access;
mod audit;
mod door;
mod own;
mod users;

pub(super) use audit::audit;
pub(super) use door::{ask_in, log_in, log_out, login, register, sign_up};
pub(super) use own::{change_password, create_token, revoke, revoke_others, show};
pub(super) use users::{add, change, confirm, remove, users};
