//! This node's copy of the store. It applies committed entries, and responds to their callers or settles their writes.
//!
//! ```text
//! consensus -> state -> store::Store -> replies, settlements, feed, state hashes
//! reads -> lru_sample -> the leader -> touches of the next entry
//! ```

mod applied_index;
mod entry;
mod event_feed;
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
pub(crate) use event_feed::EventFeed;
pub(crate) use flushes::{Flushes, HOLD_MS, UNDO_TIME};
pub(crate) use lru_sample::{LruSample, SAMPLE_SIZE};
pub(crate) use memento::Memento;
pub(crate) use settlement::{Settlement, Tagged};
pub(crate) use state::Replica;
pub(crate) use state_hash::{Checkpoint, Difference, HashComparison};
