//! The deterministic core of the key-value store, without disk, clock, network, locks or randomness.
//!
//! ```text
//! entry ── open_entry(at, touches) ── transact(transaction, reads) ... ──> Effects {outcomes, answers, removals}
//! round ── view: commands read and write copies ──> mutations ── apply_round ──> Effects
//! query ── read(now, query) ──> Answer                                      (changes nothing)
//! cut   ── begin_cut ── walk, drain_side ... ── end_cut ──> Globals + records ──> Loader ──> equal store
//! ```
//!
//! # Invariants
//! 1. Equal entries in equal order make equal stores. Nothing here depends on addresses, iteration order of maps
//!    or time.
//! 2. An entry is in exactly one slot of its database, in the index and in one list. It is in the order of deadlines
//!    if and only if it has a deadline (except while a search for victims has set it aside). Only `keyspace` changes these.
//! 3. Recencies and slots of entries are unique, and so are versions unless keys came from another shard. Revision and
//!    recency never fall.
//! 4. Accounted bytes and keys never exceed the effective limits when a transaction ends (asserted). Only a round that
//!    drains a `noeviction` store can raise these limits, by a bounded reserve. Held pops lower the limits by their cost.
//! 5. An entry whose deadline is at or before `now` is absent to every command and read. So is such a field of a
//!    hash, and a hash that has no other fields.
//! 6. No call does more than a constant amount of work beyond its own commands, touches and the evictions that its
//!    own bytes need.
//!
//! # What it does not do
//! It does not encode anything, does not know log indexes beyond the position that it puts on removals, and cannot
//! fail: a condition that does not hold is an `Outcome`.

mod accounts;
mod collection;
mod copy;
mod effects;
mod epoch;
mod events;
mod eviction;
mod execute;
mod feature;
mod fields;
mod flight;
mod flush;
mod ghosts;
mod globals;
mod hash;
mod keyspace;
mod level;
mod libraries;
mod limits;
mod ownership;
mod placement;
mod pops;
mod prebuilt;
mod read;
mod recency;
mod redelivery;
mod registry;
mod round;
mod shard;
mod sight;
mod snapshot;
mod state;
mod swap;
#[cfg(test)]
mod tests;
mod transaction;
mod undone;
mod verdict;
mod view;
mod write;

pub(crate) use accounts::{AccountTotals, Accounts, Permit, Rights};
pub(crate) use collection::{Collection, Field, Slice, Stream};
pub(crate) use copy::{Assembler, Held, Part, Tally, lent_parts, parts, shift_part};
pub use copy::{CutActive, Invalid, Loader, RecordRef, Side, Walk};
pub(crate) use effects::Circumstances;
pub use effects::{Effects, Garbage};
pub(crate) use events::{Events, Header};
pub(crate) use flight::{Footprint, Unapplied};
pub use globals::Globals;
pub(crate) use hash::{StateHash, value_hash};
pub(crate) use level::{MAX_KEYS, cost};
pub(crate) use libraries::Libraries;
pub(crate) use limits::Limits;
pub(crate) use prebuilt::Prebuilt;
pub(crate) use recency::ClassStats;
pub(crate) use registry::{MAX_PINNED_BYTES, MAX_PINNED_SCRIPTS, Registry};
pub(crate) use sight::{KeyScan, Sight};
pub use state::Store;
pub(crate) use undone::RECORD_COST as UNDO_RECORD_COST;
pub(crate) use view::{Entry, Fault, Forecaster, Lookups, Reach, Stored, Value, View};
