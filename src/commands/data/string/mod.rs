//! Commands on strings.

pub(super) mod subsequence;
pub(super) mod update;
pub(super) mod value;
