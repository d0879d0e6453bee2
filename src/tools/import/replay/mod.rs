//! The rules for running the commands of Redis again, which append-only files and `--follow` share.

mod divide;
mod failures;
mod translate;

pub(super) use divide::divide;
pub(super) use failures::{Failures, destination};
pub(super) use translate::translate;
