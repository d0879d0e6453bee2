//! Commands on strings.

pub(super) mod bounded;
pub(super) mod condition;
pub(super) mod subsequence;
pub(super) mod update;
pub(super) mod value;
