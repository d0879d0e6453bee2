//! The value of a list, set, hash, sorted set or stream in memory.
//!
//! All types use one counted, copy-on-write B+ tree, so a clone costs O(1).
//!
//! ```text
//!                      sequence                    index
//! list                 element                     none
//! small set or hash    name -> value, as inserted  none
//! large set or hash    empty                       member hash + name -> value
//! small sorted set     score + member              none
//! large sorted set     score + member              member hash + member -> score
//! stream               name -> value, by name      none
//! ```
//!
//! A small set, hash or sorted set is one leaf. It becomes large when it outgrows that leaf, and stays large.
//! The hash and the cost depend on the contents alone, never on the form or on the shape of a tree.

mod edit;
mod fields;
mod iter;
mod measure;
mod merge;
mod packed;
mod reallocate;
mod slice;
mod splice;
mod stream;
mod supply;
#[cfg(test)]
mod tests;
mod tree;
mod value;

pub(super) use fields::DEADLINES_COST;
pub(crate) use fields::Field;
pub(super) use measure::element_cost;
pub(crate) use packed::Packed;
pub(crate) use slice::Slice;
pub(crate) use stream::Stream;
pub(super) use supply::supply;
pub(crate) use value::Collection;
