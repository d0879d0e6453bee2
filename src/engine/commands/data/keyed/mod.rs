//! The parts that hashes, sets and sorted sets share: all three find their elements by name.
//!
//! ```text
//! edit      turns the words of a request into the elements that change
//! listing   writes elements to a reply
//! scan      HSCAN, SSCAN, ZSCAN
//! random    HRANDFIELD, SRANDMEMBER, ZRANDMEMBER, and the choice of SPOP
//! algebra   union, intersection and difference
//! ```

mod algebra;
mod edit;
mod listing;
mod random;
mod scan;

pub(super) use algebra::{Aggregate, Input, Operation, count_common, parse_limit};
pub(super) use edit::{put, remove};
pub(super) use listing::{Listing, Pair, length, score, sort_intset};
pub(super) use random::{choose, choose_one, parse_pop_count, random};
pub(super) use scan::scan;
