//! The event feed: the changes of recent log entries, for readers that follow them.
//!
//! ```text
//! apply --push--> ring  [entry 41][entry 42][entry 45]     oldest entries are dropped at the limit
//!           |            ^ floor             ^ reader      a reader is only a position
//!           |--copy--> lanes, with the events of protected keys
//!           '--wake--> parked readers, by key prefix
//! ```
//!
//! Invariants:
//!
//! * The ring has the events of every applied entry from `floor` on. A reader before `floor` gets [`Compacted`],
//!   unless one lane has all its keys.
//! * An entry is pushed whole, before its index counts as applied. So the feed has everything that a read barrier
//!   has waited for.
//! * A reader that has caught up is parked. The first entry with a key of its prefix wakes it and becomes its position.
//!   So writes to other keys cost it nothing, and never push it out of the ring.
//! * Apply never waits for a reader.
//! * A position carries the stamp of an entry at or after the last one that it has seen. So [`stamps`] can tell one of a lost log.
//!
//! The feed is in no snapshot. A start fills it from the log that it replays. The lanes also outlast a clean stop
//! in the [memento](crate::raft::replica::Memento).

mod lanes;
mod parked;
mod reader;
mod removals;
mod ring;
mod stamps;
mod stream_ends;
#[cfg(test)]
mod tests;
mod wakeups;

pub(crate) use lanes::SavedLane;
pub(crate) use reader::FeedReader;
pub(crate) use removals::{Gone, Noted, Record, Removals, SavedRemovals, TrackedKey};
pub(crate) use ring::{Compacted, Feed};
pub(crate) use stream_ends::{StreamEnds, StreamMarks};
pub(crate) use wakeups::{Sleeper, Wakeups};
