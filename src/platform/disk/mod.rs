//! The disk: the only place where Kvorum touches files.
//!
//! [`Disk`] has two implementations. [`Real`] is the file system. [`Faulty`] is a file system in memory for
//! tests, which loses unsynced data when its power is "cut". All floors above (the log, snapshots,
//! `node.json`) take an `Arc<dyn Disk>`, so a test can crash each of their steps.
//!
//! The floors above may rely on these rules, and on nothing more:
//!
//! * The bytes of a file survive a power cut once [`File::sync_data`] or [`File::sync_all`] has returned.
//!   Before that, each 512-byte sector may hold the old or the new content, in any order.
//! * A name (created, renamed, removed) survives once [`Disk::sync_dir`] of its directory has returned.
//!   Before that, each change may be lost alone. A rename is either done or not.
//! * After a failed sync the writes since the last successful one are in an unknown state, and a later sync
//!   does not save them. Never retry; stop using the file.
//!
//! Sockets have names in directories too, so this module creates them. They hold no data and are not part of
//! [`Disk`].
//!
//! This module has no buffering, no paths of its own and no policy. Those belong to its users.

mod ballast;
mod contract;
mod faulty;
mod process;
mod read_only;
mod real;
mod replace;
mod shared;
mod socket;

pub use ballast::Ballast;
pub use contract::{Disk, File, Lock, LockError, Space};
pub(crate) use contract::{is_full, is_lack_of_files};
pub use faulty::{Fault, Faulty, Operation};
pub(crate) use process::{PidFile, append_to, erase_last_arguments};
pub(crate) use read_only::ReadOnly;
pub use real::Real;
pub(crate) use real::{is_tmpfs, parent};
pub use replace::replace;
pub(crate) use replace::{TEMPORARY, publish, replace_with};
pub(crate) use shared::{
    SharedDisk, create_shared, is_own_dir, is_writable, replace_checked, restrict_umask,
};
pub(crate) use socket::{SocketName, connect_at, listen_at, listen_on};
