//! Applies the changes of files to the running cluster: `cluster.settings_file`, the admin's password, and `auth.users_dir`.
//!
//! Each member has its own copies, which change at different times. A member therefore applies only what has changed in its
//! own file since it last looked, and keeps a record of that in its data directory. So a restart undoes no
//! setting and no password of the admin. It does apply the declared users again.

mod files;
mod password;
mod reverts;
mod settings;
mod users;

pub(super) use files::Followed;
pub(super) use users::FollowedUsers;
