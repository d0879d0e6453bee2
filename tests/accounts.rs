//! Accounts on real nodes: they hold on every node, their limits hold on every way to a key, and attacks
//! fail.
//!
//! Attacks that need no account are elsewhere: slow and malformed requests in `tests/http_limits.rs`, pages of other sites
//! without a login in `tests/http_sites.rs`.

#![allow(clippy::disallowed_methods, reason = "tests drive real processes, files and clocks")]

mod accounts_suite;

/// Nodes, as the tests of clusters start them.
#[allow(dead_code, reason = "these tests use a part of it")]
mod cluster_suite {
    pub(crate) mod harness;
}

mod node;

/// Connections for Redis commands.
#[allow(dead_code, reason = "these tests use a part of it")]
mod resp_suite {
    pub(crate) mod link;
}
