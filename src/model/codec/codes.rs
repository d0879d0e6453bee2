//! The numbers of the encoding. They never change their meaning; new ones need a new level.

/// First byte of every entry.
pub(super) const FORMAT: u8 = 1;

/// First byte of an entry that has a round.
pub(super) const FORMAT_ROUND: u8 = 2;

/// First byte of an entry that has tags.
pub(super) const FORMAT_TAGS: u8 = 3;

/// First byte of a part of a staged entry, and of the entry that commits the parts.
pub(super) const FORMAT_PART: u8 = 4;
pub(super) const FORMAT_COMMIT: u8 = 5;

pub(super) const OP_SET: u8 = 1;
pub(super) const OP_DELETE: u8 = 2;
pub(super) const OP_EXPIRE: u8 = 3;
pub(super) const OP_ADD: u8 = 4;
pub(super) const OP_CLEAR: u8 = 5;
pub(super) const OP_CONFIGURE: u8 = 6;
pub(super) const OP_INITIALIZE: u8 = 7;
pub(super) const OP_RAISE: u8 = 8;
pub(super) const OP_ADD_USER: u8 = 9;
pub(super) const OP_PERMIT: u8 = 10;
pub(super) const OP_SET_PASSWORD: u8 = 11;
pub(super) const OP_REMOVE_USER: u8 = 12;
pub(super) const OP_ISSUE: u8 = 13;
pub(super) const OP_RENEW: u8 = 14;
pub(super) const OP_REVOKE: u8 = 15;
pub(super) const OP_REVOKE_SESSIONS: u8 = 16;
pub(super) const OP_SPLICE: u8 = 17;
pub(super) const OP_STORE: u8 = 18;
pub(super) const OP_COPY: u8 = 19;
pub(super) const OP_MOVE: u8 = 20;
pub(super) const OP_CLEAR_DATABASE: u8 = 21;
pub(super) const OP_INSERT: u8 = 22;
pub(super) const OP_REPLACE: u8 = 23;
pub(super) const OP_PUT: u8 = 24;
pub(super) const OP_REMOVE: u8 = 25;
pub(super) const OP_REMOVE_RANGES: u8 = 26;
pub(super) const OP_REGISTRY: u8 = 27;
pub(super) const OP_PUBLISH: u8 = 28;
pub(super) const OP_PUBLISH_SHARDED: u8 = 29;
pub(super) const OP_NOTIFY: u8 = 30;
pub(super) const OP_ORIGIN: u8 = 31;
pub(super) const OP_SHARD: u8 = 32;
pub(super) const OP_REMOVE_EQUAL: u8 = 33;
pub(super) const OP_EXPIRE_FIELDS: u8 = 34;
pub(super) const OP_SWAP: u8 = 38;

/// From level 7 on.
pub(super) const OP_EVICT_KEY: u8 = 39;

/// From level 10 on.
pub(super) const OP_AUTHOR: u8 = 40;

pub(super) const RECORD_USER: u8 = 1;
pub(super) const RECORD_CREDENTIAL: u8 = 2;

/// Means the node itself in the place of a credential's number. These numbers begin at 1.
pub(super) const PRINCIPAL_NODE: u64 = 0;

pub(super) const MODE_EACH: u8 = 0;
pub(super) const MODE_MULTI: u8 = 1;
pub(super) const MODE_ALL: u8 = 2;

pub(super) const EXPIRY_NEVER: u8 = 0;
pub(super) const EXPIRY_KEEP: u8 = 1;
pub(super) const EXPIRY_AFTER: u8 = 2;
pub(super) const EXPIRY_AT: u8 = 3;

pub(super) const CONDITION_ALWAYS: u8 = 0;
pub(super) const CONDITION_ABSENT: u8 = 1;
pub(super) const CONDITION_PRESENT: u8 = 2;
pub(super) const CONDITION_VERSION: u8 = 3;
pub(super) const CONDITION_PERSISTENT: u8 = 4;
pub(super) const CONDITION_VOLATILE: u8 = 5;

pub(super) const CONDITION_STRING: u8 = 6;
pub(super) const CONDITION_ABSENT_OR_STRING: u8 = 7;
