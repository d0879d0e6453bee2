//! Applies the changes of two files to the running cluster: `cluster.settings_file`, and the admin's password.
//!
//! Each member has its own copies, which change at different times. A member therefore applies only what has changed in its
//! own file since it last looked, and keeps a record of that in its data directory. So a restart undoes nothing.

mod files;
mod password;
mod settings;
mod users;

pub(super) use files::Followed;
pub(super) use users::FollowedUsers;
