//! The memory layout of an entry: one cell with all its data.
//!
//! ```text
//! offset  0         4      8      12                 14             16        24        32
//!         previous  next   slot   key length, flags  type, length   version   recency   deadline?  key  value
//!         u32       u32    u32    u16                u16            u64       u64       u64        ...  ...
//! ```
//!
//! Little endian. `previous` (more recent) and `next` (less recent) are the links of the LRU list. Flag
//! 0x8000: there is a deadline. Flag 0x4000: key and value are too large for a cell; in their place is the
//! number (u32) of an outer entry. An outer value is a shared buffer that reads hand out without a copy. Links,
//! version, recency and key lie in one cache line or two, so that a lookup costs the index's line and these.
//!
//! The top four bits before the value's length are its type. A small collection is stored as its packed bytes, and a
//! large one is an outer value.

use super::cells::Address;
use crate::model::{Kind, Slot, Timestamp};

pub(super) const HEAD: usize = 32;
pub(super) const DEADLINE: u16 = 1 << 15;
pub(super) const OUTER: u16 = 1 << 14;
pub(super) const LENGTH: u16 = OUTER - 1;
pub(super) const KIND_SHIFT: u32 = 12;

/// The fields that every write changes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stamp {
    pub(crate) version: u64,
    pub(crate) recency: u64,
    pub(crate) deadline: Option<Timestamp>,
}

pub(super) fn deadline_bytes(stamp: Stamp) -> usize {
    if stamp.deadline.is_some() { 8 } else { 0 }
}

pub(super) fn size_inside(key: &[u8], value: &[u8], stamp: Stamp) -> usize {
    HEAD + deadline_bytes(stamp) + key.len() + value.len()
}

pub(super) fn write_inside(
    cell: &mut [u8],
    slot: Slot,
    key: &[u8],
    (kind, value): (Kind, &[u8]),
    stamp: Stamp,
) {
    write_head(cell, slot, key.len() as u16, (kind as u16) << KIND_SHIFT | value.len() as u16, stamp);
    let payload = &mut cell[HEAD + deadline_bytes(stamp)..];
    payload[..key.len()].copy_from_slice(key);
    payload[key.len()..key.len() + value.len()].copy_from_slice(value);
}

pub(super) fn write_head(cell: &mut [u8], slot: Slot, key: u16, value: u16, stamp: Stamp) {
    let flag = if stamp.deadline.is_some() { DEADLINE } else { 0 };
    let head: &mut [u8; HEAD] = cell.first_chunk_mut().expect("a cell is longer than a record's head");
    head[..4].copy_from_slice(&Address::NONE.raw().to_le_bytes());
    head[4..8].copy_from_slice(&Address::NONE.raw().to_le_bytes());
    head[8..12].copy_from_slice(&slot.0.to_le_bytes());
    head[12..14].copy_from_slice(&(key | flag).to_le_bytes());
    head[14..16].copy_from_slice(&value.to_le_bytes());
    write_stamp(cell, stamp);
}

/// Writes the stamp into a record whose flag for a deadline is right already.
pub(super) fn write_stamp(cell: &mut [u8], stamp: Stamp) {
    cell[16..24].copy_from_slice(&stamp.version.to_le_bytes());
    cell[24..32].copy_from_slice(&stamp.recency.to_le_bytes());
    if let Some(deadline) = stamp.deadline {
        cell[HEAD..HEAD + 8].copy_from_slice(&deadline.0.to_le_bytes());
    }
}
