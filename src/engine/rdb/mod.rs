//! The RDB format of Redis and Valkey: files, and the payloads of DUMP.
//!
//! ```text
//! file      "REDIS", 4 digits | "VALKEY", 3 digits; records; 0xFF; CRC-64 of all before it, or 0
//! record    opcode and its operands | type, key, value
//! payload   type, value, version u16 LE, CRC-64 of all before it
//! string    length, bytes  |  0xC0 to 0xC2, integer LE  |  0xC3, compressed length, length, LZF data
//! length    00xxxxxx  |  01xxxxxx xxxxxxxx  |  0x80, u32 BE  |  0x81, u64 BE
//! ```
//!
//! The decoder reads the encodings of Redis 5 to 8 and Valkey 9, and yields values in pieces that have the store's own
//! element format. The encoder writes the oldest encoding that holds a value.
//!
//! Invariants:
//!
//! * Memory grows with the bytes that were read, never with a claimed length.
//! * An error names the offset. No input causes a panic.

mod code;
mod dialect;
mod encode;
mod file;
mod input;
mod item;
mod origin;
mod packed;
pub(crate) mod payload;
mod stream;
mod template;
#[cfg(test)]
mod tests;
mod value;
mod writer;

pub(crate) use dialect::Dialect;
pub(crate) use file::{MARK_BYTES, is_rdb, read};
pub(crate) use item::{Error, Head, Item, Piece, Visit, visit_entry};
pub(crate) use origin::{ANNOUNCE_FIELD, Origin, announcement};
pub(crate) use writer::Writer;
