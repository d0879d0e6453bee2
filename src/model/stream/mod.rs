//! The ids of stream entries, and the encoding of a stream as the elements of a collection.

mod id;
mod layout;

pub(crate) use id::StreamId;
pub(crate) use layout::{Consumer, Delivery, Group, Section, StreamHeader, shift_stream_times};
