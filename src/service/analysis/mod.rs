//! Memory analysis: the keys and accounted bytes of a database by prefix, type, TTL and class, and its largest keys.
//!
//! ```text
//! cursor --> step: pages of a scan --> Analysis, cursor --> step --> ...
//!                                          '--> merge --> the dashboard, `kvorum analyze`
//! ```
//!
//! A node keeps nothing between two steps. So any node can take the next one, and a client cancels by not asking.
//!
//! Invariants: an analysis has a bounded size, whatever the keys are. A step reads only what a scan reads: it applies
//! the caller's grants, covers all shards, and counts as no use of a key.

mod prefixes;
mod report;
mod step;

pub(crate) use prefixes::{MAX_PREFIXES, Usage};
pub(crate) use report::{Analysis, LargeKey, TTL_RANGES, protect, protect_command};
pub(super) use step::check_delimiter;
pub(crate) use step::{Analyze, DEFAULT_DELIMITER, MAX_DELIMITER_CHARS, MAX_STEP_KEYS};
