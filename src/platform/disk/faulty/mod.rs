//! [`Faulty`]: a disk in memory for tests. A test can cut its power at any operation, and continue with the
//! data that survives.
//!
//! Every file has two contents, as readers see it (the page cache) and as it is durable, and the list of
//! writes in between. Names work the same way. A sync makes the writes durable. [`Faulty::cut_off_at`] stops
//! the disk at one operation. [`Faulty::after_power_cut`] then draws the surviving data from a seed:
//!
//! ```text
//!   live     ###########bbbbbbbbbbbbbcccc     writes b and c are not synced
//!   durable  ###########
//!   image    ###########bbbb....bbbbcc..     each 512-byte sector: after none, some or all of the writes
//! ```
//!
//! * Each unsynced sector is kept or lost on its own, in any order. A sector with several writes may hold any
//!   version.
//! * Each change of a name (create, rename, remove) without a later [`crate::platform::disk::Disk::sync_dir`] is kept
//!   or lost on its own.
//! * After a failed sync its writes are no longer tracked: a later sync reports success and does not save
//!   them.
//! * [`Faulty::after_kill`] is the milder case: the process dies, the page cache stays, and unsynced writes
//!   stay unsynced.
//!
//! It does not model wear, latency or bit rot. Tests change bytes with [`Faulty::put`].

mod double;
mod inode;
mod state;

pub use double::Faulty;
pub use state::{Fault, Operation};
