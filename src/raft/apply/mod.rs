//! The state machine: applies committed entries to the store, answers their callers, takes and installs
//! snapshots.
//!
//! ```text
//! openraft -> state_machine -> replica -> store::Store -> replies, removals, state hashes
//!                                  \-> snapshots
//! reads -> lru_sample -> the leader -> touches of the next entry
//! ```

mod applied_index;
mod entry;
mod feed;
mod flushes;
mod foreign;
mod lru_sample;
mod memento;
mod memory_limit;
mod readings;
mod removals;
mod replica;
mod retention;
mod round;
mod settlement;
mod snapshot_space;
mod snapshots;
mod staging;
mod state_hash;
mod state_machine;
mod stream_ends;
mod streaming;
mod take_error;
mod throttle;
mod transactions;
mod wakeups;

pub(crate) use applied_index::Applied;
pub(crate) use feed::{Compacted, FeedReader};
pub(crate) use lru_sample::{LruSample, SAMPLE_SIZE};
pub(crate) use memento::Memento;
pub(crate) use memory_limit::MemoryLimit;
pub(crate) use removals::{Gone, TrackedKey};
pub(crate) use replica::Replica;
pub(crate) use retention::{Base, Retention};
pub(crate) use settlement::{Settlement, Tagged};
pub(crate) use snapshots::{Permit as SnapshotPermit, Snapshot, SnapshotFile, Snapshots};
pub(crate) use state_hash::{Checkpoint, Difference, HashComparison};
pub(crate) use state_machine::{Raft, StateMachine};
pub(crate) use stream_ends::StreamMarks;
pub(crate) use throttle::Throttle;
pub(crate) use wakeups::{Sleeper, Wakeups};
