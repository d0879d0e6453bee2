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
mod flushes;
mod foreign;
mod lru_sample;
mod memento;
mod readings;
mod round;
mod settlement;
mod staging;
mod state;
mod state_hash;
mod transactions;

pub(crate) use applied_index::Applied;
pub(crate) use flushes::{Flushes, HOLD_MS, UNDO_TIME};
pub(crate) use lru_sample::{LruSample, SAMPLE_SIZE};
pub(crate) use memento::Memento;
pub(crate) use settlement::{Settlement, Tagged};
pub(crate) use state::Replica;
pub(crate) use state_hash::{Checkpoint, Difference, HashComparison};
