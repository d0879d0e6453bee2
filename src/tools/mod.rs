//! The programs that talk to servers. They take options and return reports: only `cli` prints.

pub(crate) mod bench;
pub(crate) mod client;
pub(crate) mod import;
