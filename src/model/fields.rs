//! The deadline of a field of a hash, as the value of an element: milliseconds in 8 bytes, big endian.

use super::limits::MAX_DEADLINE_MS;
use super::{Elements, Timestamp};

/// Fields with their deadlines. A field without one has an empty value.
pub(crate) fn encode_deadlines<'a>(fields: impl Iterator<Item = (&'a [u8], Option<Timestamp>)>) -> Elements {
    let encode = |deadline: Timestamp| deadline.0.to_be_bytes().to_vec();
    Elements::from_pairs(fields.map(|(name, deadline)| (name, deadline.map(encode).unwrap_or_default())))
}

pub(crate) fn decode_deadline(value: &[u8]) -> Option<Timestamp> {
    value.try_into().ok().map(u64::from_be_bytes).map(Timestamp)
}

/// The same fields with other times, for another clock.
pub(crate) fn shift_deadlines(fields: &Elements, shift: impl Fn(Timestamp) -> u64) -> Elements {
    let shifted = |value| decode_deadline(value).map(|time| Timestamp(shift(time).min(MAX_DEADLINE_MS)));
    encode_deadlines(fields.iter().map(|(name, value)| (name, shifted(value))))
}
