//! Backups at a URL, against SeaweedFS and a directory.

mod commands;
mod credentials;
mod faults;
mod line;
mod mock;
mod providers;
mod reports;
mod rig;
