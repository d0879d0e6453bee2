//! The types and opcodes of the format.

use crc::{CRC_64_REDIS, Crc, Table};

pub(super) static CHECKSUM: Crc<u64, Table<16>> = Crc::<u64, Table<16>>::new(&CRC_64_REDIS);

pub(super) const STRING: u8 = 0;
pub(super) const LIST: u8 = 1;
pub(super) const SET: u8 = 2;
pub(super) const ZSET_TEXT: u8 = 3;
pub(super) const HASH: u8 = 4;
pub(super) const ZSET: u8 = 5;
pub(super) const MODULE: u8 = 7;
pub(super) const HASH_ZIPMAP: u8 = 9;
pub(super) const LIST_ZIPLIST: u8 = 10;
pub(super) const SET_INTSET: u8 = 11;
pub(super) const ZSET_ZIPLIST: u8 = 12;
pub(super) const HASH_ZIPLIST: u8 = 13;
pub(super) const LIST_ZIPLISTS: u8 = 14;
pub(super) const STREAM_1: u8 = 15;
pub(super) const HASH_LISTPACK: u8 = 16;
pub(super) const ZSET_LISTPACK: u8 = 17;
pub(super) const LIST_LISTPACKS: u8 = 18;
/// Adds the counters of the stream and of its groups.
pub(super) const STREAM_2: u8 = 19;
pub(super) const SET_LISTPACK: u8 = 20;
/// Adds the active time of consumers.
pub(super) const STREAM_3: u8 = 21;
/// In Valkey: a hash with deadlines. Only release candidates of Redis have used the number.
pub(super) const HASH_VALKEY: u8 = 22;
pub(super) const HASH_DEADLINES: u8 = 24;
pub(super) const HASH_LISTPACK_DEADLINES: u8 = 25;
/// Adds the IDs of idempotent producers.
pub(super) const STREAM_4: u8 = 26;
/// Adds the pending entries that XNACK has released.
pub(super) const STREAM_5: u8 = 27;
pub(super) const ARRAY: u8 = 28;
/// A payload has the names of its template. A file refers to an earlier record.
pub(super) const HASH_TEMPLATE_LISTPACK: u8 = 29;
pub(super) const HASH_TEMPLATE_LISTPACK_REFERENCE: u8 = 30;
pub(super) const HASH_TEMPLATE: u8 = 31;
pub(super) const HASH_TEMPLATE_REFERENCE: u8 = 32;

/// Kvorum's own type, only in payloads: a kind, and two strings with the elements and the deadlines of a piece.
pub(super) const PIECE: u8 = 200;

pub(super) const TEMPLATE: u8 = 242;
/// Valkey: a slot migration in progress. Redis: the metadata that modules attach to the next key.
pub(super) const EXTENSION: u8 = 243;
pub(super) const SLOT_INFO: u8 = 244;
pub(super) const LIBRARY: u8 = 245;
pub(super) const MODULE_AUX: u8 = 247;
pub(super) const IDLE: u8 = 248;
pub(super) const FREQUENCY: u8 = 249;
pub(super) const AUX: u8 = 250;
pub(super) const RESIZE: u8 = 251;
pub(super) const DEADLINE_MS: u8 = 252;
pub(super) const DEADLINE_S: u8 = 253;
pub(super) const SELECT: u8 = 254;
pub(super) const END: u8 = 255;

/// The versions of Redis 5, 7.0, 7.2 and 7.4, and of Valkey 9.
pub(super) const VERSION_STREAMS: u16 = 9;
pub(super) const VERSION_FUNCTIONS: u16 = 10;
pub(super) const VERSION_COMMON: u16 = 11;
pub(super) const VERSION_REDIS: u16 = 12;
pub(super) const VERSION_VALKEY: u16 = 80;
