//! Snapshots: the store in one file, written while it changes, and found damaged if it is.
//!
//! ```text
//! data/snapshots/<index>-<term>-<leader>.snap, each 16 hex digits
//!
//! +--------+-------+-------+-- ... --+-----+------+
//! | header | block | block |         | end | mark |
//! +--------+-------+-------+-- ... --+-----+------+
//!   |        |                         |     `- 8 bytes; the file ends behind them
//!   |        |                         `- a block: totals, checksum of all bytes before it
//!   |        `- up to 64 KiB of records, LZ4 or raw, each block with two CRCs that know its place
//!   `- cluster, log position, membership, all replicated state but the entries; two CRCs
//! ```
//!
//! The layouts are drawn in `header`, `block`, `account`, `record` and `end`. The backup of several shards
//! is an `archive` of their snapshots.
//!
//! ```text
//!              build: walk, displaced entries         load_newest: the newest valid one
//! running store ------------------------------> file -----------------------------------> store
//!                                                ^  \
//!              receive, accept: from elsewhere --'   |--> verify: for tools, and before a file gets its name
//!                                                    |--> Rewrite: the first snapshot of another cluster
//!                                                    `--> Sending: as it is, to elsewhere
//! ```
//!
//! Without space for a file, `stream` feeds a [`Sending`] directly from the running store.
//!
//! Invariants:
//!
//! * A file gets the name of a snapshot only after it was written, synced, read back and verified. A crash at
//!   any moment leaves the existing snapshots, and at most a file with a temporary name.
//! * Every flipped bit and every truncation is found, and the error names file and offset. A caller gets
//!   nothing of a file before all of it was verified.
//! * Every slot that was in use when the snapshot began is in exactly one record, with its state at that
//!   moment.
//! * Reading needs memory for the largest possible record, whatever a file claims.
//!
//! This module does not decide when to take a snapshot or what to purge (`raft::node::compaction` does), does not
//! send one to another node (`raft::outbound` does), and does not log.

mod account;
mod archive;
mod block;
mod build;
mod contents;
mod copy;
mod cut;
mod end;
mod error;
mod folder;
mod header;
mod live;
mod load;
mod pace;
mod pipe;
mod reader;
mod record;
mod rewrite;
mod stream;
mod temporary;
mod transfer;
mod verify;
mod wire;
mod writer;

pub(crate) use archive::{Listing, archive_header, is_partition};
pub use build::{Built, Progress, build};
pub(crate) use contents::{Content, read_contents, stream_contents};
pub use error::Error;
pub(crate) use error::damage;
pub use folder::Folder;
pub(crate) use folder::{Found, is_snapshot};
pub use header::Meta;
pub(crate) use live::{DataVersion, LiveContents};
pub use load::Loaded;
pub(crate) use rewrite::AdminPassword;
pub use rewrite::{Change, Deadlines, Rewrite};
pub(crate) use stream::stream;
pub(crate) use transfer::{Receiving, Sending};
pub use verify::verify;
pub(crate) use verify::{Verified, has_shard, header, level, verify_backup, verify_upload};
