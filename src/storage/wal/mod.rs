//! The write-ahead log: an append-only, segmented log. It holds bytes, positions and votes of several groups
//! in one stream.
//!
//! The log knows neither raft nor commands. Entries and votes share one order, one writer and one
//! sync. So they become durable in the order of the calls.
//!
//! ```text
//!   append, save_vote, ...        Wal: into memory at once (index, cache), and into the queue
//!            |
//!         writer                  takes the whole queue: encode, one write, one fdatasync, callbacks
//!            |
//!   0000000000000003.seg          head | GroupStates | records ............ | SegmentEnd | zeros
//!   0000000000000004.seg          head | GroupStates | records ...  X zeros               the last segment
//!   0000000000000005.seg          head | zeros                                            the spare segment
//!   closed                        the end of the log; exists while the log is closed
//! ```
//!
//! Invariants:
//!
//! * **Acknowledged is durable.** A callback gets `Ok` only after `fdatasync` returned
//!   ([`Durability::Always`]). In interval mode, a bounded time of writes is unsynced (`syncer`).
//! * **Prefix.** Recovery finds the operations up to some point: at least all acknowledged ones, in order,
//!   and none of them torn.
//! * **Damage is found.** [`Wal::open`] refuses a flipped bit, a missing or shortened file and a missing
//!   segment with [`Error::Corrupt`], which names file and offset. Only the torn end of a write that was
//!   never acknowledged is accepted.
//! * **A failure is final.** After a failed write or sync inside a segment the log accepts nothing more.
//!   Another sync would report success for data that is gone (Rebello et al., "Can Applications Recover from
//!   fsync Failures?", 2020).
//! * **A full disk does not stop the log**, nor does a lack of file descriptors. The next segment is created
//!   in advance. If there is no room for it, [`Wal::room`] reports that, and the present segment continues.
//!   Admitted bytes ([`Wal::admit`]) never exceed the bytes that are left, so votes always find room.
//! * **Old segments can be removed.** Each segment begins with the state of every group. A segment is removed
//!   only after a later synced record covers everything in it.
//!
//! The log does not limit its queue: raft limits unacknowledged entries, and [`Wal::admit`] limits appends on
//! a full disk. It does not compress or encrypt, and does not decide what to purge.
//!
//! The byte layouts are drawn in `head`, `record`, `layout` and `closed`. The rules of recovery are in
//! `survey`, `scan` and `recover`.

mod admission;
mod closed;
mod config;
mod contents;
mod error;
mod frozen;
mod head;
mod index;
mod inspect;
mod layout;
mod log;
mod read;
mod record;
mod recover;
mod replay;
mod scan;
mod segment;
mod shared;
mod spares;
mod stats;
mod survey;
mod syncer;
mod tail;
#[cfg(test)]
mod tests;
mod threads;
mod values;
mod window;
mod writer;

pub(crate) use admission::Grant;
pub use admission::{Admission, Urgency, append_bytes};
pub(crate) use closed::Closed;
pub use config::{Config, Durability};
pub use error::Error;
pub(crate) use frozen::Frozen;
pub(crate) use head::is_segment;
pub(crate) use inspect::is_of_log;
pub use inspect::{Kind, Line, inspect, is_blank, verify};
pub use log::Wal;
pub(crate) use shared::Callback;
pub use spares::{Lack, Room};
#[cfg(test)]
pub(crate) use stats::FSYNC_BOUNDS_US;
pub(crate) use stats::{Histogram, Stats};
pub(crate) use survey::Survey;
pub use values::{Entry, GroupState, Identity, LogId, Vote};
