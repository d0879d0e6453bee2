//! Remembers why keys are gone: a bounded table of recent removals, filled by apply.
//!
//! ```text
//! ledger    notes the effects of entries, and answers for a key
//! table     sets of records {hash, reason, class, author, index, at}; the hash of a key names its set
//! authors   the names of the users and tokens that the records refer to
//! ```
//!
//! The table holds hashes of keys, not keys: 64 bits under a random seed. Two keys collide once in 2^64 pairs, and only a
//! remark about an absent key would be wrong then. The table is local to this node and in no snapshot. A start fills it from
//! the [file of the last clean stop](crate::raft::replica::Memento), and from the log that it replays. A removal that the table has
//! forgotten is unknown, not denied.
//!
//! Apply notes removals under the store's lock. So a reader that finds a key absent can ask why, and gets
//! that removal or a later one.
//!
//! A FLUSHALL has no list of keys, because its work is bounded. Its keys are noted while the old keyspace is
//! freed. If a snapshot was under way, it owns the old keyspace, and the keys are not noted. Of very many
//! keys only the most recent are noted. Until all of them are noted, an older record may describe a former
//! life of its key, so the table does not return it.
//!
//! A swap of two databases, a snapshot from the leader and a hash slot from another shard have no list of keys either. The
//! table returns no earlier record of their keys.
//!
//! WATCH asks whether a missing key has left since some entry. The answer is yes if the table may have forgotten that. So
//! that a busy store does not fail every slow transaction, the last removal of a tracked key is never forgotten.

mod authors;
mod ledger;
mod table;
#[cfg(test)]
mod tests;

pub(crate) use ledger::{Gone, Noted, Removals, SavedRemovals, TrackedKey};
pub(crate) use table::Record;
