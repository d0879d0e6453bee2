//! Commands on strings that hold bitmaps, packed integers or a HyperLogLog.

pub(super) mod bitfield;
pub(super) mod bitmap;
mod counted;
mod difference;
mod estimate;
pub(super) mod hyperloglog;
mod registers;
