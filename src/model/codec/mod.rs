//! Encoding of log entries: one format byte, then MessagePack. Golden files in `tests/golden/entry/` hold it.
//!
//! ```text
//! entry        0x01, [level, at, touches, transactions]
//! touches      [slot, version, slot, version, ...]                  flat
//! transaction  [mode, principal, checks, commands]; from level 10 on, a deletion by prefix adds the prefix's length
//! principal    nil anonymous; from level 3 on also 0 the node, n > 0 credential n, [user, epoch] a password
//! key          its bytes; from level 4 on also [database, bytes] for the databases from 1 on
//! check        [key, condition kind, condition value]; from level 10 on also followed by a value
//! command      [1, key, value, expiry kind, expiry value, condition kind, condition value]     Set
//!              [2, key, condition kind, condition value]                                       Delete
//!              [3, key, expiry kind, expiry value, condition kind, condition value]            Expire
//!              [4, key, by]                                                                    Add
//!              [5]                                                                             Clear
//!              [6, settings]                                           nil = unchanged         Configure
//!              [7, seed high, seed low, settings]                                              Initialize
//!              [8, level]                                                                      Raise
//!              [9, name, password or nil, permissions]                                         AddUser, from level 3 on
//!              [10, user, permissions]                                                         Permit
//!              [11, user, password, epoch or nil, kept session or nil]                         SetPassword
//!              [12, user]                                                                      RemoveUser
//!              [13, user, kind, secret, label, permissions, lifetime or nil, idle or nil]      Issue
//!              [14, credential, secret before, secret]                                         Renew
//!              [15, credential]                                                                Revoke
//!              [16, user, kept session or nil]                                                 RevokeSessions
//! settings     max_bytes, max_keys, eviction, max_value_bytes, and from level 2 on voters         (no list of their own)
//! expiry       0 never, 1 keep, 2 after (ms), 3 at (unix ms)        value 0 where it has none
//! condition    0 always, 1 absent, 2 present, 3 version             value 0 where it has none
//!              from level 3 on also 4 persistent, 5 volatile; from level 4 on 6 string, 7 absent or string
//! permissions  [role, access, prefix, access, prefix, ...]           role 0 reader, 1 editor, 2 admin; access 0 read, 1 write
//! kind         0 session, 1 remembered session, 2 token
//! mode         0 each, 1 multi, 2 all        eviction  0 lru, 1 volatile-lru, 2 volatile-ttl, 3 noeviction, 4 lfu
//! ```
//!
//! `round` has the encoding of an entry with mutations, `tags` that of the tags before an entry, `stage` that of an
//! entry in several parts, and `shard` that of command 32.
//!
//! Texts and secrets are binary. Settings that the level of the entry does not have yet are left out.
//!
//! Accounts stand in snapshots as records of the same kind:
//!
//! ```text
//! user         [1, id, name, password or nil, permissions, epoch, created at]
//! credential   [2, id, user, kind, secret, secret before or nil, label, permissions, created at, used at,
//!               expires at or nil, idle or nil]
//! ```
//!
//! Invariants: equal values have equal encodings (integers in their shortest form). Decoding never allocates more than
//! the input justifies. Keys and values share the input's memory. A decoded entry encodes back to the same bytes, but for
//! its tags. An unknown format byte or code is `DecodeError::Unknown`: the node is too old for its log and must stop, never
//! skip.

mod accounts;
mod codes;
mod decode;
mod encode;
mod round;
mod shard;
mod stage;
mod tags;
#[cfg(test)]
mod tests;

pub(crate) use accounts::{AccountRecord, decode_account, encode_account};
pub(crate) use decode::DecodeError;
pub use encode::encode;
pub(crate) use encode::encode_tagged;
pub(crate) use round::{decode_any, encode_round};
pub(crate) use shard::{
    decode_catalog, decode_import, decode_shard_state, encode_catalog, encode_import, encode_shard_state,
};
pub(crate) use stage::{Assembly, COMMIT, Part, Stage, decode_stage, encode_parts};
pub use tags::decode;
pub(crate) use tags::split_tags;
